// One level of the tree of prefixes: {keys, live, history, children, next, isComplete}. A child has `name`, `isPrefix`
// and the same three figures. No level costs more than its page, however many keys lie below it.

import {fromBase64, fromPercent, prefixEnd} from './bytes.js';
import {accounting, call, keysBelow, keysFrom, range, session} from './client.js';
import {cluster} from './cluster.js';

const pageChildren = 100;
const figures = row => ({keys: row.keys, live: row.live_bytes, history: row.history_bytes});

async function accountedLevel(prefix, order, from) {
  const level = await accounting('keys', {prefix, order, from, limit: pageChildren});
  return {...figures(level), next: level.next && fromPercent(level.next), isComplete: level.is_complete,
    children: level.children.map(row => ({name: fromPercent(row.name), isPrefix: row.is_prefix, ...figures(row)}))};
}

/** For users without the accounting: no sizes. It reads a few keys, and jumps over the folder in which they end. */
async function listedLevel(prefix, from) {
  const countOf = async name => (await range(keysBelow(name), {count_only: true})).count;
  const keys = await countOf(prefix);
  const children = new Map();
  let next = from || prefix;
  for (let reads = 0; next !== null && reads < 30 && children.size < pageChildren; ++reads) {
    const {records, hasMore} = await range(keysFrom(next, prefixEnd(prefix)), {keys_only: true, limit: pageChildren});
    let last;
    for (const {key} of records) {
      const slash = key.indexOf('/', prefix.length);
      const name = slash < 0 ? key : key.slice(0, slash + 1);
      children.set(name, last = {name, isPrefix: slash >= 0, keys: (children.get(name)?.keys ?? 0) + 1});
    }
    if (hasMore && last.isPrefix) last.keys = await countOf(last.name);
    next = !hasMore ? null : last.isPrefix ? prefixEnd(last.name) : last.name + '\0';
  }
  return {keys, children: [...children.values()], next, isComplete: !from && next === null};
}

export const readLevel = (prefix, order, from) =>
  cluster.isRoot ? accountedLevel(prefix, order, from) : listedLevel(prefix, from);

/** The ranges that the user's roles may read: [{key, end}]. Only the member knows the user of a certificate. */
export async function readableRanges() {
  const name = session.user || decodeURIComponent((await accounting('user')).user);
  const {roles = []} = await call('auth/user/get', {name}).catch(failure => {
    if (!failure.isDenied) throw failure;
    return {};
  });
  const answers = await Promise.all(roles.map(role => call('auth/role/get', {role})));
  return answers.flatMap(answer => answer.perm ?? []).filter(permission => permission.permType !== 'WRITE')
    .map(permission => ({key: fromBase64(permission.key), end: fromBase64(permission.range_end)}));
}
