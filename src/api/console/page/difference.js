// The difference of two lists of lines, by their longest common subsequence.

import {boundary} from './bytes.js';

const cellsMax = 16e6;
const contextLines = 3;

/** How many items two lists or strings share at their start, and behind those at their end. */
function sharedEnds(a, b) {
  const length = Math.min(a.length, b.length);
  let start = 0, end = 0;
  while (start < length && a[start] === b[start]) ++start;
  while (start + end < length && a[a.length - 1 - end] === b[b.length - 1 - end]) ++end;
  return [start, end];
}

function edits(a, b) {
  const removed = line => ({kind: 'del', line}), added = line => ({kind: 'ins', line});
  // Still a true difference, only not the shortest one.
  if (a.length * b.length > cellsMax) return [...a.map(removed), ...b.map(added)];
  const width = b.length + 1;
  const common = new Uint16Array((a.length + 1) * width);
  for (let i = a.length - 1; i >= 0; --i) {
    for (let j = b.length - 1; j >= 0; --j) {
      const at = i * width + j;
      common[at] = a[i] === b[j] ? common[at + width + 1] + 1 : Math.max(common[at + width], common[at + 1]);
    }
  }
  const rows = [];
  for (let i = 0, j = 0; i < a.length || j < b.length;) {
    const at = i * width + j;
    const row = a[i] === b[j] ? {line: a[i]}
      : j === b.length || (i < a.length && common[at + width] >= common[at + 1]) ? removed(a[i]) : added(b[j]);
    rows.push(row);
    if (row.kind !== 'ins') ++i;
    if (row.kind !== 'del') ++j;
  }
  return rows;
}

/** Where as many lines were added as removed, notes the part of each that differs. */
function markChanges(rows) {
  const kinds = rows.map(row => row.kind?.[0] ?? ' ').join('');
  for (const {1: removed, 2: added, index} of kinds.matchAll(/(d+)(i*)/g)) {
    for (let at = index; removed.length === added.length && at < index + removed.length; ++at) {
      const pair = [rows[at], rows[at + removed.length]];
      const [start, end] = sharedEnds(pair[0].line, pair[1].line);
      for (const row of pair) row.changed = [start, row.line.length - end].map(place => boundary(row.line, place));
    }
  }
}

/** Rows {line, kind: 'del' | 'ins' | undefined, changed: [from, to]}, and {skipped} for a run of equal lines. */
export function difference(before, after) {
  const [start, end] = sharedEnds(before, after);
  const equal = lines => lines.map(line => ({line}));
  const rows = [...equal(before.slice(0, start)),
    ...edits(before.slice(start, before.length - end), after.slice(start, after.length - end)),
    ...equal(before.slice(before.length - end))];
  markChanges(rows);
  const shown = [];
  rows.forEach((row, at) => {
    if (rows.slice(Math.max(at - contextLines, 0), at + contextLines + 1).some(near => near.kind)) shown.push(row);
    else if (shown.at(-1)?.skipped) ++shown.at(-1).skipped;
    else shown.push({skipped: 1});
  });
  return shown;
}
