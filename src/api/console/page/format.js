// Numbers for people: three digits and a unit.

const digits = value => value >= 100 || Number.isInteger(value) ? value.toFixed(0) : value.toFixed(value >= 10 ? 1 : 2);

function scaled(value, step, units) {
  let unit = 0;
  for (; value >= 999.5 && unit < units.length - 1; ++unit) value /= step;
  return digits(value) + units[unit];
}

export const count = value => Number(value ?? 0).toLocaleString('en-US');
export const plural = (value, noun) => `${count(value)} ${noun}${Number(value) === 1 ? '' : 's'}`;
export const size = bytes => scaled(Math.round(bytes ?? 0), 1024, [' B', ' KiB', ' MiB', ' GiB', ' TiB']);
export const rate = value => scaled(value, 1000, ['', 'k', 'M']);
export const percent = share => share > 0 && share < 0.01 ? '<1%' : `${Math.round(share * 100)}%`;
export const clock = time => new Date(time).toLocaleTimeString('en-GB');

export function duration(seconds) {
  if (seconds === 0) return '0';
  if (seconds < 100) return scaled(Math.round(seconds * 1e6), 1000, [' µs', ' ms', ' s']);
  const [amount, unit] = seconds < 6000 ? [60, 'min'] : seconds < 172800 ? [3600, 'h'] : [86400, 'd'];
  return `${count(Math.round(seconds / amount))} ${unit}`;
}

/** An id as etcdctl prints it. JSON has it in decimal. */
export const hexId = id => BigInt(id ?? 0).toString(16);
