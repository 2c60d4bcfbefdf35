// A treemap: each item is a rectangle whose area shows its bytes. The layout keeps rectangles near to squares, as in
// Bruls, Huizing and van Wijk, "Squarified Treemaps".

import {h} from './dom.js';

/** [{item, x, y, width, height}] for items in falling order of `bytes`, all above zero. */
function squarify(items, width, height) {
  const scale = width * height / items.reduce((sum, item) => sum + item.bytes, 0);
  const cells = [];
  for (let first = 0, x = 0, y = 0; first < items.length;) {
    const isColumn = width - x > height - y;
    const side = isColumn ? height - y : width - x;
    // A strip along the shorter side takes items for as long as its worst aspect ratio improves.
    const worst = (last, area) => Math.max(side ** 2 * items[first].bytes * scale / area ** 2,
      area ** 2 / (side ** 2 * items[last].bytes * scale));
    let end = first + 1, area = items[first].bytes * scale;
    while (end < items.length && worst(end, area + items[end].bytes * scale) <= worst(end - 1, area)) {
      area += items[end++].bytes * scale;
    }
    const depth = area / side;
    for (let along = 0; first < end; ++first) {
      const item = items[first], length = item.bytes * scale / depth;
      cells.push(isColumn ? {item, x, y: y + along, width: depth, height: length}
        : {item, x: x + along, y, width: length, height: depth});
      along += length;
    }
    if (isColumn) x += depth;
    else y += depth;
  }
  return cells;
}

const labelHeight = 22;

/**
 * Items are {bytes, label, remark, title, href, tone, faded, parts}. `faded` is the share that is hatched, and `parts`
 * are the items within. The links are left out of the tab order, because the table beside the map has them too.
 */
export function treemap(items, width, height) {
  const sorted = items.filter(item => item.bytes > 0).sort((a, b) => b.bytes - a.bytes);
  const percent = (length, whole) => `${(100 * length / whole).toFixed(3)}%`;
  return squarify(sorted, width, height).filter(cell => cell.width >= 1 && cell.height >= 1).map(cell => {
    const {item} = cell;
    const hasParts = item.parts && cell.width > 80 && cell.height > 3 * labelHeight;
    const hasLabel = cell.width > 44 && cell.height >= labelHeight;
    const hasRemark = cell.width > 160 || (cell.width > 60 && cell.height > 2 * labelHeight);
    const style = `left: ${percent(cell.x, width)}; top: ${percent(cell.y, height)}; ` +
      `width: ${percent(cell.width, width)}; height: ${percent(cell.height, height)}`;
    return h(`div.cell.${item.tone}`, {style},
      !hasParts && h('span.faded', {style: `height: ${percent(item.faded ?? 0, 1)}`}),
      h('a', {href: item.href, tabindex: -1, title: item.title},
        hasLabel && [item.label, hasRemark && h('small', item.remark)]),
      hasParts && h('div.parts', treemap(item.parts, cell.width - 6, cell.height - labelHeight - 3)));
  });
}
