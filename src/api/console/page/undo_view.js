// The undo of deletions below a prefix: the two revisions, a preview, and the button that writes.

import {crumbs, h, keyLink, note, panel, table, update, writeButton} from './dom.js';
import {count, plural, size} from './format.js';
import {address, go, redirect} from './place.js';
import {explain, load, problem} from './refresh.js';
import {lastDeletion, otherPoints} from './restore_points.js';
import {planUndo, writeUndo} from './undo.js';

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
    go(address('undo', {prefix, revision: fields[0].value, until: fields[1].value}));
  };
  return h('form.revisions', {onsubmit}, 'Keys of revision', fields[0], 'that were deleted up to', fields[1],
    h('button', 'Preview'));
}

const unknownBefore = from => `Deletions before revision ${count(from)} are compacted, or too many to search. `;
const useCommand = 'The command metastore undo can take the keys from a snapshot or the archive.';

/** Links to other previews. None is chosen for the user, because a series may include deletions that were meant. */
function offersPanel(prefix, {offers, from}) {
  const what = ({isSeries, revision, until}) => isSeries
    ? `A series of deletions, in the revisions ${count(revision + 1)} to ${count(until)}`
    : `An earlier deletion, in revision ${count(until)}`;
  const link = offer =>
    h('a', {href: address('undo', {prefix, revision: offer.revision, until: offer.until})}, what(offer));
  return (offers.length > 0 || from > 1) && panel('Other deletions', 'Choose the one whose keys match your loss',
    h('div', offers.length > 0 &&
      table([['Preview', link, 'wide'], ['Keys', offer => count(offer.keys), 'number']], offers)),
    from > 1 && note(unknownBefore(from), useCommand));
}

class UndoView {
  message = h('div', {role: 'status'});
  offers = h('div');
  lists = h('div.stack');

  constructor(place) { Object.assign(this, {place, prefix: place.parameters.prefix ?? '', signal: place.signal}); }

  say(tone, ...text) { update(this.message, h(`p.banner.${tone}`, text)); }
  progress(work) { return (done, all) => this.say('plain', `${work} ${count(done)} of ${plural(all, 'key')}…`); }

  async findLastDeletion() {
    this.say('plain', 'Searching the history for the last deletion…');
    const {revision, from} = await lastDeletion(this.prefix, this.signal);
    if (this.signal.aborted) return;
    if (revision) return redirect(undoAddress(this.prefix, revision));
    if (from === 1) return this.say('plain', 'The history has no deletion of a key with this prefix.');
    this.say('warn', 'The history has no deletion that can be undone here. ', unknownBefore(from), useCommand);
  }

  async preview() {
    const [revision, until] = ['revision', 'until'].map(name => this.place.number(name));
    if (!revision) return this.findLastDeletion();
    this.say('plain', 'Comparing the keys…');
    const plan = await planUndo(this.prefix, revision, until, this.signal, this.progress('Read'));
    if (this.signal.aborted) return;
    // A reload or a second run must take the same revisions.
    this.place.remember({until: plan.until});
    document.querySelector('[aria-label="Last revision"]').value = plan.until;
    const action = `Bring back ${plural(plan.writes.length, 'key')}`;
    update(this.message, !plan.writes.length ? note('There is nothing to bring back.') : h('div.panel.question',
      h('span', `These keys get their values of revision ${count(revision)}. No existing key is changed.`),
      writeButton(action, () => this.write(plan.writes, revision, plan.until))));
    if (plan.writes.some(record => record.key.startsWith('/registry/'))) {
      this.message.append(h('p.banner.warn', 'Kubernetes may delete these objects again. Stop its controller managers ',
        'first. For a namespace, use the command metastore undo --namespace.'));
    }
    update(this.lists,
      list('To bring back', '', plan.writes, ['Size', record => size(record.value.length), 'number'],
        ['Created', record => count(record.created), 'number']),
      list('Skipped because of a lease', 'a revived lock would block its waiters', plan.leased),
      list('Skipped because of a later deletion', `after revision ${count(plan.until)}`,
        plan.later.map(key => ({key}))),
      list('Skipped because they exist again', 'their new values stay', plan.existing.map(key => ({key}))));
    const keys = [plan.writes, plan.leased, plan.later, plan.existing].reduce((sum, {length}) => sum + length, 0);
    update(this.offers, note('Searching for other deletions…'));
    load(this.offers, async () =>
      offersPanel(this.prefix, await otherPoints(this.prefix, revision, plan.until, keys, this.signal)));
  }

  async write(records, revision, until) {
    const outcome = {written: 0, refused: []};
    const result = () => `Brought back ${count(outcome.written)} of ${plural(records.length, 'key')}. `;
    this.place.question = () => `The undo is not finished. ${result()}Leave, and stop it there?`;
    this.say('plain', 'Comparing the keys again…');
    try {
      // The preview may be old.
      const {writes} = await planUndo(this.prefix, revision, until, this.signal, this.progress('Checked'));
      const values = new Map(writes.map(({key, value}) => [key, value]));
      const isDue = ({key, value}) => values.get(key) === value;
      outcome.refused = records.filter(record => !isDue(record))
        .map(({key}) => ({key, reason: 'it has changed since the preview'}));
      await writeUndo(records.filter(isDue), outcome, this.signal, this.progress('Wrote'));
      this.say(outcome.refused.length ? 'warn' : 'good', result());
    } catch (failure) {
      this.say('bad', result(), explain(failure, 'Your user may not write these keys.'),
        ' Preview shows what is left.');
    }
    this.place.question = () => '';
    const skipped = [...this.lists.children].slice(1);
    this.lists.replaceChildren(...[list('Not written', '', outcome.refused, ['Reason', row => row.reason]), ...skipped]
      .filter(Boolean));
  }
}

export function undoView(place) {
  const view = new UndoView(place);
  view.preview().catch(failure => update(view.message, failure.isCompacted
    ? note('That revision is compacted. ', useCommand)
    : problem(failure, 'Your user may not read all keys with this prefix.')));
  return [h('div.title', crumbs(view.prefix), revisionsForm({...place.parameters, prefix: view.prefix})),
    view.message, view.offers, view.lists];
}
