// The tables of `metastore top`: the busiest clients and prefixes, lagging watchers, and slow requests.

import {fromPercent} from './bytes.js';
import {accounting} from './client.js';
import {bar, h, name, panel, prefixLink, table} from './dom.js';
import {clock, count, duration, percent, plural, rate, size} from './format.js';
import {address} from './place.js';
import {live} from './refresh.js';

const windows = {10: '10 s', 60: '1 min', 300: '5 min'};
const withoutOverlap = 'A row leaves out the longer prefixes';
const waits = ['queue', 'leader', 'disk', 'quorum', 'apply', 'answer'];

export function clientName({user, certificate, address: host}) {
  const names = [...new Set([user, certificate])].filter(Boolean).map(text => [name(fromPercent(text)), ' ']);
  return [names, h(names.length ? 'span.name.quiet' : 'span.name', host)];
}

const prefixName = ({prefix}) => prefix ? prefixLink(fromPercent(prefix)) : h('span.quiet', '(other)');
const alarming = (value, text) => h(value > 0 ? 'span.bad' : 'span.quiet', text);

/** The work by which the member ranks clients and prefixes. */
export const weight = row => row.received_bytes + row.sent_bytes + row.work_bytes + 1024 * row.requests;

function loadColumns({total, window_us: windowUs}) {
  const aSecond = sum => sum / (windowUs / 1e6);
  return [
    ['Share', row => bar(weight(row) / weight(total))],
    ['Requests/s', row => rate(aSecond(row.requests)), 'number'],
    ['In/s', row => size(aSecond(row.received_bytes)), 'number'],
    ['Out/s', row => size(aSecond(row.sent_bytes)), 'number'],
    ['Errors', row => alarming(row.errors, count(row.errors)), 'number'],
    ['Mean', row => duration(row.time_us / (row.requests || 1) / 1e6), 'number']];
}

function clients(top) {
  const ports = ({connections}) => connections.map(one => /:\d+$/.exec(one.address)?.[0] ?? '').join(' ');
  const client = row => h('span', {title: `Its busiest connections: ${ports(row)}`},
    clientName(row), h('span.name.quiet', ports(row)));
  return panel('Clients', '', table([['Client', client, 'wide'], ...loadColumns(top)], top.clients, 'No requests.'));
}

const busiest = top => panel('Busiest prefixes', withoutOverlap,
  table([['Prefix', prefixName, 'wide'], ...loadColumns(top)], top.prefixes, 'No requests.'));

function largest({largest: rows, cluster}) {
  const bytes = row => row.live_bytes + row.history_bytes;
  return panel('Largest prefixes', withoutOverlap, table([
    ['Prefix', prefixName, 'wide'], ['Share', row => bar(bytes(row) / cluster.size_in_use_bytes)],
    ['Keys', row => count(row.keys), 'number'], ['Live', row => size(row.live_bytes), 'number'],
    ['History', row => size(row.history_bytes), 'number']], rows, 'The store is empty.'));
}

function quotas({quotas: rows}) {
  const amount = (row, number) => row.unit === 'keys' ? plural(number, 'key') : size(number);
  const share = row => row.used / row.quota;
  return rows.length > 0 && panel('Prefix quotas', 'A full prefix refuses new keys', table([
    ['Prefix', prefixName, 'wide'],
    ['Share', row => bar(Math.min(share(row), 1), share(row) > 0.95 ? 'bad' : share(row) >= 0.8 ? 'warn' : '')],
    ['Full', row => percent(share(row)), 'number'], ['Used', row => amount(row, row.used), 'number'],
    ['Quota', row => amount(row, row.quota), 'number'], ['Rule', row => count(row.rule), 'number']], rows));
}

const watchers = top => panel('Watchers', 'The lag is in revisions', table([
  ['Client', clientName],
  ['Furthest behind', row => row.key && prefixLink(fromPercent(row.key)), 'wide'],
  ['Watchers', row => count(row.watchers), 'number'],
  ['Lag', row => alarming(row.lag_revisions, count(row.lag_revisions)), 'number'],
  ['Unsent', row => size(row.unsent_bytes), 'number']], top.watchers, 'There are no watchers.'));

function slowest({slowest: rows}) {
  const longest = Math.max(...rows.map(row => row.time_us));
  const stages = row => h('span.stages', waits.map((wait, at) => h(`span.color${at}`, {
    style: `width: ${100 * row.waits_us[wait] / longest}%`, title: `${wait}: ${duration(row.waits_us[wait] / 1e6)}`})));
  const mostly = row => waits.reduce((most, wait) => row.waits_us[wait] > row.waits_us[most] ? wait : most);
  return panel('Slowest requests', waits.map((wait, at) => h(`span.legend.color${at}`, wait)), table([
    ['Ended', row => clock(row.ended_ms), 'quiet'], ['Method', row => row.method],
    ['Prefix', row => row.prefix && prefixName(row), 'half'], ['Client', clientName, 'half'],
    ['Status', row => alarming(row.status !== 'OK', row.status)],
    ['Time', row => duration(row.time_us / 1e6), 'number'], ['Mostly', mostly], ['Where it waited', stages]],
  rows, 'No request was slow.'));
}

export function loadView({parameters: {seconds}, signal}) {
  if (!Object.hasOwn(windows, seconds)) seconds = '60';
  const tables = async () => {
    const top = await accounting('top', {seconds, limit: 10});
    return [quotas(top), h('div.columns', clients(top), busiest(top)), slowest(top),
      h('div.columns', watchers(top), largest(top))];
  };
  const choice = Object.entries(windows).map(([length, label]) =>
    h('a.button', {href: address('load', {seconds: length}), 'aria-current': length === seconds && 'true'}, label));
  return [h('div.title', h('h1', 'Load of this member'), h('span.choice', choice)),
    live('div.stack', signal, tables, 'This view needs the role root.')];
}
