// The console's only way to the member: the routes of every other client, with the user's credentials.
// Reads are serializable, so they work without a quorum and cost the leader nothing.

import {fromBase64, fromText, prefixEnd, toPercent} from './bytes.js';

const patienceMs = 15000;
const loginReasons = ['user name is empty', 'invalid auth token', 'revision of auth store is old'];
const memberUrl = path => new URL('../' + path, location.href);

export class Failure extends Error {
  /** `code` is gRPC's. Without one, the member has not answered. */
  constructor(message, code) {
    super(message.replace(/^.*etcdserver: /, ''));
    this.code = code;
  }
  get needsLogin() { return this.code === 16 || loginReasons.includes(this.message); }
  /** A certificate can name a user that does not exist. */
  get isDenied() { return ['permission denied', 'user name not found'].includes(this.message); }
  get isCompacted() { return this.message.endsWith('has been compacted'); }
  get isFuture() { return this.message.endsWith('is a future revision'); }
  get lacksQuorum() { return this.code === 4 || this.code === 14; }
}

/** The token lasts as long as the tab. `basic` is a password that no token could replace; it is never stored. */
export const session = {user: '', token: '', ...JSON.parse(sessionStorage.getItem('session')), basic: ''};

export function setSession(user = '', token = '', basic = '') {
  Object.assign(session, {user, token, basic});
  if (token) sessionStorage.setItem('session', JSON.stringify({user, token}));
  else sessionStorage.removeItem('session');
}

/** `ask` lets the user sign in, and resolves to true if that is the same user as before. */
export const login = {ask: null};

/** The one place for a dead token: `attempt` is repeated after a new login. The member has refused it whole. */
export async function withLogin(attempt) {
  for (;;) {
    const {user, token} = session;
    try {
      return await attempt();
    } catch (failure) {
      if (!failure.needsLogin || session.basic) throw failure;
      const hasNewToken = session.user === user && session.token !== token;
      if (!hasNewToken && !await login.ask()) throw failure;
    }
  }
}

async function request(path, authorization, {headers, ...options} = {}) {
  let response, text;
  try {
    response = await fetch(memberUrl(path), {...options, signal: AbortSignal.timeout(patienceMs),
      headers: {...headers, ...authorization && {authorization}}});
    text = await response.text();
  } catch {
    throw new Failure('the member does not answer');
  }
  if (response.ok) return text;
  const isJson = response.headers.get('content-type') === 'application/json';
  const {message, code} = isJson ? JSON.parse(text) : {message: text.trim(), code: 2};
  throw new Failure(message, code);
}

const post = async (route, body, token, headers) =>
  JSON.parse(await request('v3/' + route, token, {method: 'POST', body: JSON.stringify(body), headers}));
const withLeader = {'grpc-metadata-hasleader': 'true'};

export const call = (route, body = {}, headers = {}) => withLogin(() => post(route, body, session.token, headers));

/** For calls that need a leader: without one they fail soon. */
export const callLeader = (route, body) => call(route, body, withLeader);

export async function accounting(page, parameters = {}) {
  const query = Object.entries(parameters).filter(([, value]) => value)
    .map(([name, value]) => `${name}=${toPercent(String(value))}`);
  const path = `accounting/${page}?${query.join('&')}`;
  return JSON.parse(await withLogin(() => request(path, session.basic || session.token)));
}

/** Without a quorum there is no token. The accounting then checks the password at each request. */
export async function signIn(user, password) {
  try {
    setSession(user, (await post('auth/authenticate', {name: user, password}, '', withLeader)).token);
  } catch (failure) {
    if (!failure.lacksQuorum) throw failure;
    const basic = 'Basic ' + btoa(fromText(`${user}:${password}`));
    await request('accounting/cluster', basic);
    setSession(user, '', basic);
  }
}

export const oneKey = key => ({key: btoa(key)});
export const keysFrom = (from, end) => ({key: btoa(from || '\0'), range_end: btoa(end)});
export const keysBelow = prefix => keysFrom(prefix, prefixEnd(prefix));

export const recordOf = kv => ({key: fromBase64(kv.key), value: fromBase64(kv.value), lease: kv.lease,
  created: Number(kv.create_revision ?? 0), revision: Number(kv.mod_revision), version: Number(kv.version ?? 0)});

export async function range(keys, options = {}) {
  const answer = await call('kv/range', {...keys, ...options, serializable: true});
  return {records: (answer.kvs ?? []).map(recordOf), count: Number(answer.count ?? 0), hasMore: Boolean(answer.more),
    revision: Number(answer.header.revision)};
}

/** Writes the value unless the key has changed since `seen`, its record or null. Returns whether it was written. */
export async function putUnlessChanged(key, value, seen) {
  // After a restore, the same revision may have another value. A comparison of it could make the request too large.
  if (seen && (await range(oneKey(key))).records[0]?.value !== seen.value) return false;
  const answer = await callLeader('kv/txn', {
    compare: [{...oneKey(key), target: 'MOD', result: 'EQUAL', mod_revision: seen?.revision ?? 0}],
    success: [{request_put: {...oneKey(key), value: btoa(value), ignore_lease: Boolean(seen)}}]});
  return Boolean(answer.succeeded);
}

/**
 * Passes each response of a watch, and its size, to `onResponse`, until that returns something, which is the result.
 * A response with the watch_id -1 says that all events so far were sent. `signal` ends it without a result.
 * Call it in withLogin().
 * It uses a WebSocket, because a browser has only six connections for plain requests to a host.
 */
export function watch(create, signal, onResponse) {
  return new Promise((resolve, reject) => {
    if (signal.aborted) return resolve();
    const url = memberUrl('v3/watch').href.replace('http', 'ws');
    const socket = new WebSocket(url, session.token ? ['Bearer', session.token] : []);
    const stop = () => end(resolve);
    let timer;
    const end = (settle, outcome) => {
      clearInterval(timer);
      signal.removeEventListener('abort', stop);
      socket.onmessage = socket.onclose = null;
      socket.onopen = () => socket.close();
      if (socket.readyState === WebSocket.OPEN) socket.close();
      settle(outcome);
    };
    signal.addEventListener('abort', stop);
    socket.onclose = () => end(reject, new Failure('the member does not answer'));
    socket.onopen = () => {
      socket.send(JSON.stringify({create_request: {...create, fragment: true}}));
      timer = setInterval(() => socket.send('{"progress_request": {}}'), 200);
    };
    socket.onmessage = ({data}) => {
      const {result, error} = JSON.parse(data);
      if (error) return end(reject, new Failure(error.message, error.code));
      if (result.cancel_reason) return end(reject, new Failure(result.cancel_reason, 2));
      const outcome = onResponse(result, data.length);
      if (outcome) end(resolve, outcome);
    };
  });
}

/**
 * The deletions among `keys` from the revision `from` on, newest first: {records, from, isCut}. Only a watch finds
 * them. `from` is later than asked if the history is compacted.
 */
export async function deletions(keys, from, signal) {
  const eventsMax = 20000;
  const records = [];
  const create = {...keys, start_revision: Math.max(from, 1), filters: ['NOPUT']};
  const last = await withLogin(() => watch(create, signal, response => {
    if (response.created) records.length = 0;
    for (const event of response.events ?? []) records.push(recordOf(event.kv));
    return (response.watch_id === '-1' || response.canceled || records.length >= eventsMax) && response;
  }));
  if (last?.compact_revision) return deletions(keys, Number(last.compact_revision), signal);
  return {records: records.reverse(), from: create.start_revision, isCut: records.length >= eventsMax};
}
