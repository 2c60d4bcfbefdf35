// The changes of a prefix or a key as they happen. It continues from its revision after any interruption, or marks the
// gap.

import {keysBelow, oneKey, range, recordOf, watch, withLogin} from './client.js';
import {cluster} from './cluster.js';
import {button, h, keyLink, name, note, panel, searchForm, table, tag, update} from './dom.js';
import {clock, count, plural, size} from './format.js';
import {address} from './place.js';
import {explain, refreshing, sleep} from './refresh.js';

const rowsMax = 200;
/** A WebSocket has no flow control. Beyond this the console would add to the load that it should explain. */
const bytesASecondMax = 8 << 20;
/** The member confirms five times a second that it has sent everything. */
const silenceMsMax = 3000;

const kindOf = row => row.gap ? tag('gap', 'warn') : !row.version ? tag('delete', 'bad')
  : row.version === 1 ? tag('create', 'good') : tag('put');
const columns = [
  ['Seen', row => row.time ? clock(row.time) : 'earlier', 'quiet'],
  ['Revision', row => !row.gap && count(row.revision), 'number'],
  ['Event', kindOf],
  ['Key', row => row.gap ? h('span.gap', row.gap) : keyLink(row.key), 'half'],
  ['Size', row => row.version > 0 && size(row.value.length), 'number'],
  ['Value', row => !row.gap && name(row.value, 100), 'half.quiet']];

/** Whether the store no longer has this event, although it is not compacted. */
async function isLost(event) {
  try {
    const [record] = (await range(oneKey(event.key), {revision: event.revision})).records;
    return event.version ? record?.revision !== event.revision || !record.value.startsWith(event.value)
      : Boolean(record);
  } catch (failure) {
    if (!failure.isCompacted && !failure.isFuture) throw failure;
    return failure.isFuture;
  }
}

class WatchView {
  content = h('div');
  /** Events and gaps, oldest first. */
  rows = [];
  total = 0;
  state = ['connecting', 'warn'];
  stopper = null;

  constructor(place, keys) {
    // `next` is the first revision that was not seen, or 0 for the present.
    Object.assign(this, {place, keys, next: place.number('since'), clusterId: null});
  }

  show() {
    this.isDue = false;
    const {rows, total, stopper} = this;
    const actions = [tag(...this.state),
      plural(total, 'event') + (total > rowsMax ? `, the last ${rowsMax} shown` : ''),
      stopper ? button('Stop', () => stopper.abort()) : button('Start again', () => this.follow())];
    update(this.content, panel('Changes', actions.map(part => h('span', part)),
      table(columns, rows.toReversed(), stopper ? 'Waiting for a change…' : 'No change was seen.')));
    const since = rows[rows.findLastIndex(row => row.gap) + 1]?.revision ?? (!rows.length && this.next);
    const last = rows.at(-1);
    // By the last event, a later visit notices that the store has gone back.
    this.place.remember({since}, last && (last.gap ? null : {...last, value: last.value.slice(0, 1000)}));
  }

  async showSoon() {
    if (this.isDue) return;
    this.isDue = true;
    do await sleep(250); while (refreshing.isPaused && !this.place.signal.aborted);
    this.show();
  }

  setState(...state) {
    if (state[0] === this.state[0]) return;
    this.state = state;
    this.showSoon();
  }

  add(rows) {
    this.rows = [...this.rows, ...rows].slice(-rowsMax);
    this.showSoon();
  }

  /** The watch goes on at `next`. */
  markGap(gap, next = 0) {
    this.add([{gap, time: Date.now()}]);
    this.next = next;
    return 'gap';
  }

  markReturn() { return this.markGap('The store has gone back, as after a restore. Changes may be missing here.'); }

  /** Follows one connection. Returns 'gap' or 'flood', or nothing if it was stopped. */
  async connect(ending) {
    const last = this.rows.at(-1) ?? this.place.kept;
    if (last && !last.gap && await isLost(last)) return this.markReturn();
    const nothing = {count: 0, last: []};
    let partial = nothing, createdAt = 0, second = 0, bytes = 0, silence;
    const onResponse = (response, length) => {
      const time = Date.now();
      const revision = Number(response.header.revision);
      if (response.compact_revision) {
        const end = Number(response.compact_revision);
        return this.markGap(`The revisions ${count(this.next)} to ${count(end - 1)} are compacted.`, end);
      }
      if (time - second > 1000) [second, bytes] = [time, 0];
      if ((bytes += length) > bytesASecondMax) return 'flood';
      if (response.created) {
        const isOther = (this.clusterId ?? response.header.cluster_id) !== response.header.cluster_id;
        [this.clusterId, createdAt] = [response.header.cluster_id, revision];
        if (isOther || revision < this.next - 1) return this.markReturn();
        this.next ||= revision + 1;
      }
      if (response.watch_id === '-1') {
        this.next = revision + 1;
        this.setState(...cluster.facts?.leader_id ? ['live', 'good.now'] : ['no quorum', 'bad']);
        clearTimeout(silence);
        silence = setTimeout(() => this.setState('waiting for the member', 'warn'), silenceMsMax);
      }
      if (!response.events) return;
      // A revision is shown once it is whole, because a new connection would send all of it again.
      partial = {count: partial.count + response.events.length,
        last: partial.last.concat(response.events).slice(-rowsMax)};
      if (response.fragment) return;
      const events = partial.last.map(({kv}) => recordOf(kv));
      this.add(events.map(event => ({...event, time: event.revision > createdAt && time})));
      [this.total, this.next, partial] = [this.total + partial.count, events.at(-1).revision + 1, nothing];
    };
    try {
      return await watch({...this.keys, start_revision: this.next}, ending, onResponse);
    } finally {
      clearTimeout(silence);
      this.setState('connecting', 'warn');
    }
  }

  async follow() {
    this.stopper = new AbortController();
    const ending = AbortSignal.any([this.place.signal, this.stopper.signal]);
    this.state = ['connecting', 'warn'];
    this.show();
    let reason = '';
    while (!ending.aborted && !reason) {
      try {
        if (await withLogin(() => this.connect(ending)) !== 'flood') continue;
        this.markGap('Changes from here on were too many for a page.');
        reason = 'Stopped: too many changes for a page. Try a longer prefix.';
      } catch (failure) {
        if (failure.code === undefined || failure.lacksQuorum) await sleep(1000);
        else reason = explain(failure, 'Your user may not read all keys that this watch covers.');
      }
    }
    [this.state, this.stopper] = [reason ? [reason, 'warn'] : ['stopped'], null];
    this.show();
  }
}

export function watchView(place) {
  const {key, prefix = '', run} = place.parameters;
  const view = new WatchView(place, key ? oneKey(key) : keysBelow(prefix));
  const form = searchForm('Prefix; empty for all keys', key ?? prefix,
    {Watch: bytes => address('watch', {prefix: bytes, run: !bytes && 'all'}),
      'Watch one key': bytes => address('watch', {key: bytes})});
  if (key || prefix || run) view.follow();
  else update(view.content, panel('Changes', '', note('Enter a prefix to see its changes as they happen.')));
  return [h('div.title', h('h1', key ? 'Watch of one key' : 'Watch'), form), view.content];
}
