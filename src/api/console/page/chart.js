// A line chart over time. Its legend has the newest values, or those under the pointer.

import {h, update} from './dom.js';
import {clock} from './format.js';

/** The moment under the pointer. All charts mark it, so that they can be read together. */
let pointedAt = null;

/** The smallest round number that is at least `value`. With the base 1024, it is round in KiB or MiB. */
function ceiling(value, base) {
  const unit = base ** Math.floor(Math.log(value) / Math.log(base));
  const power = unit * 10 ** Math.floor(Math.log10(value / unit));
  return [1, 2, 4, 6, 8, 10].find(factor => factor * power >= value) * power;
}

/** `series` is [{label, values, tone}]; a value of null leaves a gap. `redraw` runs when the pointer moves. */
function chart({title, series, format, base = 10, least = 1}, {endMs, stepMs, points}, redraw) {
  const top = ceiling(Math.max(least, ...series.flatMap(one => one.values)), base);
  const {length} = series[0].values;
  const x = at => 100 * (points - length + at) / (points - 1);
  const path = values => values.map((value, at) => value === null ? ''
    : `${(values[at - 1] ?? null) === null ? 'M' : 'L'}${x(at).toFixed(2)} ${(100 - 100 * value / top).toFixed(1)}h0`);
  const shown = length - 1 - (pointedAt === null ? 0 : Math.round((endMs - pointedAt) / stepMs));
  const point = time => {
    pointedAt = time;
    redraw();
  };
  const onpointermove = ({clientX, currentTarget}) => {
    const {right, width} = currentTarget.getBoundingClientRect();
    point(endMs - stepMs * Math.round((points - 1) * (right - clientX) / width));
  };
  const legend = ({label, values, tone}) => h(`span.legend.${tone}`, label, ' ',
    h('strong', (values[shown] ?? null) === null ? '–' : format(values[shown])));
  return h('section.panel.chart', {'aria-label': title},
    h('div.heading', h('h2', title), h('div.remark', series.map(legend))),
    h('div.plot',
      h('div.scale', [top, top / 2, 0].map(value => h('span', format(value)))),
      h('svg', {viewBox: '0 0 100 100', preserveAspectRatio: 'none', 'aria-hidden': 'true', onpointermove,
        onpointerleave: () => point(null)},
      [0, 50, 100].map(y => h('line', {x1: 0, x2: 100, y1: y, y2: y})),
      series.map(one => h(`path.${one.tone}`, {d: path(one.values).join('')})).reverse(),
      pointedAt !== null && h('line.pointer', {x1: x(shown), x2: x(shown), y1: 0, y2: 100})),
      h('div.times', h('span', clock(endMs - (points - 1) * stepMs)), h('strong', pointedAt && clock(pointedAt)),
        h('span', clock(endMs)))));
}

/** The charts for `element`, over the same time. */
export function charts(element, descriptions, time) {
  const draw = () => descriptions.map(one => chart(one, time, () => update(element, draw())));
  return draw();
}
