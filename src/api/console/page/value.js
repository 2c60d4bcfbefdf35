// Shows a value, or the difference of two, in one of several formats. Each format turns bytes into lines of bytes.

import {boundary, hexOf, isBinary, toText} from './bytes.js';
import {difference} from './difference.js';
import {h, marked, note} from './dom.js';
import {plural} from './format.js';
import {kubernetesLines} from './protobuf.js';

/** Indents the tokens as they are written. JSON.stringify() would round large numbers and drop repeated names. */
function jsonLines(value) {
  if (!/^\s*[[{]/.test(value)) return null;
  try {
    JSON.parse(toText(value));
  } catch {
    return null;
  }
  let depth = 0;
  const newLine = () => '\n' + '  '.repeat(Math.min(depth, 40));
  return value.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, token => {
    const step = {'{': 1, '[': 1, ',': 0, '}': -1, ']': -1}[token];
    depth += step ?? 0;
    if (step !== undefined) return step < 0 ? newLine() + token : token + newLine();
    return token === ':' ? ': ' : token[0] === '"' ? token : token.replace(/\s/g, '');
  }).split('\n');
}

function hexLines(value) {
  return Array.from({length: Math.ceil(value.length / 16)}, (_, line) => {
    const bytes = value.slice(16 * line, 16 * line + 16);
    const hex = Array.from(bytes, hexOf).join(' ').padEnd(47);
    return `${(16 * line).toString(16).padStart(6, '0')}  ${hex}  ${bytes.replace(/[^ -~]/g, '.')}`;
  });
}

/** Keeps the last two results, because a view asks again at each change, and a megabyte takes long. */
function remembering(format) {
  let known = [];
  return value => {
    const entry = known.find(one => one.value === value) ?? {value, lines: format(value)};
    known = [entry, ...known.filter(one => one !== entry)].slice(0, 2);
    return entry.lines;
  };
}

const formats = {Kubernetes: remembering(kubernetesLines), JSON: remembering(jsonLines),
  Text: value => value.split('\n'), Hex: remembering(hexLines)};
/** What a line begins with, to be shown in another colour. */
const labels = {Kubernetes: /^ *\w+(?=:| \{)/, JSON: /^ *"[^"]*"(?=:)/, Hex: /^\w+/};

/** The names of the formats that can show all these values, and the best one. */
export function formatsOf(values) {
  const fits = format => values.every(value => !value || formats[format](value)) && values.some(Boolean);
  const special = ['Kubernetes', 'JSON'].filter(fits);
  const hasBinary = values.some(value => isBinary(value.slice(0, boundary(value, 4096))));
  return {names: [...special, 'Text', 'Hex'], best: special[0] ?? (hasBinary ? 'Hex' : 'Text')};
}

const linesOf = (value, format) => value ? formats[format](value) : [];

function lineContent({line, changed}, format) {
  if (changed) {
    const [from, to] = changed;
    return [marked(line.slice(0, from), true), h('mark', marked(line.slice(from, to), true)),
      marked(line.slice(to), true)];
  }
  const label = labels[format]?.exec(line)?.[0] ?? '';
  return [label && h('span.label', marked(label)), marked(line.slice(label.length), true)];
}

/** Shows rows up to `bytesMax`, because a browser takes seconds to lay out a megabyte. `more` goes behind a cut. */
function listing(rows, format, bytesMax, more) {
  const shown = [];
  let room = bytesMax;
  for (const row of rows) {
    if (row.skipped) {
      shown.push(h('div.skipped', plural(row.skipped, 'equal line')));
      continue;
    }
    const line = row.line.length > room ? row.line.slice(0, boundary(row.line, room)) : row.line;
    shown.push(h(row.kind ?? 'div', lineContent({...row, line}, format)));
    room -= row.line.length + 20;
    if (room < 0) break;
  }
  return [h('div.listing', {tabindex: 0, role: 'group', 'aria-label': 'Value'}, shown), room < 0 && more];
}

export function valueListing(value, format, bytesMax, more) {
  if (!value) return note('The value is empty.');
  const lines = linesOf(format === 'Hex' ? value.slice(0, bytesMax) : value, format);
  return listing(lines.slice(0, bytesMax).map(line => ({line})), format, bytesMax, more);
}

export function differenceListing(before, after, format, ...cut) {
  if (before === after) return note('The values are equal.');
  const rows = difference(linesOf(before, format), linesOf(after, format));
  return rows.some(row => row.kind) ? listing(rows, format, ...cut) : note('The values differ only as Text or Hex.');
}
