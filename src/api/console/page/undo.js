// Brings back the deleted keys of a prefix from the store's history, by the rules of `metastore undo`.

import {call, callLeader, deletions, Failure, keysBelow, oneKey, range, recordOf} from './client.js';
import {count, size} from './format.js';

/** The plan stays in the tab's memory. The command has neither limit. */
const keysMax = 100000;
const valueBytesMax = 64 << 20;
const pageKeys = 5000;
/** So many of the largest values that a member takes by default are 48 MiB. */
const readsAtOnce = 32;

const tooLarge = what => new Failure(`${what}, which is too much for this page. Use the command metastore undo`, 8);

/** Records without values. */
async function keysAt(prefix, revision, signal) {
  const found = [];
  for (let keys = keysBelow(prefix); !signal.aborted;) {
    const page = await range(keys, {revision, keys_only: true, limit: pageKeys});
    if (page.count > keysMax) throw tooLarge(`The prefix has more than ${count(keysMax)} keys`);
    found.push(...page.records);
    if (!page.hasMore) break;
    keys = {...keys, ...oneKey(found.at(-1).key + '\0')};
  }
  return found;
}

async function recordsAt(keys, revision, signal, onProgress) {
  const records = [];
  for (let bytes = 0, at = 0; at < keys.length && !signal.aborted; at += readsAtOnce) {
    onProgress(at, keys.length);
    const {responses} = await call('kv/txn', {success: keys.slice(at, at + readsAtOnce)
      .map(key => ({request_range: {...oneKey(key), revision, serializable: true}}))});
    const some = responses.map(response => recordOf(response.response_range.kvs[0]));
    records.push(...some);
    bytes += some.reduce((sum, record) => sum + record.value.length, 0);
    if (bytes > valueBytesMax) throw tooLarge(`The deleted values have more than ${size(valueBytesMax)}`);
  }
  return records;
}

/**
 * Compares the prefix at `revision` with the present: {writes, leased, later, existing, until}. The first two are
 * records in the order of their creation. `later` has the keys that were deleted after `until`, by default the present.
 * `existing` has those that were deleted and created again.
 */
export async function planUndo(prefix, revision, wantedUntil, signal, onProgress) {
  const now = (await range(keysBelow(prefix), {count_only: true})).revision;
  const until = wantedUntil || now;
  if (Math.max(revision, until) > now) throw new Failure(`The store is only at revision ${count(now)}`, 11);
  if (revision >= until) throw new Failure(`The earlier revision must be below ${count(until)}`, 3);
  const created = new Map((await keysAt(prefix, now, signal)).map(record => [record.key, record.created]));
  const former = (await keysAt(prefix, revision, signal)).map(record => record.key);
  const missing = former.filter(key => !created.has(key));
  const after = until < now ? await deletions(keysBelow(prefix), until + 1, signal) : {records: []};
  if (after.isCut) throw tooLarge(`At least ${count(after.records.length)} keys were deleted later`);
  if (after.from > until + 1) throw new Failure('required revision has been compacted', 11);
  const deletedLater = new Set(after.records.map(record => record.key));
  const records = await recordsAt(missing.filter(key => !deletedLater.has(key)), revision, signal, onProgress);
  records.sort((a, b) => a.created - b.created);
  return {writes: records.filter(record => !record.lease), leased: records.filter(record => record.lease),
    later: missing.filter(key => deletedLater.has(key)), existing: former.filter(key => created.get(key) > revision),
    until};
}

/** Creates the key, unless it exists. Returns why it was refused, or nothing. */
async function create({key, value}) {
  try {
    const {succeeded} = await callLeader('kv/txn', {
      compare: [{...oneKey(key), target: 'MOD', result: 'EQUAL', mod_revision: 0}],
      success: [{request_put: {...oneKey(key), value: btoa(value)}}]});
    return succeeded ? undefined : 'it was created meanwhile';
  } catch (failure) {
    if (!/too many operations|too large|larger than max|prefix quota/.test(failure.message)) throw failure;
    return failure.message;
  }
}

/**
 * Writes the records in their order, and adds to `outcome`: {written, refused: [{key, reason}]}. Each key gets its own
 * revision, because a watch that resumes after a revision misses the rest of it.
 */
export async function writeUndo(records, outcome, signal, onProgress) {
  for (let at = 0; at < records.length && !signal.aborted; ++at) {
    onProgress(at, records.length);
    const reason = await create(records[at]);
    if (reason) outcome.refused.push({key: records[at].key, reason});
    else ++outcome.written;
  }
}
