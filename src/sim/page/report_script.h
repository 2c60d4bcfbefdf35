// The parts of the report's page that are the same for every run: its styles, the model behind its panels, and the code
// that draws it. The model does not use the browser, so a test can run it alone.
#ifndef METASTORE_SIM_PAGE_REPORT_SCRIPT_H_
#define METASTORE_SIM_PAGE_REPORT_SCRIPT_H_

#include <string_view>

namespace metastore::sim {

inline constexpr std::string_view report_head = R"html(<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><title>metastore-sim report</title>
<link rel="icon" href="data:,">
<style>
body { font: 13px system-ui, sans-serif; margin: 0; display: flex; flex-direction: column; height: 100vh; }
header { padding: 6px 10px; background: #f2f4f7; border-bottom: 1px solid #cdd3da; }
header b { margin-right: 12px; } header button { min-width: 32px; } #verdict.fail { color: #d1001f; font-weight: bold; }
#place { display: inline-block; min-width: 260px; font-variant-numeric: tabular-nums; }
#omitted { background: #e4e7eb; } #overview { flex: none; cursor: pointer; border-bottom: 1px solid #cdd3da; }
#landmarks div { cursor: pointer; font-family: monospace; padding: 1px 0; overflow-wrap: anywhere; }
#landmarks div:hover { background: #fff3c4; }
main { flex: 1; display: flex; min-height: 0; }
#scroller { flex: 1; overflow: auto; position: relative; }
#canvas { position: sticky; left: 0; top: 0; display: block; }
aside { width: 380px; border-left: 1px solid #cdd3da; overflow: auto; padding: 8px; }
.panel { border: 1px solid #cdd3da; border-radius: 4px; padding: 4px 8px; margin-bottom: 4px; font-family: monospace; }
.panel.down { background: #eee; color: #777; } .panel.leads { border-color: #1a7f37; background: #eaf7ee; }
#now div { font-family: monospace; padding: 1px 0; overflow-wrap: anywhere; }
pre { white-space: pre-wrap; overflow-wrap: anywhere; }
</style></head><body>
<header><b id="title"></b><span id="verdict"></span><br>
<button id="first" title="Home">|&lt;</button><button id="back" title="Left">&lt;</button>
<button id="forward" title="Right">&gt;</button><button id="last" title="End">&gt;|</button>
<button id="bad">first violation</button> <span id="place"></span>
<button id="out" title="-">&minus;</button><button id="in" title="+">+</button>
<input id="search" type="search" size="30" placeholder="search; Enter: next, Shift-Enter: previous">
<span id="found"></span> <span id="omitted"></span></header>
<canvas id="overview"></canvas>
<main><div id="scroller"><canvas id="canvas"></canvas><div id="length"></div></div>
<aside><div id="panels"></div><h4>At this moment</h4><div id="now"></div>
<details open><summary>Legend</summary>
Time runs to the right, in evenly spaced <i>moments</i>: the events that have something to show. The chosen one is
yellow, and a dashed line marks a long pause.
A member is <b style="color: #1a7f37">green</b> while it leads, blue while it follows, and gray
while it is down. A line between members is a message; a dashed one is lost.
Marks show <b>boots and faults</b>, <b style="color: #1a7f37">changes of state</b>, <b style="color: #57606a">notes</b>,
<b style="color: #8250df">disk writes</b>, <b style="color: #0969da">calls</b>,
<b style="color: #0e7c86">watch events</b>, <b style="color: #9a6700">changes of the network</b> and
<b style="color: #d1001f">violations</b>. <code>184^16</code> is log entry 184 of term 16, and
<code>leader=0</code> means none.
The <i>surveyor</i> is a client that reads each revision that no response has reported. A <i>keeper</i> renews leases.
Locks and checks have clients and watchers of their own.
</details>
<details open><summary>Elections, faults and violations</summary><div id="landmarks"></div></details>
<details><summary id="about">The plan</summary><pre id="plan"></pre></details></aside></main>
)html";

inline constexpr std::string_view report_model = R"html(<script id="model">
// Computes the text of the panels from the data alone.
class Model {
  constructor(data) {
    this.data = data;
    this.moments = data.moments.length;
    this.members = data.lanes.map((name, lane) => ({name, lane})).filter(m => m.name.startsWith('member '));
    const down = [0, 'is down', 0, 0, 0, 0, 0];
    this.states = new Map(this.members.map(m => [m.lane, [[-1, down]]]));
    this.at = Array.from({length: this.moments}, () => []);
    for (const happening of data.happenings) {
      this.at[happening[0]].push(happening);
      if (happening.length > 4) this.states.get(happening[1]).push([happening[0], happening[4]]);
    }
    this.violation = data.happenings.find(happening => happening[2] === 8);
    this.landmarks = data.landmarks.map(number => data.happenings[number]);
    this.elections = this.landmarks.filter(happening => happening[3].startsWith('leads in term'));
    // A simulated run has many unplanned elections, and ends with its failure.
    const election = data.origin ? this.landmarks.find(happening => happening[2] === 11) : this.elections.at(-1);
    this.opening = (this.violation || election || this.landmarks.at(-1) || [0])[0];
    // Each has its lane, the moments that enclose it, and its times.
    this.bands = (data.bands || []).map(([lane, from, to]) =>
      [lane, Math.max(0, this.before(from + 1)), Math.min(this.moments - 1, this.before(to) + 1), from, to]);
    // The moments that follow a stretch that is left out.
    this.cuts = [...data.moments.keys()].filter(at => this.missing(at) > 0);
  }
  label(name) { return this.data.labels?.[name] ?? name; }
  // The last moment before this time; -1 if there is none.
  before(time) {
    let low = -1, high = this.moments;
    while (low + 1 < high) {
      const middle = (low + high) >> 1;
      if (this.data.moments[middle][0] < time) low = middle; else high = middle;
    }
    return low;
  }
  // The moments that are left out, and the time that passes, between this moment and the one before.
  missing(at) { return at > 0 ? this.data.moments[at][2] - this.data.moments[at - 1][2] - 1 : 0; }
  pause(at) { return at > 0 ? this.data.moments[at][0] - this.data.moments[at - 1][0] : 0; }
  // A recording shows wall-clock times in UTC, a simulated run its seconds.
  clock(time) {
    if (!this.data.origin) return (time / 1e9).toFixed(6) + 's';
    const micros = this.data.origin + Math.floor(time / 1e3);
    return new Date(Math.floor(micros / 1e3)).toISOString().slice(11, 20) + String(micros % 1e6).padStart(6, '0');
  }
  // The state of a lane's member after all events of this moment.
  state(lane, moment) {
    const states = this.states.get(lane);
    let low = 0, high = states.length;
    while (low + 1 < high) {
      const middle = (low + high) >> 1;
      if (states[middle][0] <= moment) low = middle; else high = middle;
    }
    while (low + 1 < states.length && states[low + 1][0] <= moment) ++low;
    return states[low][1];
  }
  panels(moment) {
    return this.members.map(member => {
      const [isUp, role, term, leader, commit, applied, revision] = this.state(member.lane, moment);
      const called = number => this.data.labels?.['member ' + number] ?? (this.data.origin ? 'none' : number);
      const isFrozen = this.bands.some(([lane, from, to]) => lane === member.lane && from < moment && moment < to);
      const name = called(member.name.slice('member '.length)) + (isFrozen ? ' is frozen; it ' : ' ') + role;
      const figures = `commit=${commit} applied=${applied} revision=${revision}`;
      return isUp ? `${name} term=${term} leader=${called(leader)} ${figures}` : name;
    });
  }
  // The next moment after `moment` in that direction with an event that contains `text`; -1 if there is none.
  find(text, moment, direction) {
    const wanted = text.toLowerCase();
    const says = new Set();
    for (const h of this.data.happenings) if (h[3].toLowerCase().includes(wanted)) says.add(h[0]);
    for (const a of this.data.arrows) if (a[4].toLowerCase().includes(wanted)) says.add(a[0]);
    this.found = says.size;
    for (let at = moment + direction; at >= 0 && at < this.moments; at += direction) if (says.has(at)) return at;
    return -1;
  }
}
</script>
)html";

inline constexpr std::string_view report_view = R"html(<script>
const model = new Model(data);
const element = id => document.getElementById(id);
const canvas = element('canvas'), scroller = element('scroller'), pen = canvas.getContext('2d');
const laneHeight = data.origin ? 42 : 34, left = data.origin ? 170 : 90, top_ = 22;
// By the kind of a mark. Red is for violations only.
const colors = ['#1a7f37', '#24292f', '#8250df', '#0969da', '#0969da', '#0e7c86', '#9a6700', '#57606a', '#d1001f',
                '#00a3cc', '#0b4f1f', '#0b4f1f'];
const isLarge = kind => kind === 1 || kind === 6 || kind >= 8;
// Few moments fill the width.
let spacing = Math.max(14, Math.min(39, (scroller.clientWidth - left - 220) / model.moments));
let moment = 0, isDrawing = false;
let rows = new Map();  // The row of each lane that is shown.
const span = time => time < 1e9 ? (time / 1e6).toFixed(1) + ' ms' : (Math.floor(time / 1e7) / 100).toFixed(2) + ' s';
const y = lane => top_ + rows.get(lane) * laneHeight + laneHeight / 2;
const laneName = lane => model.label(data.lanes[lane]);
const isMember = lane => lane < model.members.length;
const roleColor = ([isUp, role]) =>
  role === 'is not recorded' ? '#f2f4f7' : !isUp ? '#c9ced4' : role === 'leads' ? '#1a7f37' : '#9ec5fe';

// The overview shows the whole run by time.
const overview = element('overview');
const duration = data.moments.at(-1)?.[0] || 1;
const timeX = time => left + Math.max(0, time) / duration * (overview.width - left - 40);
const overviewX = at => timeX(data.moments[at]?.[0] || 0);
// Elections, and the violations of watchers, name their subject themselves.
const markText = ([, lane, kind, text]) =>
  kind >= 10 || (kind === 8 && text.startsWith('watcher')) ? text : laneName(lane) + ': ' + text;
const landmarkText = mark => model.clock(data.moments[mark[0]][0]) + ' ' + markText(mark);

function paintOverview() {
  const ink = overview.getContext('2d'), bottom = overview.height - 4, end = overviewX(model.moments - 1);
  const rowY = lane => 22 + 16 * Math.min(lane, model.members.length);
  const write = (text, color, x, height) => { ink.fillStyle = color; ink.fillText(text, x, height); };
  ink.clearRect(0, 0, overview.width, overview.height);
  ink.font = '11px system-ui';
  ink.textAlign = 'left';
  const signs = {0: ['\u25b2', '#0b4f1f', 'election'], 1: ['\u00d7', colors[1], 'boot or fault'],
                 6: ['\u25a0', colors[6], 'network'], 8: ['\u25cf', colors[8], 'violation']};
  const legend = [...Object.values(signs), ...data.origin ? [['\u25ac', colors[9], 'frozen']] : [],
                  ...model.cuts.length ? [['\u2592', '#57606a', 'left out']] : []];
  legend.forEach(([sign, color, name], i) => write(sign + ' ' + name, color, left + 110 * i, 11));
  ink.fillStyle = '#e4e7eb';
  for (const at of model.cuts) ink.fillRect(overviewX(at - 1), 14, overviewX(at) - overviewX(at - 1), bottom - 24);
  for (const {name, lane} of [...model.members, {name: 'network', lane: Infinity}]) {
    write(model.label(name), '#24292f', 8, rowY(lane) + 4);
  }
  for (const [at, lane, , , state] of model.landmarks.filter(happening => happening[4])) {
    ink.fillStyle = roleColor(state);
    ink.fillRect(overviewX(at), rowY(lane) - 3, end - overviewX(at), 6);
  }
  ink.fillStyle = colors[9];
  for (const [lane, , , from, to] of model.bands.filter(band => isMember(band[0]))) {
    ink.fillRect(timeX(from), rowY(lane) - 6, Math.max(1, timeX(to) - timeX(from)), 12);
  }
  ink.textAlign = 'center';
  for (let i = 0; i <= 10; ++i) {
    const time = duration * i / 10;
    const text = data.origin ? model.clock(time).slice(0, duration < 2e9 ? 12 : 10) : (time / 1e9).toFixed(1) + 's';
    write(text, '#57606a', timeX(time), bottom);
  }
  ink.font = 'bold 14px system-ui';
  const marks = [...model.landmarks.filter(happening => happening[2] && signs[happening[2]]), ...model.elections];
  for (const [at, lane, kind] of marks.sort((a, b) => a[2] - b[2])) {
    write(signs[kind][0], signs[kind][1], overviewX(at), rowY(lane) + 5);
  }
  ink.fillStyle = '#24292f';
  ink.fillRect(overviewX(moment), 14, 1, bottom - 24);
}

// A landmark near `x`, or else the nearest moment.
function momentAt(x) {
  const distance = at => Math.abs(overviewX(at) - x);
  const nearest = moments => moments.reduce((best, at) => distance(at) < distance(best) ? at : best, 0);
  const landmark = nearest(model.landmarks.map(happening => happening[0]));
  return distance(landmark) < 6 ? landmark : nearest([...data.moments.keys()]);
}

function resize() {
  overview.width = document.body.clientWidth;
  overview.height = 50 + 16 * model.members.length;
  element('length').style.width = left + model.moments * spacing + 200 + 'px';
  canvas.width = scroller.clientWidth;
  canvas.height = scroller.clientHeight;
  draw();
}

function draw() {
  if (isDrawing) return;
  isDrawing = true;
  requestAnimationFrame(() => {
    isDrawing = false;
    paint();
    paintOverview();
    document.body.dataset.painted ||= performance.now();
  });
}

function dot(x, height, color, size) {
  pen.fillStyle = color;
  pen.beginPath();
  pen.arc(x, height, size, 0, 7);
  pen.fill();
}

// The moments in sight. Recordings have many lanes, so only those with something in sight get a row.
function layOut() {
  const first = Math.max(0, Math.floor(scroller.scrollLeft / spacing) - 1);
  const last = Math.min(model.moments - 1, first + Math.ceil((canvas.width - left) / spacing) + 2);
  const arrows = data.arrows.filter(([from, to]) => from <= last && Math.max(from, to) >= first);
  const bands = model.bands.filter(([, from, to]) => from <= last && to >= first);
  const used = new Set([...arrows.map(arrow => arrow[2]), ...bands.map(band => band[0]),
                        ...model.at.slice(first, last + 1).flat().map(happening => happening[1])]);
  const shown = [...data.lanes.keys()].filter(
    lane => !data.origin || isMember(lane) || data.lanes[lane] === 'network' || used.has(lane));
  rows = new Map(shown.map((lane, row) => [lane, row]));
  element('length').style.height = Math.max(1, top_ + (rows.size + 1) * laneHeight - canvas.clientHeight) + 'px';
  return {first, last, arrows, bands};
}

function stroke(color, width, isDashed, from, to) {
  pen.strokeStyle = color;
  pen.lineWidth = width;
  pen.setLineDash(isDashed ? [3, 3] : []);
  pen.beginPath();
  pen.moveTo(...from);
  pen.lineTo(...to);
  pen.stroke();
}

function paint() {
  const {first, last, arrows, bands} = layOut();
  const x = at => left + at * spacing - scroller.scrollLeft;
  const down = scroller.scrollTop, bottom = top_ + rows.size * laneHeight;
  pen.setTransform(1, 0, 0, 1, 0, 0);
  pen.clearRect(0, 0, canvas.width, canvas.height);
  pen.translate(0, -down);
  pen.font = '11px system-ui';
  pen.fillStyle = '#fff3c4';
  pen.fillRect(x(moment) - spacing / 2, 0, spacing, bottom);
  for (const lane of rows.keys()) stroke('#d8dee4', 1, false, [0, y(lane)], [canvas.width, y(lane)]);
  for (const [lane, from, to] of bands) {
    const begin = Math.max(x(from), 0), height = isMember(lane) ? 22 : 6;
    pen.fillStyle = isMember(lane) ? '#bdeaf5' : '#c5e4e7';
    pen.fillRect(begin, y(lane) - height / 2, Math.min(x(to), canvas.width) - begin, height);
  }
  for (const member of model.members) {
    for (let at = first; at <= last; ++at) {
      pen.fillStyle = roleColor(model.state(member.lane, at));
      pen.fillRect(x(at) - spacing / 2, y(member.lane) - 3, spacing + 0.5, 6);
    }
  }
  for (const [from, to, fromLane, toLane] of arrows) {
    const isRequest = fromLane === toLane, isHere = !isRequest && (from === moment || to === moment);
    const color = isRequest ? '#0969da' : isHere ? '#24292f' : '#8c959f';
    // An arrow that never arrives ends half way.
    const end = to < 0 ? [x(from) + spacing, (y(fromLane) + y(toLane)) / 2] : [x(to), y(toLane)];
    stroke(color, isRequest ? 4 : isHere ? 2 : 1, to < 0, [x(from), y(fromLane)], end);
    if (to >= 0 && !isRequest) dot(...end, color, 2.5);
  }
  // A text cuts off the one before it, unless that would leave too little of it.
  const written = new Map();  // Where the last text at each height begins and ends.
  const write = (text, color, begin, height, room) => {
    const [before, end] = written.get(height) ?? [-Infinity, -Infinity];
    if (begin < left - 10 || begin < Math.min(end, before + room)) return;
    if (begin < end) pen.clearRect(begin - 5, height - 9, end - begin + 5, 12);
    written.set(height, [begin, begin + pen.measureText(text).width + 8]);
    pen.fillStyle = color;
    pen.fillText(text, begin, height);
  };
  for (const [lane, from, , began, ended] of bands.filter(band => isMember(band[0]))) {
    write('frozen for ' + span(ended - began), '#006c87', Math.max(x(from), left) + 4, y(lane) + 21, Infinity);
  }
  for (let at = first; at <= last; ++at) {
    for (const [, lane, kind, text] of model.at[at]) {
      if (!text) continue;
      dot(x(at), y(lane), colors[kind], isLarge(kind) ? 6 : 3);
      const isTold = spacing >= 40 || kind === 8 || (data.origin && (isLarge(kind) || !isMember(lane)));
      // Answers and violations stand below the line.
      const height = y(lane) + (kind === 4 || kind === 8 ? 15 : -7);
      if (isTold) write(text.slice(0, 100), colors[kind], x(at) + 5, height, kind === 8 ? 0 : 80);
    }
    // Moments are evenly spaced, so a jump of the time gets a line.
    const missing = model.missing(at), edge = x(at) - spacing / 2;
    if (missing > 0 || model.pause(at) >= 2.5e8) {
      stroke('#57606a', missing > 0 ? 3 : 1, missing === 0, [edge, top_], [edge, bottom + 14]);
      const what = missing > 0 ? `with ${missing} moments are left out` : 'pass';
      write(`${span(model.pause(at))} ${what}`, '#24292f', edge + 4, bottom + 12, missing > 0 ? 0 : Infinity);
    }
  }
  pen.fillStyle = 'rgba(255, 255, 255, 0.92)';
  pen.fillRect(0, 0, left - 10, bottom);
  pen.fillRect(0, down, canvas.width, 16);
  pen.fillStyle = '#24292f';
  for (const lane of rows.keys()) {
    // The long name of a watcher takes three lines.
    const parts = laneName(lane).match(/^(.*?) \((.*)\) of (.*)$/)?.slice(1) || [laneName(lane)];
    parts.forEach((part, i) => pen.fillText(part.length > 30 ? '\u2026' + part.slice(-29) : part, 8,
                                            y(lane) + 4 + 11 * i - 5.5 * (parts.length - 1), left - 18));
  }
  for (let at = first; at <= last; ++at) {
    if (at % Math.max(1, Math.round(120 / spacing)) === 0) {
      write(model.clock(data.moments[at][0]), '#57606a', x(at), 12 + down, Infinity);
    }
  }
}

function line(parent, text, color) {
  const div = parent.appendChild(document.createElement('div'));
  div.textContent = text;
  div.style.color = color || '';
  return div;
}

function go(to, isCentered) {
  moment = Math.max(0, Math.min(model.moments - 1, to));
  const x = left + moment * spacing - scroller.scrollLeft;
  if (isCentered || x < left || x > scroller.clientWidth - 40) {
    scroller.scrollLeft = left + moment * spacing - scroller.clientWidth / 2;
  }
  const [at, event, number] = data.moments[moment] || [0, 0, 0];
  const day = data.origin ? new Date(data.origin / 1e3 + at / 1e6).toISOString().slice(0, 11) : '';
  element('place').textContent = `moment ${number} event ${event} at ${day}${model.clock(at)}${day && 'Z'}`;
  const panels = element('panels');
  panels.textContent = '';
  for (const text of model.panels(moment)) {
    const panel = line(panels, text);
    panel.className = 'panel' + (!text.includes(' term=') ? ' down' : text.includes(' leads') ? ' leads' : '');
  }
  const now = element('now');
  now.textContent = '';
  for (const mark of model.at[moment] || []) if (mark[3]) line(now, markText(mark), colors[mark[2]]);
  for (const [from, to, fromLane, toLane, text] of data.arrows) {
    if (fromLane === toLane || (from !== moment && to !== moment)) continue;
    const fate = to >= 0 ? '' : data.origin ? '  (no arrival was found)' : '  (lost)';
    line(now, `${laneName(fromLane)} > ${laneName(toLane)}: ${text}${fate}`);
  }
  if (model.violation?.[0] === moment) {
    layOut();
    scroller.scrollTop = y(model.violation[1]) - scroller.clientHeight / 2;
  }
  draw();
}

function zoom(factor) {
  spacing = Math.max(2, Math.min(200, spacing * factor));
  resize();
  go(moment, true);
}

function search(direction) {
  const text = element('search').value;
  const at = text ? model.find(text, moment, direction) : -1;
  element('found').textContent = text ? `${model.found} moments` + (at < 0 ? ', none in this direction' : '') : '';
  if (at >= 0) go(at, true);
}

element('title').textContent = run.title;
element('verdict').textContent = run.verdict;
element('verdict').className = run.verdict.startsWith('FAIL') ? 'fail' : '';
element('plan').textContent = run.plan;
if (data.origin) element('about').textContent = 'The replays';
if (model.cuts.length) {
  const omitted = span(model.cuts.reduce((sum, at) => sum + model.pause(at), 0));
  const remedy = data.origin ? '; merge --from and --to show them' : '';
  element('omitted').textContent = `${omitted} of ${span(duration)} are left out${remedy}`;
}
element('first').onclick = () => go(0, true);
element('last').onclick = () => go(model.moments - 1, true);
element('back').onclick = () => go(moment - 1);
element('forward').onclick = () => go(moment + 1);
element('bad').disabled = !model.violation;
element('bad').onclick = () => go(model.violation[0], true);
element('in').onclick = () => zoom(1.5);
element('out').onclick = () => zoom(1 / 1.5);
element('search').onkeydown = key => { if (key.key === 'Enter') search(key.shiftKey ? -1 : 1); };
canvas.onclick = click => go(Math.round((click.offsetX + scroller.scrollLeft - left) / spacing));
overview.onclick = click => go(momentAt(click.offsetX), true);
overview.onmousemove = move => {
  const near = model.landmarks.filter(happening => Math.abs(overviewX(happening[0]) - move.offsetX) < 6);
  overview.title = near.slice(0, 10).map(landmarkText).join('\n');
};
for (const landmark of model.landmarks) {
  line(element('landmarks'), landmarkText(landmark), colors[landmark[2]]).onclick = () => go(landmark[0], true);
}
scroller.onscroll = draw;
window.onresize = resize;
document.onkeydown = key => {
  if (key.target.tagName === 'INPUT') return;
  const steps = {ArrowLeft: () => go(moment - 1), ArrowRight: () => go(moment + 1), Home: () => go(0, true),
                 End: () => go(model.moments - 1, true), '+': () => zoom(1.5), '-': () => zoom(1 / 1.5)};
  if (steps[key.key]) { steps[key.key](); key.preventDefault(); }
};
resize();
go(model.opening, true);
</script></body></html>
)html";

}  // namespace metastore::sim

#endif  // METASTORE_SIM_PAGE_REPORT_SCRIPT_H_
