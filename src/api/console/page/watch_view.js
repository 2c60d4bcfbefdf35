// The changes below a prefix as they happen. It continues without a gap after a lost connection.

import {keysBelow, recordOf, watch} from './client.js';
import {address, button, h, keyLink, name, note, panel, searchForm, table, tag, update} from './dom.js';
import {clock, count, plural, size} from './format.js';
import {explain, refreshing, sleep} from './refresh.js';

const rowsMax = 200;
/** A WebSocket has no flow control. Beyond this the console would add to the load that it should explain. */
const bytesASecondMax = 8 << 20;

const columns = [
  ['Seen', event => clock(event.time), 'quiet'],
  ['Revision', event => count(event.revision), 'number'],
  ['Event', event => event.version ? tag(event.version === 1 ? 'create' : 'put', event.version === 1 ? 'good' : '')
    : tag('delete', 'bad')],
  ['Key', event => keyLink(event.key), 'half'],
  ['Size', event => event.version > 0 && size(event.value.length), 'number'],
  ['Value', event => name(event.value, 100), 'half.quiet']];

export function watchView({prefix = '', run}, signal) {
  const content = h('div');
  const form = searchForm('Prefix; empty for all keys', prefix,
    {Watch: bytes => address('watch', {prefix: bytes, run: !bytes && 'all'})});
  let events = [], total = 0, state = [], stopper = null, isDue = false;

  function show() {
    isDue = false;
    const actions = [tag(...state), `${plural(total, 'event')}${total > rowsMax ? `, the last ${rowsMax} shown` : ''}`,
      stopper ? button('Stop', () => stopper.abort()) : button('Start again', follow)];
    update(content, panel('Changes', actions.map(part => h('span', part)),
      table(columns, events.toReversed(), stopper ? 'Waiting for a change…' : 'No change was seen.')));
  }

  async function showSoon() {
    if (isDue) return;
    isDue = true;
    do await sleep(250); while (refreshing.isPaused && !signal.aborted);
    show();
  }

  async function follow() {
    stopper = new AbortController();
    const ending = AbortSignal.any([signal, stopper.signal]);
    const nothing = {count: 0, last: []};
    let next = 0, partial = nothing, second = 0, bytes = 0, reason;
    const onResponse = (response, length) => {
      const time = Date.now();
      if (response.compact_revision) return 'Stopped: changes that were not seen yet have been compacted.';
      if (time - second > 1000) [second, bytes] = [time, 0];
      if ((bytes += length) > bytesASecondMax) return 'Stopped: too many changes for a page. Try a longer prefix.';
      if (response.created) {
        [state, partial] = [['live', 'good'], nothing];
        showSoon();
      }
      if (response.watch_id === '-1' || !next) next = Number(response.header.revision) + 1;
      if (!response.events) return;
      // A revision is shown once it is whole, because a new connection would send all of it again.
      partial = {count: partial.count + response.events.length,
        last: partial.last.concat(response.events).slice(-rowsMax)};
      if (response.fragment) return;
      events = [...events, ...partial.last.map(({kv}) => ({...recordOf(kv), time}))].slice(-rowsMax);
      total += partial.count;
      next = events.at(-1).revision + 1;
      partial = nothing;
      showSoon();
    };
    while (!ending.aborted && !reason) {
      state = ['connecting', 'warn'];
      show();
      try {
        reason = await watch({...keysBelow(prefix), start_revision: next}, ending, onResponse);
      } catch (failure) {
        if (failure.code === undefined || failure.lacksQuorum) await sleep(1000);
        else reason = explain(failure, 'Your user may not read all keys with this prefix.');
      }
    }
    state = reason ? [reason, 'warn'] : ['stopped'];
    stopper = null;
    show();
  }

  if (prefix || run) follow();
  else update(content, panel('Changes', '', note('Enter a prefix to see its changes as they happen.')));
  return [h('div.title', h('h1', 'Watch'), form), content];
}
