// One key: its value, its history, the difference of two revisions, and the two ways to change it.

import {fromNotation, fromText, isText, toNotation, toText} from './bytes.js';
import {deletions, oneKey, putUnlessChanged, range} from './client.js';
import {button, crumbs, h, note, panel, table, tag, update, writeButton} from './dom.js';
import {count, hexId, size} from './format.js';
import {address} from './place.js';
import {explain, problem, repeat} from './refresh.js';
import {differenceListing, formatsOf, valueListing} from './value.js';

const historyPage = 20;
/** An address asks for no more, because each record is a request. */
const restoredRecordsMax = 1000;
const shownBytes = 1 << 15;

/** The records of a key, newest first. A deletion has the version 0. */
class History {
  records = [];
  /** Why there is no older record, once that is known. */
  end = '';

  constructor(key, signal) { Object.assign(this, {key, signal}); }

  /** The key as it is now, or null. */
  get current() { return this.records[0]?.version ? this.records[0] : null; }

  async begin() {
    const {records, revision} = await range(oneKey(this.key));
    Object.assign(this, {records, revision});
  }

  /** A read finds the record before another one, unless that has created the key. Then the search needs a watch. */
  get needsSearch() { return !this.records.length || this.records.at(-1).version === 1; }

  /** Adds the next older record. */
  async extend() {
    const before = (this.records.at(-1)?.revision ?? this.revision + 1) - 1;
    if (this.needsSearch) return this.search(before);
    try {
      const [record] = (await range(oneKey(this.key), {revision: before})).records;
      if (record) this.records.push(record);
      else this.end = 'Nothing is older.';
    } catch (failure) {
      if (!failure.isCompacted) throw failure;
      this.end = 'Older revisions are compacted.';
    }
  }

  /** Adds the last deletion up to the revision `before`. A watch reads the changes of all keys, so it begins near. */
  async search(before) {
    for (let span = 1000; !this.end && !this.signal.aborted; span *= 30) {
      const {records, from, isCut} = await deletions(oneKey(this.key), before - span, this.signal);
      const deletion = records.find(record => record.revision <= before);
      if (isCut && records[0].revision <= before) this.end = 'The key was deleted too often to search its history.';
      else if (deletion) return this.records.push(deletion);
      else if (from === 1) this.end = 'Nothing is older.';
      else if (from > before - span) this.end = `Revisions before ${count(from)} are compacted.`;
    }
  }
}

class KeyView {
  message = h('div', {role: 'alert'});
  outdated = h('div', {role: 'status'});
  editor = h('div');
  value = h('div');
  list = h('div');

  constructor(place) {
    Object.assign(this, {place, key: place.parameters.key ?? '', signal: place.signal});
    place.question = () => this.isWriting ? 'The key is being saved. Leave without its outcome?'
      : this.isEdited() ? 'Discard your edit?' : '';
  }

  isEdited() {
    const field = this.editor.querySelector('textarea');
    return Boolean(field) && field.value !== field.defaultValue;
  }

  /** The record that a parameter of the address names, or null. */
  async recordAt(parameter) {
    const revision = this.place.number(parameter);
    if (!revision) return null;
    const {records} = await range(oneKey(this.key), {revision}).catch(failure => {
      if (!failure.isCompacted && !failure.isFuture) throw failure;
      return {records: []};
    });
    if (!records.length) {
      update(this.message, h('p.banner.warn', `The store has no value of this key at revision ${count(revision)}. `,
        'It may be compacted.'));
    }
    return records[0] ?? null;
  }

  async open() {
    const history = new History(this.key, this.signal);
    await history.begin();
    const [shown, base] = [await this.recordAt('revision'), await this.recordAt('base')];
    Object.assign(this, {history, shown, base, isRestoring: false, isOutdated: false, isUnchecked: false,
      bytesMax: shownBytes});
    this.loadHistory();
  }

  async loadHistory() {
    const {history} = this;
    const wanted = Math.min(this.place.number('records'), restoredRecordsMax);
    await this.loadOlder();
    for (let before = 0; history.records.length < wanted && history.records.length > before;) {
      before = history.records.length;
      await this.loadOlder(true);
    }
  }

  /** It does not reload the key, because a write must compare with what the user has seen. */
  async checkCurrent() {
    const {history} = this;
    if (!history || this.isOutdated || this.isWriting) return;
    // The header reports a member that fails.
    const [{value: now}] = await Promise.allSettled([range(oneKey(this.key), {keys_only: true})]);
    const isOutdated = Boolean(now) && now.records[0]?.revision !== history.current?.revision;
    if (history !== this.history || (!isOutdated && this.isUnchecked === !now)) return;
    Object.assign(this, {isOutdated, isUnchecked: !now});
    this.show();
  }

  /** The search for a deletion may read the store's whole history, so only the first step may start one. */
  async loadOlder(maySearch = !this.history.current) {
    const {history} = this;
    if (history.isLoading) return;
    history.isLoading = true;
    this.show();
    try {
      for (let step = 0; step < historyPage && !history.end && !this.signal.aborted; ++step) {
        if (history.needsSearch && (step > 0 || !maySearch)) break;
        await history.extend();
      }
    } catch (failure) {
      update(this.message, problem(failure));
    }
    history.isLoading = false;
    this.show();
  }

  set(changes) {
    Object.assign(this, changes);
    // A comparison needs both revisions.
    this.shown ??= this.base && this.record;
    this.place.remember({revision: this.shown?.revision, base: this.base?.revision});
    this.show();
  }

  get record() { return this.shown ?? this.history.records.find(one => one.version); }

  show() {
    const {record} = this;
    update(this.outdated, this.isOutdated && h('p.banner.warn', 'The key has changed since this page has read it. ',
      button('Show it', () => this.showCurrent(), {class: 'link'})));
    update(this.value, record ? this.valuePanel(record) : this.absentPanel());
    update(this.list, this.historyPanel(record));
  }

  showCurrent() {
    this.place.remember({revision: null, base: null});
    return this.reload();
  }

  /** The focus goes to what is safe to press again. */
  askToRestore(isRestoring) {
    this.set({isRestoring});
    this.value.querySelector(isRestoring ? '.question > :last-child' : '.remark > :last-child').focus();
  }

  absentPanel() {
    return panel('Value', button('Create', () => this.edit()),
      note(this.isOutdated ? 'This key did not exist. ' : 'This key does not exist. ',
        this.history.isLoading && 'Searching the history for it…'));
  }

  valuePanel(record) {
    const {current, records} = this.history;
    const base = this.isRestoring ? current ?? {value: ''} : this.base;
    const {names, best} = formatsOf([record.value, base?.value ?? '']);
    const format = names.includes(this.place.parameters.format) ? this.place.parameters.format : best;
    const isCurrent = record.revision === current?.revision;
    const cut = [this.bytesMax, note(button('Show more', () => this.set({bytesMax: 4 * this.bytesMax})))];
    const fact = (title, content) => h('div', h('dt', title), h('dd', content));
    // The address may name a base that the history has not reached yet.
    const known = this.base && !records.some(one => one.revision === this.base.revision)
      ? [...records, this.base] : records;
    const others = known.filter(other => other.version && other.revision !== record.revision);
    const compare = h('select', {'aria-label': 'Compare', disabled: !others.length || this.isRestoring,
      onchange: ({target}) => this.set({base: others.find(other => String(other.revision) === target.value)})},
    h('option', {value: 'none'}, 'Compare with…'),
    others.map(other => h('option', {value: other.revision}, `With revision ${count(other.revision)}`)));
    queueMicrotask(() => {
      const select = this.value.querySelector('select');
      if (select) select.value = this.base?.revision ?? 'none';
    });
    const choose = name => {
      this.place.remember({format: name});
      this.show();
    };
    const state = !isCurrent ? current ? tag('older') : tag('deleted since', 'bad')
      : this.isOutdated ? tag('changed since', 'warn')
        : this.isUnchecked ? tag('cannot be checked', 'warn') : tag('current', 'good.now');
    const actions = [
      h('span.choice', names.map(name => button(name, () => choose(name), {'aria-pressed': String(name === format)}))),
      compare,
      isCurrent ? button('Edit', () => this.edit())
        : button('Restore…', () => this.askToRestore(true), {disabled: this.isRestoring})];
    return panel('Value', actions,
      h('dl.facts',
        fact('Revision', [count(record.revision), ' ', state]),
        fact('Created', count(record.created)), fact('Version', count(record.version)),
        fact('Size', size(record.value.length)),
        fact('Lease', record.lease ? h('a.name', {href: address('leases', {id: hexId(record.lease)})},
          hexId(record.lease)) : 'none')),
      h('div', this.isRestoring ? this.restoreQuestion(record)
        : base && note(`Changes from revision ${count(base.revision)} to ${count(record.revision)}.`)),
      base ? differenceListing(base.value, record.value, format, ...cut) : valueListing(record.value, format, ...cut));
  }

  restoreQuestion(record) {
    const effect = this.history.current ? 'Restoring makes these changes to the current value.'
      : 'Restoring creates the key again, without a lease.';
    return h('div.question', h('span', effect),
      writeButton(`Restore revision ${count(record.revision)}`, () => this.restore(record)),
      button('Cancel', () => this.askToRestore(false)));
  }

  async restore(record) {
    if (await this.write(record.value) !== 'failed') this.value.querySelector('.remark > :last-child')?.focus();
  }

  historyPanel(shown) {
    const {records, end, isLoading, needsSearch} = this.history;
    const pick = (record, base) => this.set({shown: record, base, isRestoring: false, bytesMax: shownBytes});
    const link = (label, ...picked) => button(label, () => pick(...picked), {class: 'link'});
    const previous = record => record.version > 1 && records[records.indexOf(record) + 1];
    const columns = [
      ['Revision', record => record.version ? link(count(record.revision), record, null) : count(record.revision)],
      ['Version', record => record.version ? count(record.version) : tag('deleted', 'bad'), 'number'],
      ['Size', record => record.version > 0 && size(record.value.length), 'number'],
      ['', record => previous(record) && link('changes', record, previous(record)), 'number']];
    const older = button(needsSearch ? 'Search before its creation' : 'Older', async () => {
      await this.loadOlder(true);
      this.place.remember({records: records.length});
    });
    const attributesOf = record => ({class: record.revision === shown?.revision && 'picked'});
    return panel('History', button('Reload', () => this.reload()),
      h('div', records.length > 0 && table(columns, records, '', attributesOf)),
      note(isLoading ? 'Reading the history…' : end || older));
  }

  async reload() {
    update(this.message);
    await this.open().catch(failure => update(this.message, problem(failure)));
  }

  edit() {
    if (this.editor.firstChild) return this.editor.querySelector('textarea').focus();
    update(this.message);
    // What the user edits is fixed here: a reload of the history must not hide a change from the transaction.
    const seen = this.history.current;
    const value = seen?.value ?? '';
    const isPlain = isText(value);
    const field = h('textarea', {'aria-label': 'New value', spellcheck: 'false', rows: 14});
    field.defaultValue = isPlain ? toText(value) : toNotation(value, true);
    const close = () => {
      this.editor.replaceChildren();
      this.value.querySelector('.remark > :last-child').focus();
    };
    // Overwriting another client's change takes an act of its own, so that no repeated Save does it.
    const conflict = h('div');
    let theirs;
    const save = writeButton('Save', async () => {
      const expected = conflict.querySelector('input')?.checked ? theirs : seen;
      const outcome = await this.write(isPlain ? fromText(field.value) : fromNotation(field.value), expected);
      if (outcome === 'written') close();
      if (outcome !== 'changed') return;
      theirs = this.history.current;
      conflict.replaceChildren(h('label.question', h('input', {type: 'checkbox'}),
        theirs ? `Overwrite revision ${count(theirs.revision)}, which is shown below` : 'Create the key again'));
    });
    const hint = isPlain ? 'It is saved only if the key has not changed meanwhile.'
      : 'The value is not plain text. Write a byte as \\xNN, and a backslash as \\\\.';
    this.editor.replaceChildren(panel('Edit', '', field,
      h('div.question', h('span', hint), save, button('Cancel', close)), conflict));
    field.focus();
  }

  async write(value, seen = this.history.current) {
    // A second click would fail on the change of the first.
    if (this.isWriting) return 'failed';
    this.isWriting = true;
    update(this.message, h('p.banner.plain', 'Saving…'));
    try {
      const isWritten = await putUnlessChanged(this.key, value, seen);
      await this.showCurrent();
      update(this.message, isWritten ? h('p.banner.good', 'Saved.')
        : h('p.banner.warn', 'Not saved: the key has changed meanwhile. Its new state is shown below.'));
      return isWritten ? 'written' : 'changed';
    } catch (failure) {
      const isUnknown = failure.code === undefined || (failure.lacksQuorum && failure.message !== 'no leader');
      update(this.message, h('p.banner.bad', isUnknown ? 'It may have been saved or not. ' : 'Not saved. ',
        explain(failure, 'Your user may not write this key.')));
      return 'failed';
    } finally {
      this.isWriting = false;
    }
  }
}

export function keyView(place) {
  const view = new KeyView(place);
  const {key} = view;
  view.open().catch(failure => update(view.message, problem(failure, 'Your user may not read this key.')));
  repeat(place.signal, () => view.checkCurrent());
  return [h('div.title', crumbs(key), h('a.button', {href: address('watch', {key})}, 'Watch')),
    view.message, view.outdated, h('div.columns.aside', h('div.stack', view.editor, view.value), view.list)];
}
