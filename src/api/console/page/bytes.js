// Keys and values are strings with one character for each byte, as atob() returns them. They compare as in the store.
// For people, bytes that are not visible text are written \xNN.

const utf8Run = new RegExp('((?:[^\\x80-\\xff]|[\\xc2-\\xdf][\\x80-\\xbf]|' +
  '(?:\\xe0[\\xa0-\\xbf]|[\\xe1-\\xec\\xee\\xef][\\x80-\\xbf]|\\xed[\\x80-\\x9f])[\\x80-\\xbf]|' +
  '(?:\\xf0[\\x90-\\xbf]|[\\xf1-\\xf3][\\x80-\\xbf]|\\xf4[\\x80-\\x8f])[\\x80-\\xbf]{2}){1,4096})');
// Controls, marks of direction, and what else takes no room or looks like a space.
const hidden = /((?:(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}])+)/u;
// Prose has other spaces, joiners, selectors, soft hyphens and the marks for one letter's direction. Flags have tags.
const inProse =
  /[\n\t\p{Zs}\p{Variation_Selector}\p{Join_Control}\u00ad\u0600-\u0605\u061c\u06dd\u180e\u200b\u200e\u200f]/u;
const inFlag = /(?<=\u{1f3f4}[\u{e0020}-\u{e007e}]{0,6})[\u{e0020}-\u{e007f}]/u;
const hiddenInLines = new RegExp(
  `((?:(?!${inProse.source}|${inFlag.source})[\\p{C}\\p{Z}\\p{Default_Ignorable_Code_Point}])+)`, 'u');
const decoder = new TextDecoder('utf-8', {ignoreBOM: true});

export function toArray(bytes) {
  const array = new Uint8Array(bytes.length);
  for (let at = 0; at < bytes.length; ++at) array[at] = bytes.charCodeAt(at);
  return array;
}

export const fromText = text => Array.from(new TextEncoder().encode(text), byte => String.fromCharCode(byte)).join('');
export const fromBase64 = text => atob(text ?? '');
export const hexOf = byte => byte.charCodeAt(0).toString(16).padStart(2, '0');
const escaped = bytes => ({text: Array.from(bytes, byte => '\\x' + hexOf(byte)).join(''), isEscape: true});

/** Splits bytes into text and escapes: [{text, isEscape}]. With `hasLines`, all of prose counts as text. */
export function segments(bytes, hasLines = false) {
  const ofText = run => decoder.decode(toArray(run)).split(hasLines ? hiddenInLines : hidden)
    .map((text, at) => at % 2 ? escaped(fromText(text)) : {text});
  return bytes.split(utf8Run).flatMap((run, at) => at % 2 ? ofText(run) : escaped(run)).filter(part => part.text);
}

export const isText = bytes => segments(bytes, true).every(part => !part.isEscape);
/** Whether it is not UTF-8, or has other controls than those of lines. */
export const isBinary = bytes =>
  bytes.split(utf8Run).some((run, at) => at % 2 ? /[^\P{Cc}\t\n\r]/u.test(toText(run)) : run);
export const toText = bytes => decoder.decode(toArray(bytes));

/** The notation of input fields and addresses. fromNotation() gives the same bytes back. */
export const toNotation = (bytes, hasLines = false) =>
  segments(bytes.replaceAll('\\', '\\\\'), hasLines).map(part => part.text).join('');

export const fromNotation = text => fromText(text)
  .replace(/\\(?:\\|x([0-9a-fA-F]{2}))/g, (_, hex) => hex ? String.fromCharCode(parseInt(hex, 16)) : '\\');

/** The first key behind all that have this prefix. '\0' means that there is none. */
export function prefixEnd(prefix) {
  let length = prefix.length;
  while (length > 0 && prefix[length - 1] === '\xff') --length;
  return length ? prefix.slice(0, length - 1) + String.fromCharCode(prefix.charCodeAt(length - 1) + 1) : '\0';
}

/** The largest position up to `at` that does not split a character. */
export function boundary(bytes, at) {
  for (let back = 0; back < 4 && back <= at; ++back) {
    if ((bytes.charCodeAt(at - back) & 0xc0) !== 0x80) return at - back;
  }
  return at;
}

/** The accounting writes bytes as in a URL. */
export const fromPercent = text =>
  text.replace(/%([0-9a-fA-F]{2})/g, (_, hex) => String.fromCharCode(parseInt(hex, 16)));
export const toPercent = bytes => bytes.replace(/[^\w./-]/g, byte => '%' + hexOf(byte));
