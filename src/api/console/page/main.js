// The frame around the views: the tabs, the state of the member, and the keyboard.

import {fromText} from './bytes.js';
import {call, login, session, setSession} from './client.js';
import {cluster, readCluster} from './cluster.js';
import {clusterView} from './cluster_view.js';
import {button, h, name, tag, update} from './dom.js';
import {clock, count} from './format.js';
import {keyView} from './key_view.js';
import {leasesView, locksView} from './lease_views.js';
import {loadView} from './load_view.js';
import {askForLogin} from './login.js';
import {address, begin, go, mayLeave, show} from './place.js';
import {explain, refreshing, repeat} from './refresh.js';
import {treeView} from './tree_view.js';
import {undoView} from './undo_view.js';
import {watchView} from './watch_view.js';

/** Each takes its Place, and returns its elements. */
const views = new Map([['cluster', clusterView], ['load', loadView], ['keys', treeView], ['key', keyView],
  ['watch', watchView], ['leases', leasesView], ['locks', locksView], ['undo', undoView]]);
const tabs = ['cluster', 'load', 'keys', 'watch', 'leases', 'locks'];
const alarmEffects = {NOSPACE: 'The store is over its quota, and refuses to grow.',
  CORRUPT: 'The data of a member differs from that of the others, and all writes are refused.'};
const tokenRenewalMs = 30000;

const element = id => document.getElementById(id);
const titleOf = tab => tab[0].toUpperCase() + tab.slice(1);
let answeredAt = null;

function showView(place) {
  const view = place.view || tabs[0];
  const current = view === 'undo' ? 'keys' : view;
  update(element('views'), tabs.map(tab =>
    h('a', {href: address(tab), 'aria-current': tab.startsWith(current) && 'page'}, titleOf(tab))));
  if (!cluster.facts) return;
  const mistake = views.has(view) ? place.mistake() : 'The address names no view of the console.';
  element('view').replaceChildren(mistake ? h('p.note.bad', mistake) : h(`div.stack.${view}`, views.get(view)(place)));
  element('view').focus({preventScroll: true});
}

function showState() {
  const {facts, trouble} = cluster;
  const self = facts?.members.find(member => member.id === facts.member_id);
  const role = trouble ? tag('no answer', 'bad') : !facts?.leader_id ? tag('no leader', 'bad')
    : tag(facts.leader_id === facts.member_id ? 'leader' : self?.is_learner ? 'learner' : 'follower', 'good');
  const user = session.user ? [name(fromText(session.user)), button('Sign out', signOut)]
    : facts?.is_auth_enabled && [h('span.quiet', 'by certificate'), button('Sign in', login.ask)];
  update(element('state'), facts && [h('strong', name(fromText(self?.name ?? facts.member_id))), role,
    h('span.quiet', `revision ${count(facts.revision)}`),
    button('Pause', togglePause, {'aria-pressed': String(refreshing.isPaused)}), user]);
  const banner = (tone, title, ...text) => h(`p.banner.${tone}`, h('strong', title), ' ', text);
  update(element('banners'),
    trouble && banner('bad', explain(trouble), answeredAt && `What you see is from ${clock(answeredAt)}.`),
    facts && !facts.leader_id && banner('bad', 'No quorum.',
      'This member knows no leader. Nothing can be written here, and its keys may be out of date.'),
    [...new Set(facts?.alarms.map(({alarm}) => alarm))].map(alarm => banner('bad', `Alarm ${alarm}.`,
      alarmEffects[alarm], ' ', alarm === 'NOSPACE' && h('a', {href: address('keys')}, 'See what fills it'))),
    session.basic && banner('warn', 'Signed in without a quorum.', 'Only the accounting is open to you. ',
      facts?.leader_id && button('Sign in again', login.ask)),
    refreshing.isPaused && banner('warn', 'Paused.', 'Nothing refreshes by itself.'));
  document.title = `${self ? self.name + ' · ' : ''}MetaStore`;
}

function togglePause() {
  refreshing.isPaused = document.body.classList.toggle('paused');
  showState();
}

function signOut() {
  if (!mayLeave()) return;
  setSession();
  location.reload();
}

/** Another user starts with a new view, and gets none of the former one's requests. All waiting requests share this. */
let asking = null;
login.ask = () => asking ??= askForLogin().then(outcome => {
  asking = null;
  if (outcome === 'other') {
    Object.assign(cluster, {facts: null, isRoot: true});
    poll();
  }
  return outcome === 'same';
});

async function poll() {
  const isFirst = !cluster.facts;
  try {
    await readCluster();
    [cluster.trouble, answeredAt] = [null, Date.now()];
    if (isFirst) show();
  } catch (failure) {
    if (!failure.needsLogin) cluster.trouble = failure;
    else if (session.basic) login.ask();
  }
  showState();
}

/** Moves the focus to the next or the previous row that has a link or a button. */
function stepRow(step) {
  const rows = [...document.querySelectorAll('main tbody tr:has(a, button)')];
  const at = rows.indexOf(document.activeElement.closest('tr'));
  const row = rows[at < 0 ? 0 : at + step];
  (row?.querySelector('a') ?? row?.querySelector('button'))?.focus();
}

const shortcuts = new Map([...tabs.map((tab, at) => [String(at + 1), () => go(address(tab))]),
  ['/', () => document.querySelector('.search input')?.select()],
  ['j', () => stepRow(1)], ['k', () => stepRow(-1)], ['p', togglePause]]);

function onKey(event) {
  if (event.target.closest('input, textarea, select, dialog')) {
    if (event.key === 'Escape') element('view').focus({preventScroll: true});
    return;
  }
  const action = shortcuts.get(event.key);
  // A slip of a finger must not end an edit.
  if (document.querySelector('textarea')) return;
  if (!action || event.ctrlKey || event.metaKey || event.altKey) return;
  event.preventDefault();
  action();
}

addEventListener('keydown', onKey);
begin(showView);
repeat(new AbortController().signal, async () => asking ?? await poll());
// The accounting does not prolong a token, and a call of the gateway does. The next poll reports a failure.
setInterval(() => session.token && Promise.allSettled([call('maintenance/status')]), tokenRenewalMs);
