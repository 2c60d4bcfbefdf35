// What fills the store: the tree of prefixes with counts and sizes, and a treemap of the same.

import {fromNotation, prefixEnd, toNotation} from './bytes.js';
import {deletions, keysBelow} from './client.js';
import {cluster} from './cluster.js';
import {bar, button, crumbs, h, keyLink, name, note, panel, prefixLink, searchForm, table} from './dom.js';
import {count, percent, plural, size} from './format.js';
import {readLevel, readableRanges} from './levels.js';
import {address, go, show} from './place.js';
import {load} from './refresh.js';
import {treemap} from './treemap.js';
import {undoAddress} from './undo_view.js';

const colors = 8;
/** So many of the largest prefixes show their parts in the treemap. */
const nestedMax = 6;
/** An address asks for no more, because each page is a request. */
const restoredPagesMax = 200;
const bytesOf = row => row.live + row.history;
const addressOf = child => child.isPrefix ? address('keys', {prefix: child.name}) : address('key', {key: child.name});
/** The name of a child without the folders above it. */
const labelOf = child => /[^/]*\/?$/.exec(child.name.slice(-2000))[0];

class TreeView {
  tree = h('div');
  map = h('div.treemap', {'aria-hidden': 'true'});
  /** The open prefixes, each with its level. */
  open = new Map();
  /** The largest children of the prefix, and of the largest of those. */
  largest = null;

  /** The parameter `open` has a prefix once for each page that was read of it, but not the root's first page. */
  constructor(place) {
    this.place = place;
    this.parameters = place.parameters;
    this.prefix = this.root = place.parameters.prefix ?? '';
    this.order = cluster.isRoot && place.parameters.order !== 'key' ? 'size' : 'key';
  }

  async begin() {
    let level = await readLevel(this.root, this.order);
    // A level with a single folder tells nothing. Only the list descends into it, and actions keep the prefix.
    for (let depth = 0; depth < 8 && level.isComplete && level.children.length === 1; ++depth) {
      if (!level.children[0].isPrefix) break;
      this.root = level.children[0].name;
      level = await readLevel(this.root, this.order);
    }
    this.open.set(this.root, level);
    for (const prefix of this.parameters.open.slice(0, restoredPagesMax)) await this.readPage(prefix);
    if (!cluster.isRoot) return;
    this.largest = this.order === 'size' ? level : await readLevel(this.root, 'size');
    load(this.map, () => this.cells());
  }

  toneOf(name) {
    const rank = this.largest?.children.findIndex(child => child.name === name) ?? -1;
    return rank >= 0 && rank < colors ? `color${rank}` : 'plain';
  }

  async cells() {
    const nested = this.largest.children.slice(0, nestedMax).filter(child => child.isPrefix);
    const parts = new Map(await Promise.all(nested.map(async child => [child, await readLevel(child.name, 'size')])));
    const items = (level, prefix, tone) => {
      // A sample would look as if it were the largest.
      const shown = level.children.filter(child => level.isComplete || bytesOf(child) >= bytesOf(level) / 100);
      const rest = figure => shown.reduce((left, child) => left - child[figure], level[figure]);
      const bytes = rest('live') + rest('history');
      return [{bytes, label: h('span', plural(rest('keys'), shown.length ? 'other key' : 'key')), remark: size(bytes),
        faded: rest('history') / bytes, tone: tone ?? 'plain', href: address('keys', {prefix, order: 'key'})},
      ...shown.map(child => ({bytes: bytesOf(child), label: name(labelOf(child), 80),
        remark: size(bytesOf(child)), href: addressOf(child), faded: child.history / bytesOf(child),
        title: `${toNotation(child.name.slice(0, 300))}\n${size(child.live)} live, ${size(child.history)} of history`,
        tone: tone ?? this.toneOf(child.name),
        parts: parts.has(child) && items(parts.get(child), child.name, this.toneOf(child.name))}))];
    };
    const {width, height} = this.map.getBoundingClientRect();
    return treemap(items(this.largest, this.root), width, height);
  }

  /** Runs `change`, and shows the tree or why it failed. */
  after(change) {
    return load(this.tree, async () => {
      await change();
      return this.table();
    });
  }

  /** Opens the prefix, or reads more of it. Returns whether that has added a page. */
  async readPage(prefix) {
    const level = this.open.get(prefix);
    if (level && !level.next) return false;
    const page = await readLevel(prefix, this.order, level?.next);
    if (this.open.get(prefix) !== level) return false;
    this.open.set(prefix, level ? {...level, next: page.next, children: [...level.children, ...page.children]} : page);
    return true;
  }

  async extend(prefix) {
    if (await this.readPage(prefix)) this.place.remember({open: [...this.parameters.open, prefix]});
  }

  async toggle({name: prefix}) {
    if (this.open.delete(prefix)) this.place.remember({open: this.parameters.open.filter(one => one !== prefix)});
    else await this.extend(prefix);
  }

  rows(prefix, depth, tone) {
    const level = this.open.get(prefix);
    const rows = level.children.flatMap(child => {
      const row = {...child, depth, tone: tone ?? this.toneOf(child.name)};
      row.isOpen = child.isPrefix && this.open.has(child.name);
      return row.isOpen ? [row, ...this.rows(child.name, depth + 1, row.tone)] : row;
    });
    if (level.next) {
      rows.push({more: button('More', () => this.after(() => this.extend(prefix)), {class: 'link'}), depth});
    } else if (this.order === 'size' && !level.isComplete) {
      rows.unshift({more: [h('span.quiet', 'Those above 1%, and a sample. '),
        h('a', {href: address('keys', {prefix, order: 'key'})}, 'List all')], depth});
    }
    return rows;
  }

  nameCell(row) {
    const toggle = row.isPrefix ? button('', () => this.after(() => this.toggle(row)),
      {class: 'twist', 'aria-expanded': String(row.isOpen), 'aria-label': 'Expand'}) : h('span.twist');
    return h('span', {style: `padding-left: ${row.depth * 16}px`}, toggle, row.more ??
      h('a', {href: addressOf(row), class: !row.keys && 'deleted', title: !row.keys && 'Deleted; only history is left'},
        name(labelOf(row))));
  }

  table() {
    const level = this.open.get(this.root);
    const share = row => bytesOf(row) / bytesOf(level);
    const figure = (title, content, kind = 'number') => [title, row => !row.more && content(row), kind];
    const columns = [['Name', row => this.nameCell(row), 'wide'],
      figure('Keys', row => row.isPrefix ? count(row.keys) : !row.keys && h('span.quiet', 'deleted')),
      ...cluster.isRoot ? [figure('Live', row => size(row.live)), figure('History', row => size(row.history)),
        figure('Share', row => [percent(share(row)), ' ', bar(share(row), row.tone)])] : []];
    const totals = [plural(level.keys, 'key'),
      cluster.isRoot && ` · ${size(level.live)} live · ${size(level.history)} of history`];
    const choice = cluster.isRoot && h('span.choice', [['size', 'By size'], ['key', 'By name']].map(([order, label]) =>
      h('a.button', {href: address('keys', {...this.parameters, order, open: []}),
        'aria-current': order === this.order && 'true'}, label)));
    return panel('Prefixes', [h('span', totals), choice],
      h('div', this.root !== this.prefix && note('All of them are below ', prefixLink(this.root), '.')),
      table(columns, this.rows(this.root, 0), 'No key has this prefix.'));
  }
}

async function permitted() {
  const link = ({key, end}) => !end ? keyLink(key) : end === prefixEnd(key) ? prefixLink(key)
    : [name(key), end === '\0' ? ' and all behind it' : [' up to ', name(end)]];
  return panel('Your keys', 'Your user may not read all keys with this prefix.',
    table([['Your roles may read', link, 'wide']], await readableRanges(), 'Enter a prefix that you may read.'));
}

/** The latest deletions below the prefix. It searches a part of the history, and ten times more on request. */
function deleted(prefix, place) {
  const rowsMax = 200;
  const element = h('div');
  const search = revisions => load(element, async () => {
    element.replaceChildren(panel('Deleted keys', '', note('Reading the history…')));
    place.remember({deleted: revisions});
    const asked = cluster.facts.revision - revisions;
    const {records, from, isCut} = await deletions(keysBelow(prefix), asked, place.signal);
    const remark = `${isCut ? 'The first ' : ''}${plural(records.length, 'deletion')} since revision ${count(from)}` +
      (records.length > rowsMax ? `, the last ${rowsMax} shown` : '');
    const further = from === asked && from > 1 && !isCut && button('Look further back', () => search(10 * revisions));
    return panel('Deleted keys', [h('span', remark), further], table([['Key', record => keyLink(record.key), 'wide'],
      ['Deleted at revision', record => count(record.revision), 'number'],
      ['', record => h('a', {href: undoAddress(prefix, record.revision)}, 'Undo…'), 'number']],
    records.slice(0, rowsMax), 'None.'));
  }, 'Your user may not read all keys with this prefix.');
  search(place.number('deleted') || 100000);
  return element;
}

export function treeView(place) {
  const view = new TreeView(place);
  const {prefix, parameters} = view;
  load(view.tree, async () => {
    try {
      await view.begin();
      return view.table();
    } catch (failure) {
      if (!failure.isDenied) throw failure;
      return permitted();
    }
  });
  const form = searchForm('Prefix or key', prefix,
    {List: bytes => address('keys', {prefix: bytes}), Open: key => address(key ? 'key' : 'keys', {key})});
  const typed = () => fromNotation(form.querySelector('input').value);
  const open = (target, more) => go(address(target, {prefix: typed(), ...more}));
  const legend = [h('span.legend.plain', 'live'), h('span.legend.plain.hatched', 'history')];
  return [
    h('div.title', crumbs(prefix), form,
      button('Deleted keys', () => open('keys', {deleted: (!parameters.deleted || typed() !== prefix) && 'yes'}),
        {'aria-pressed': String(Boolean(parameters.deleted))}),
      button('Undo…', () => open('undo')), button('Watch', () => open('watch', {run: 'yes'})),
      button('Reload', show)),
    parameters.deleted && deleted(prefix, place),
    cluster.isRoot ? h('div.columns', view.tree, panel('Bytes', legend, view.map)) : view.tree];
}
