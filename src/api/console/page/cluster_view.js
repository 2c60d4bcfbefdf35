// The cluster at a glance: its state and its members, and the load of the member that serves the page.

import {fromPercent, fromText} from './bytes.js';
import {charts} from './chart.js';
import {accounting} from './client.js';
import {cluster, currentFacts} from './cluster.js';
import {bar, h, name, note, panel, prefixLink, table, tag} from './dom.js';
import {count, duration, percent, plural, rate, size} from './format.js';
import {clientName, weight} from './load_view.js';
import {address} from './place.js';
import {live, load, repeat} from './refresh.js';

const tile = (title, value, ...details) =>
  h('section.panel.tile', {'aria-label': title}, h('h2', title), h('div.figure', value), h('div.quiet', details));
const memberName = member => member.name ? name(fromText(member.name)) : h('span.quiet', 'not started');

function memoryTile(facts) {
  const uses = Object.entries(facts.memory_bytes).filter(([, bytes]) => bytes > 0).sort((a, b) => b[1] - a[1]);
  const total = uses.reduce((sum, [, bytes]) => sum + bytes, 0);
  const split = uses.map(([use, bytes]) => `${use} ${size(bytes)}`);
  return tile('Memory', [size(total), bar(total / facts.memory_limit_bytes, facts.is_memory_full ? 'bad' : '')],
    h('span', {title: split.join('\n')}, [`of ${size(facts.memory_limit_bytes)}`, ...split.slice(0, 3)].join(' · ')));
}

function stateTiles(facts) {
  const voters = facts.members.filter(member => !member.is_learner);
  const leader = facts.members.find(member => member.id === facts.leader_id);
  const reached = voters.filter(member => member.is_connected).length;
  const used = facts.size_bytes / facts.quota_bytes;
  const tone = used > 0.9 ? 'bad' : used > 0.7 ? 'warn' : '';
  const alarms = [...new Set(facts.alarms.map(({alarm}) => alarm))];
  const state = facts.sends_clients_away ? h('span.bad', 'Sends clients away')
    : !facts.leader_id ? h('span.bad', 'No quorum') : alarms.length ? h('span.bad', alarms.join(', '))
    : facts.members.some(member => member.replaces_id) ? h('span.warn', 'Replacing a member')
    : !cluster.isRoot ? 'Serving' : reached < voters.length ? h('span.warn', 'Degraded') : 'Healthy';
  return [
    tile('State', state, plural(alarms.length, 'alarm'),
      cluster.isRoot && ` · ${reached} of ${plural(voters.length, 'voter')} reached`),
    tile('Leader', leader ? memberName(leader) : facts.leader_id ?? 'none', `term ${count(facts.term)}`,
      cluster.isRoot && ` · ${plural(facts.proposals_pending, 'write')} under way`,
      facts.step_downs > 0 && ` · stepped down ${plural(facts.step_downs, 'time')}, unable to replicate`,
      facts.handovers > 0 && ` · handed over ${plural(facts.handovers, 'time')} for a broken link`),
    tile('Size', [size(facts.size_bytes), facts.quota_bytes && bar(used, tone)],
      facts.quota_bytes ? `${percent(used)} of ${size(facts.quota_bytes)}` : 'no quota',
      ` · ${size(facts.size_in_use_bytes)} in use`),
    cluster.isRoot && memoryTile(facts),
    cluster.isRoot && tile('Keys', count(facts.keys), [plural(facts.leases, 'lease'), plural(facts.watchers, 'watcher'),
      plural(facts.connections, 'connection')].join(' · '))];
}

/** The first row of each table of the load. */
async function firstRows() {
  const top = await accounting('top', {limit: 5});
  const seconds = top.window_us / 1e6;
  const traffic = row => row.received_bytes + row.sent_bytes;
  const loadOf = row => row && `${rate(row.requests / seconds)} requests/s · ${size(traffic(row) / seconds)}/s · ` +
    `${percent(weight(row) / (weight(top.total) || 1))} of the work`;
  const prefix = row => row ? prefixLink(fromPercent(row.prefix)) : '–';
  const [client] = top.clients, [watcher] = top.watchers;
  const busiest = top.prefixes.find(row => row.prefix), largest = top.largest.find(row => row.prefix);
  const toLoad = row => h('a', {href: address('load')}, clientName(row));
  const lags = watcher?.lag_revisions > 0;
  return [
    tile('Heaviest client', client ? toLoad(client) : '–', loadOf(client)),
    tile('Busiest prefix', prefix(busiest), loadOf(busiest)),
    tile('Largest prefix', prefix(largest),
      largest && `${size(largest.live_bytes + largest.history_bytes)} · ${plural(largest.keys, 'key')}`),
    tile('Slowest watcher', lags ? toLoad(watcher) : '–',
      lags ? `${plural(watcher.lag_revisions, 'revision')} behind` : 'none lags')];
}

async function graphs(element) {
  const rates = await accounting('rates');
  const line = (label, values, tone) => ({label, values, tone});
  const latency = values => values.map(us => us ? us / 1e6 : null);
  const others = rates.requests.map((all, at) => all - rates.reads[at] - rates.writes[at]);
  return charts(element, [
    {title: 'Requests a second', format: rate, least: 2, series: [line('reads', rates.reads, 'color0'),
      line('writes', rates.writes, 'color1'), line('others', others, 'plain')]},
    {title: 'Latency', format: duration, least: 0.001,
      series: [line('median', latency(rates.p50_us), 'color0'), line('p99', latency(rates.p99_us), 'color2')]},
    {title: 'Traffic a second', format: size, base: 1024, least: 2048,
      series: [line('out', rates.sent_bytes, 'color0'), line('in', rates.received_bytes, 'color1')]},
    {title: 'Errors a second', format: rate, least: 10,
      series: [line('errors', rates.errors, rates.errors.some(Boolean) ? 'bad' : 'plain')]},
  ], {endMs: rates.end_ms, stepMs: rates.step_ms, points: Math.max(rates.reads.length, 60)});
}

function members(facts) {
  const isSelf = member => member.id === facts.member_id;
  const link = member => isSelf(member) ? h('span.quiet', 'this member')
    : !member.is_connected ? tag('unreachable', 'bad')
    : member.receives_snapshot ? tag('receives a snapshot', 'warn') : tag('connected', 'good');
  // A member chooses its URLs, so only those of the web become links.
  const url = text => /^https?:\/\//.test(text)
    ? h('a', {href: text.replace(/\/?$/, '/console/'), rel: 'noreferrer'}, name(fromText(text))) : name(fromText(text));
  const role = member => member.id === facts.leader_id ? tag('leader', 'good')
    : member.replaces_id ? tag(`replaces ${member.replaces_id}`, 'warn') : member.is_learner ? 'learner' : 'voter';
  const columns = [
    ['Name', member => h('strong', memberName(member))],
    ['Role', role],
    ...cluster.isRoot ? [['Link', link],
      ['Lag, entries', member => member.lag_entries === null ? '–' : count(member.lag_entries), 'number']] : [],
    ['Id', member => h('span.name.quiet', member.id)],
    ['Client URLs', member => member.client_urls.map(text => [url(text), ' ']), 'wide']];
  const knowsLag = !cluster.isRoot || facts.leader_id === facts.member_id;
  return panel('Members', `${knowsLag ? '' : 'Only the leader knows all lags · '}cluster ${facts.cluster_id}`,
    table(columns, facts.members.toSorted((a, b) => a.name.localeCompare(b.name, 'en', {numeric: true})),
      'A learner does not list the members.'));
}

/** Without this, the load of one member would pass for that of the cluster. */
function scope(facts) {
  const self = facts.members.find(member => member.id === facts.member_id);
  return h('p.quiet', h('strong', 'Load of ', self ? memberName(self) : facts.member_id, ' only.'),
    ' Clients, watchers and graphs are those of this member. ',
    facts.members.length > 1 && 'Each other member has its own console, and metastore top --cluster adds them up.');
}

export function clusterView({signal}) {
  const plots = h('div.columns');
  if (cluster.isRoot) repeat(signal, () => load(plots, () => graphs(plots)));
  return [live('div.tiles', signal, () => stateTiles(currentFacts())),
    cluster.isRoot ? [live('div', signal, () => scope(currentFacts())),
      live('div.tiles.names', signal, firstRows), plots]
      : note('Load and graphs need the role root.'),
    live('div', signal, () => members(currentFacts()))];
}
