// One key: its value, its history, the difference of two revisions, and the two ways to change it.

import {fromNotation, fromText, isText, toNotation, toText} from './bytes.js';
import {deletions, oneKey, putUnlessChanged, range} from './client.js';
import {address, button, crumbs, h, note, panel, table, tag, update} from './dom.js';
import {count, hexId, size} from './format.js';
import {explain, problem} from './refresh.js';
import {differenceListing, formatsOf, valueListing} from './value.js';

const historyPage = 20;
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
  editor = h('div');
  value = h('div');
  list = h('div');

  constructor(key, signal) { Object.assign(this, {key, signal}); }

  async open() {
    const history = new History(this.key, this.signal);
    await history.begin();
    Object.assign(this, {history, shown: null, base: null, isRestoring: false, bytesMax: shownBytes});
    this.loadOlder();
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
    this.show();
  }

  show() {
    const record = this.shown ?? this.history.records.find(one => one.version);
    update(this.value, record ? this.valuePanel(record) : this.absentPanel());
    update(this.list, this.historyPanel(record));
  }

  absentPanel() {
    return panel('Value', button('Create', () => this.edit()),
      note('This key does not exist. ', this.history.isLoading && 'Searching the history for it…'));
  }

  valuePanel(record) {
    const {current, records} = this.history;
    const base = this.isRestoring ? current ?? {value: ''} : this.base;
    const {names, best} = formatsOf([record.value, base?.value ?? '']);
    const format = names.includes(this.format) ? this.format : best;
    const cut = [this.bytesMax, note(button('Show more', () => this.set({bytesMax: 4 * this.bytesMax})))];
    const fact = (title, content) => h('div', h('dt', title), h('dd', content));
    const others = records.filter(other => other.version && other !== record);
    const compare = h('select', {'aria-label': 'Compare', disabled: !others.length || this.isRestoring,
      onchange: ({target}) => this.set({base: others.find(other => String(other.revision) === target.value)})},
    h('option', {value: 'none'}, 'Compare with…'),
    others.map(other => h('option', {value: other.revision}, `With revision ${count(other.revision)}`)));
    queueMicrotask(() => {
      const select = this.value.querySelector('select');
      if (select) select.value = this.base?.revision ?? 'none';
    });
    const actions = [
      h('span.choice', names.map(name =>
        button(name, () => this.set({format: name}), {'aria-pressed': String(name === format)}))),
      compare,
      record === current ? button('Edit', () => this.edit())
        : button('Restore…', () => this.set({isRestoring: true}), {disabled: this.isRestoring})];
    return panel('Value', actions,
      h('dl.facts',
        fact('Revision', [count(record.revision), ' ',
          record === current ? tag('current', 'good') : current ? tag('older') : tag('deleted since', 'bad')]),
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
      button(`Restore revision ${count(record.revision)}`, () => this.write(record.value), {class: 'primary'}),
      button('Cancel', () => this.set({isRestoring: false})));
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
    const older = button(needsSearch ? 'Search before its creation' : 'Older', () => this.loadOlder(true));
    return panel('History', button('Reload', () => this.reload()),
      h('div', records.length > 0 && table(columns, records, '', record => ({class: record === shown && 'picked'}))),
      note(isLoading ? 'Reading the history…' : end || older));
  }

  async reload() {
    update(this.message);
    await this.open().catch(failure => update(this.message, problem(failure)));
  }

  edit() {
    if (this.editor.firstChild) return this.editor.querySelector('textarea').focus();
    // What the user edits is fixed here: a reload of the history must not hide a change from the transaction.
    let seen = this.history.current;
    const value = seen?.value ?? '';
    const isPlain = isText(value);
    const field = h('textarea', {'aria-label': 'New value', spellcheck: 'false', rows: 14});
    field.value = isPlain ? toText(value) : toNotation(value, true);
    const close = () => {
      this.editor.replaceChildren();
      this.value.querySelector('.remark > :last-child').focus();
    };
    const save = button('Save', async () => {
      const outcome = await this.write(isPlain ? fromText(field.value) : fromNotation(field.value), seen);
      if (outcome === 'written') close();
      if (outcome !== 'changed') return;
      seen = this.history.current;
      save.textContent = seen ? `Save over revision ${count(seen.revision)}` : 'Create again';
    }, {class: 'primary'});
    const hint = isPlain ? 'It is saved only if the key has not changed meanwhile.'
      : 'The value is not plain text. Write a byte as \\xNN, and a backslash as \\\\.';
    this.editor.replaceChildren(panel('Edit', '', field,
      h('div.question', h('span', hint), save, button('Cancel', close))));
    field.focus();
  }

  async write(value, seen = this.history.current) {
    // A second click would fail on the change of the first.
    if (this.isWriting) return 'failed';
    this.isWriting = true;
    update(this.message, h('p.banner.plain', 'Saving…'));
    try {
      const isWritten = await putUnlessChanged(this.key, value, seen);
      await this.reload();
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

export function keyView({key = ''}, signal) {
  const view = new KeyView(key, signal);
  view.open().catch(failure => update(view.message, problem(failure, 'Your user may not read this key.')));
  return [h('div.title', crumbs(key), h('a.button', {href: address('watch', {prefix: key})}, 'Watch')),
    view.message, h('div.columns.aside', h('div.stack', view.editor, view.value), view.list)];
}
