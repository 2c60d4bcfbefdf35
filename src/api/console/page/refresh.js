// Loads the parts of a view, once or again and again, and shows why one could not be loaded.

import {Failure, session} from './client.js';
import {h, update} from './dom.js';

export const refreshing = {isPaused: false, periodMs: 2000};
export const sleep = ms => new Promise(resolve => setTimeout(resolve, ms));

/** A sentence for the user. Anything but a Failure is a bug of the page, and is thrown again. */
export function explain(failure, ifDenied = 'Your user has no permission for this.') {
  if (!(failure instanceof Failure)) throw failure;
  if (failure.isDenied) return ifDenied;
  if (failure.needsLogin && session.basic) return 'This needs a token, and no token is issued without a quorum.';
  if (failure.needsLogin) return 'You are not signed in.';
  if (failure.message.endsWith('database space exceeded')) {
    return 'The store is full. Delete keys, and then run etcdctl compact, etcdctl defrag and etcdctl alarm disarm.';
  }
  if (failure.lacksQuorum) return `This needs a quorum (${failure.message}).`;
  return failure.message.replace(/^./, first => first.toUpperCase()).replace(/\.?$/, '.');
}

export const problem = (failure, ifDenied) =>
  h(failure.isDenied ? 'p.note' : 'p.note.bad', {role: 'status'}, explain(failure, ifDenied));

const loaded = new WeakSet();

/** Shows in `element` what `content` returns. If the member is silent, its last answer stays, greyed out. */
export async function load(element, content, ifDenied) {
  try {
    update(element, await content());
    loaded.add(element);
    element.classList.remove('stale');
  } catch (failure) {
    const isStale = failure instanceof Failure && failure.code === undefined && loaded.has(element);
    element.classList.toggle('stale', isStale);
    if (!isStale) update(element, problem(failure, ifDenied));
  }
}

/** Runs `step` now and after each period, until `signal` ends it. A hidden or paused page asks nothing. */
export async function repeat(signal, step) {
  await step();
  for (;;) {
    await sleep(refreshing.periodMs);
    if (signal.aborted) return;
    if (!refreshing.isPaused && !document.hidden) await step();
  }
}

/** An element that `content` keeps filling. */
export function live(selector, signal, content, ifDenied) {
  const element = h(selector);
  repeat(signal, () => load(element, content, ifDenied));
  return element;
}
