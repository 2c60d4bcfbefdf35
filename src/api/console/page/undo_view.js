// The undo of deletions below a prefix: the two revisions, a preview, and the button that writes.

import {deletions, keysBelow} from './client.js';
import {address, button, crumbs, h, keyLink, note, panel, table, update} from './dom.js';
import {count, plural, size} from './format.js';
import {explain, problem} from './refresh.js';
import {firstWithoutLease, planUndo, writeUndo} from './undo.js';

const rowsMax = 200;
const keyColumn = ['Key', record => keyLink(record.key), 'wide'];

/** The address that previews the undo of the deletions of one revision. */
export const undoAddress = (prefix, deletedAt) => address('undo', {prefix, revision: deletedAt - 1, until: deletedAt});

function list(title, remark, records, ...columns) {
  const amount = plural(records.length, 'key') + (records.length > rowsMax ? `, the first ${rowsMax} shown` : '');
  return records.length > 0 && panel(title, h('span', amount, remark && ` · ${remark}`),
    table([keyColumn, ...columns], records.slice(0, rowsMax)));
}

function revisionsForm({prefix, revision, until}) {
  const field = (label, value, more) => h('input', {type: 'number', min: 1, 'aria-label': label, value, ...more});
  const fields = [field('Earlier revision', revision, {required: true}),
    field('Last revision', until, {placeholder: 'now'})];
  const onsubmit = event => {
    event.preventDefault();
    const hash = address('undo', {prefix, revision: fields[0].value, until: fields[1].value});
    if (location.hash === hash) dispatchEvent(new Event('hashchange'));
    else location.hash = hash;
  };
  return h('form.revisions', {onsubmit}, 'Keys of revision', fields[0], 'that were deleted up to', fields[1],
    h('button', 'Preview'));
}

class UndoView {
  message = h('div', {role: 'status'});
  lists = h('div.stack');

  constructor(parameters, signal) { Object.assign(this, {parameters, prefix: parameters.prefix ?? '', signal}); }

  say(tone, ...text) { update(this.message, h(`p.banner.${tone}`, text)); }
  progress(work) { return (done, all) => this.say('plain', `${work} ${count(done)} of ${plural(all, 'key')}…`); }

  async findLastDeletion() {
    this.say('plain', 'Searching the history for the last deletion…');
    for (let from = 1, useful; ;) {
      const {records, isCut, from: first} = await deletions(keysBelow(this.prefix), from, this.signal);
      // Leases end all the time, and an undo skips their keys. The state before a compaction cannot be read.
      const readable = records.filter(record => first === from || record.revision > first);
      useful = await firstWithoutLease(readable, this.signal) ?? useful;
      if (this.signal.aborted) return;
      const last = records[0]?.revision ?? (from > 1 && from - 1);
      if (!last) return this.say('plain', 'The history has no deletion of a key with this prefix.');
      if (!isCut) return location.replace(undoAddress(this.prefix, useful ?? last));
      from = last + 1;
    }
  }

  async preview() {
    const [revision, until] = [this.parameters.revision, this.parameters.until].map(text => Number(text ?? 0));
    if (![revision, until].every(number => Number.isSafeInteger(number) && number >= 0)) {
      return this.say('bad', 'A revision is a whole number.');
    }
    if (!revision) return this.findLastDeletion();
    this.say('plain', 'Comparing the keys…');
    const plan = await planUndo(this.prefix, revision, until, this.signal, this.progress('Read'));
    if (this.signal.aborted) return;
    // A reload or a second run must take the same revisions.
    if (!until) history.replaceState(null, '', address('undo', {...this.parameters, until: plan.until}));
    document.querySelector('[aria-label="Last revision"]').value = plan.until;
    const action = `Bring back ${plural(plan.writes.length, 'key')}`;
    update(this.message, !plan.writes.length ? note('There is nothing to bring back.') : h('div.panel.question',
      h('span', `These keys get their values of revision ${count(revision)}. No existing key is changed.`),
      button(action, () => this.write(plan.writes), {class: 'primary'})));
    if (plan.writes.some(record => record.key.startsWith('/registry/'))) {
      this.message.append(h('p.banner.warn', 'Kubernetes may delete these objects again. Stop its controller managers ',
        'first. For a namespace, use the command metastore undo --namespace.'));
    }
    update(this.lists,
      list('To bring back', '', plan.writes, ['Size', record => size(record.value.length), 'number'],
        ['Created', record => count(record.created), 'number']),
      list('Skipped because of a lease', 'a revived lock would block its waiters', plan.leased),
      list('Skipped because of a later deletion', `after revision ${count(plan.until)}`,
        plan.later.map(key => ({key}))));
  }

  async write(records) {
    const outcome = {written: 0, refused: []};
    const result = () => `Brought back ${count(outcome.written)} of ${plural(records.length, 'key')}. `;
    try {
      await writeUndo(records, outcome, this.signal, this.progress('Wrote'));
      this.say(outcome.refused.length ? 'warn' : 'good', result());
    } catch (failure) {
      this.say('bad', result(), explain(failure, 'Your user may not write these keys.'),
        ' Preview shows what is left.');
    }
    const skipped = [...this.lists.children].slice(1);
    this.lists.replaceChildren(...[list('Not written', '', outcome.refused, ['Reason', row => row.reason]), ...skipped]
      .filter(Boolean));
  }
}

export function undoView(parameters, signal) {
  const view = new UndoView(parameters, signal);
  view.preview().catch(failure => update(view.message, failure.isCompacted
    ? note('That revision is compacted. The command metastore undo can take the keys from a snapshot.')
    : problem(failure, 'Your user may not read all keys with this prefix.')));
  return [h('div.title', crumbs(view.prefix), revisionsForm({...parameters, prefix: view.prefix})), view.message,
    view.lists];
}
