// Leases with their keys, and locks with their holders and waiters. A lock is nothing but keys of the form
// NAME/LEASE, so the leases lead to the locks (docs/reference/locks.md).

import {fromBase64, fromPercent} from './bytes.js';
import {accounting, callLeader, keysBelow, range} from './client.js';
import {cluster} from './cluster.js';
import {bar, button, h, keyLink, name, note, panel, prefixLink, searchForm, table, tag} from './dom.js';
import {clock, count, duration, hexId, plural} from './format.js';
import {address} from './place.js';
import {live, load} from './refresh.js';

const leasesAPage = 25;
const rowsMax = 200;
/** The member encodes all keys of a lease in one step. So the page does not ask for more than these. */
const keysAtOnceMax = 10000;

const leaseLink = id => h('a.name', {href: address('leases', {id})}, id);
const decimalId = id => BigInt.asIntN(64, id[0] === '-' ? -BigInt('0x' + id.slice(1)) : BigInt('0x' + id));
const timeToLive = (id, keys = false) => callLeader('lease/timetolive', {ID: String(decimalId(id)), keys});
const remaining = ({TTL = 0, grantedTTL}) =>
  TTL < 0 ? tag('ended') : [duration(Number(TTL)), ' ', bar(TTL / grantedTTL)];

async function leasePage(from) {
  const page = await accounting('leases', {from, limit: leasesAPage});
  // Only a leader knows the times.
  const times = await Promise.allSettled(page.leases.map(lease => cluster.facts.leader_id && timeToLive(lease.id)));
  const rows = page.leases.map((lease, at) => ({...lease, time: times[at].value}));
  const columns = [['Lease', lease => leaseLink(lease.id)],
    ['Granted', lease => duration(lease.ttl_seconds), 'number'],
    ['Remaining', lease => lease.time ? remaining(lease.time) : 'unknown', 'number'],
    ['Keys', lease => count(lease.keys), 'number'],
    ['First keys', lease => lease.first_keys.slice(0, 3).map(key => [keyLink(fromPercent(key)), '\u2003']), 'wide']];
  const turn = (label, id) => h('a.button', {href: address('leases', {from: id})}, label);
  return panel('Leases', [h('span', plural(page.count, 'lease')), from && turn('First'),
    page.next && turn('Next', page.next)], table(columns, rows, 'There are no leases.'));
}

function oneLease(id, signal) {
  const keys = h('div');
  const show = (all, total, more) => panel('Keys', [h('span', plural(total, 'key') +
    (total > Math.min(all.length, rowsMax) ? `, the first ${Math.min(all.length, rowsMax)} shown` : ''),
  `, as of ${clock(Date.now())}`), more],
  table([['Key', keyLink, 'wide']], all.slice(0, rowsMax), 'No key has this lease.'));
  const listAll = async () => {
    const all = ((await timeToLive(id, true)).keys ?? []).map(fromBase64);
    return show(all, all.length);
  };
  const ifDenied = 'Your user may not read all keys of this lease.';
  const listFirst = async () => {
    const page = await accounting('leases', {from: id, limit: 1}).catch(failure => {
      if (!failure.isDenied) throw failure;
    });
    if (!page) return panel('Keys', '', note(button('List its keys', () => load(keys, listAll, ifDenied))));
    const lease = page.leases.find(one => one.id === id) ?? {first_keys: [], keys: 0};
    const isWhole = lease.keys === lease.first_keys.length;
    return isWhole || lease.keys > keysAtOnceMax ? show(lease.first_keys.map(fromPercent), lease.keys) : listAll();
  };
  load(keys, listFirst, ifDenied);
  return [live('div', signal, async () => {
    const time = await timeToLive(id);
    keys.hidden = time.TTL < 0;
    return panel('Lease', '', time.TTL < 0 ? note('This lease has ended, or never existed.') : h('dl.facts',
      [['Id', h('span.name', id)], ['Granted', duration(Number(time.grantedTTL))], ['Remaining', remaining(time)]]
        .map(([title, content]) => h('div', h('dt', title), h('dd', content)))));
  }), keys];
}

export function leasesView({parameters: {id = '', from = ''}, signal}) {
  const content = !id ? live('div', signal, () => leasePage(from), 'The list needs the role root. Enter an id instead.')
    : /^-?[0-9a-f]{1,16}$/i.test(id) ? oneLease(id.toLowerCase().replace(/^(-?)0+(?=.)/, '$1'), signal)
      : h('p.note.bad', 'The id of a lease has up to 16 hexadecimal digits.');
  const form = searchForm('Id in hexadecimal', id, {Open: text => address('leases', {id: text.trim()})});
  return [h('div.title', h('h1', 'Leases'), form), content];
}

const isContender = record => Boolean(record.lease) && record.key.endsWith('/' + hexId(record.lease));

/** The contenders of a lock, the holder first. */
async function queueOf(lock, limit) {
  const keys = keysBelow(lock + '/');
  // The sort reads every key, and any prefix can be given as a name.
  const {count: total} = await range(keys, {count_only: true});
  if (total > keysAtOnceMax) return {lock, records: [], count: total};
  return {lock, ...await range(keys, {sort_target: 'CREATE', sort_order: 'ASCEND', limit})};
}

async function oneLock(lock) {
  const {records, count: total} = await queueOf(lock, rowsMax);
  if (records.length && !records.some(isContender)) {
    return panel('Holder and waiters', plural(total, 'key'),
      note('This is no lock: the keys below ', prefixLink(lock + '/'), ' are not named after their leases.'));
  }
  // Every older key blocks a contender, even a key that is not part of the lock.
  const placeOf = record => !isContender(record) ? tag('other key, blocks later ones', 'warn')
    : record === records[0] ? tag('holder', 'good') : `waiter ${records.indexOf(record)}`;
  return panel('Holder and waiters', plural(total, 'key'), table([
    ['Place', placeOf],
    ['Key', record => keyLink(record.key), 'half'], ['Value', record => name(record.value, 100), 'half'],
    ['Lease', record => record.lease ? leaseLink(hexId(record.lease)) : tag('none', 'warn')],
    ['Since revision', record => count(record.created), 'number']],
  records, total ? 'This prefix has too many keys for a lock.' : 'This lock is free.'));
}

/** Looks through a part of the leases, from `from` on, until it has found a page of locks. */
async function lockPage(from) {
  const names = new Set();
  let next = from, searched = 0, inPart = 0, page;
  do {
    page = await accounting('leases', {from: next, limit: 500});
    for (const lease of page.leases) {
      next = lease.id;
      if (names.size >= leasesAPage) break;
      const keys = lease.first_keys.map(fromPercent).filter(key => key.endsWith('/' + lease.id));
      for (const key of keys) names.add(key.slice(0, key.lastIndexOf('/')));
      next = page.next;
      ++searched;
      if (lease.keys > lease.first_keys.length) ++inPart;
    }
  } while (next && names.size < leasesAPage && searched < 5000);
  const queues = (await Promise.all([...names].map(lock => queueOf(lock, 1)))).filter(queue => queue.records.length)
    .sort((a, b) => b.count - a.count || (a.lock < b.lock ? -1 : 1));
  const columns = [['Lock or election', ({lock}) => h('a', {href: address('locks', {name: lock})}, name(lock)), 'half'],
    ['Waiters', queue => count(queue.count - 1), 'number'],
    ['Holder\'s lease', ({records: [first]}) =>
      isContender(first) ? leaseLink(hexId(first.lease)) : tag('another key blocks it', 'warn')],
    ['Holder\'s value', ({records: [first]}) => isContender(first) && name(first.value, 100), 'half'],
    ['Since revision', ({records: [holder]}) => count(holder.created), 'number']];
  return panel('Locks', [h('span', `${count(searched)} of ${plural(page.count, 'lease')} searched`),
    next && h('a.button', {href: address('locks', {from: next})}, 'Search on')],
  h('div', table(columns, queues, inPart || next ? 'None was found.' : 'None is held.')),
  inPart > 0 && note(`Only the first ten keys of ${plural(inPart, 'lease')} were searched. `,
    'Enter the name of a lock that is missing.'));
}

export function locksView({parameters: {name: lock = '', from = ''}, signal}) {
  const form = searchForm('Name of a lock', lock, {Open: text => address('locks', {name: text.replace(/\/$/, '')})});
  return [h('div.title', h('h1', lock ? ['Lock ', name(lock)] : 'Locks and elections'), form),
    lock ? live('div', signal, () => oneLock(lock), 'Your user may not read the keys of this lock.')
      : live('div', signal, () => lockPage(from), 'The list needs the role root. Enter a name instead.')];
}
