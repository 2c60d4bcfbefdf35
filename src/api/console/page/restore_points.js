// Finds the revisions that an undo can go back to, by the rules of `metastore undo` (tools/undo/changes.h).

import {call, deletions, keysBelow, oneKey, recordOf} from './client.js';

const readsAtOnce = 32;
const deletionsMax = 20000;
const earlierDeletionsMax = 5;
/** A series ends at a distance that is so many times the largest one within it. */
const pauseFactor = 4;

/**
 * The last deletions below the prefix up to `until`, newest first: {records, from}. Those before the revision `from`
 * are not known. The state before each record can be read.
 */
async function lastDeletions(prefix, until, signal) {
  let found = [], from = 1;
  for (let next = 1; ;) {
    const page = await deletions(keysBelow(prefix), next, signal);
    if (page.from > next) from = page.from + 1;
    found = [...page.records.filter(record => record.revision <= until), ...found];
    // A revision is kept whole.
    if (found.length > deletionsMax) from = Math.max(from, found[deletionsMax - 1].revision);
    found = found.filter(record => record.revision >= from);
    next = page.records[0]?.revision + 1;
    if (!page.isCut || next > until) return {records: found, from};
  }
}

/** Each deleted key as it was just before, without its value. It stops early if `isEnough` accepts one. */
async function statesBefore(deleted, signal, isEnough = () => false) {
  const states = [];
  for (let at = 0; at < deleted.length && !signal.aborted; at += readsAtOnce) {
    const some = deleted.slice(at, at + readsAtOnce);
    const {responses} = await call('kv/txn', {success: some.map(({key, revision}) =>
      ({request_range: {...oneKey(key), revision: revision - 1, keys_only: true, serializable: true}}))});
    // One transaction may have put the key and deleted it.
    const read = some.map(({revision}, number) => ({deleted: revision, created: revision,
      ...responses[number].response_range.kvs?.map(recordOf)[0]}));
    states.push(...read);
    if (read.some(isEnough)) break;
  }
  return states;
}

/** {revision, from}: that of the last deletion, if any. Leases end all the time, so a key without one is preferred. */
export async function lastDeletion(prefix, signal) {
  const {records, from} = await lastDeletions(prefix, Infinity, signal);
  const lacksLease = state => !state.lease;
  const states = await statesBefore(records, signal, lacksLease);
  return {revision: (states.find(lacksLease) ?? states[0])?.deleted, from};
}

/** The starts of ever longer series of deletions that end at `until`, and have more than `shownKeys`. */
function seriesOf(states, until, shownKeys) {
  const creations = states.map(state => state.created).sort((a, b) => a - b);
  const offers = [];
  let best = {keys: shownKeys}, distanceMax = 1, created = states.length;
  states.forEach(({deleted}, at) => {
    const earlier = states[at + 1]?.deleted;
    if (earlier === deleted) return;
    while (created > 0 && creations[created - 1] >= deleted) --created;
    // Where keys come and go, an earlier point need not have more of them.
    const keys = created - (states.length - at - 1);
    if (keys > best.keys) best = {isSeries: true, revision: deleted - 1, until, keys};
    const ends = !earlier || Math.floor((deleted - earlier) / pauseFactor) > distanceMax;
    if (ends && best.keys > (offers.at(-1)?.keys ?? shownKeys)) offers.push(best);
    distanceMax = Math.max(distanceMax, deleted - earlier);
  });
  return offers;
}

/** The single revisions up to `revision` that have deleted the most keys. */
function largestUpTo(records, revision) {
  return [...Map.groupBy(records.filter(record => record.revision <= revision), record => record.revision)]
    .map(([until, {length: keys}]) => ({revision: until - 1, until, keys}))
    .sort((a, b) => b.keys - a.keys).slice(0, earlierDeletionsMax);
}

/** Other points than that of a preview with `shownKeys`: {offers: [{revision, until, keys, isSeries}], from}. */
export async function otherPoints(prefix, revision, until, shownKeys, signal) {
  const {records, from} = await lastDeletions(prefix, until, signal);
  const series = seriesOf(await statesBefore(records, signal), until, shownKeys);
  return {offers: [...series, ...largestUpTo(records, revision)], from};
}
