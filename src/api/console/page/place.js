// The state of a view. It lives in the address, so that a reload, Back and a shared link show the same. This is also
// the only way out of a view, so a view can ask before it is left.

import {fromNotation, fromText, toNotation} from './bytes.js';

/** The address of a view. The values of `parameters` are bytes, numbers, or lists of them. */
export function address(view, parameters = {}) {
  const given = Object.entries(parameters).flatMap(([key, values]) => [values].flat().map(value => [key, value]))
    .filter(([key, value]) => value || (value === '' && Array.isArray(parameters[key])));
  const query = new URLSearchParams(given.map(([key, value]) => [key, toNotation(String(value))]));
  return `#${view}${given.length ? '?' : ''}${String(query).replaceAll('%2F', '/')}`;
}

const numberNames = ['base', 'records', 'revision', 'seconds', 'since', 'until'];
const otherNames = ['deleted', 'format', 'from', 'id', 'key', 'name', 'open', 'order', 'prefix', 'run'];

/** One visit of a view. */
class Place {
  ending = new AbortController();
  /** It is aborted when the view is left. */
  signal = this.ending.signal;
  /** Returns the question to ask before the view is left, if there is one. A view may replace it. */
  question = () => '';

  constructor(hash, entry) {
    const [, view, query] = /^#?([^?]*)(.*)/.exec(hash);
    const pairs = [...new URLSearchParams(query)].map(([key, value]) => [key, fromNotation(value)]);
    const open = pairs.filter(([key]) => key === 'open').map(([, value]) => value);
    Object.assign(this, {view, entry, parameters: {...Object.fromEntries(pairs), open}});
    /** What the view has remembered beside the address. It survives a reload and Back. */
    this.kept = history.state.kept;
  }

  /** What is wrong with the parameters, if anything. */
  mistake() {
    const isKnown = name => numberNames.includes(name) || otherNames.includes(name);
    const unknown = Object.keys(this.parameters).find(name => !isKnown(name));
    if (unknown !== undefined) return `The address has the unknown parameter "${toNotation(fromText(unknown))}".`;
    const wrong = numberNames.find(name => Number.isNaN(this.number(name)));
    return wrong && `In the address, ${wrong} must be a whole number.`;
  }

  /** A parameter that is a whole number. It is 0 if it is missing, and NaN if it is anything else. */
  number(name) {
    const text = String(this.parameters[name] || '').replaceAll(',', '');
    return /^\d{0,15}$/.test(text) ? Number(text) : NaN;
  }

  /** Changes the address, without a new entry in the browser's history. */
  remember(changes, kept = this.kept) {
    Object.assign(this.parameters, changes);
    this.kept = kept;
    if (this.signal.aborted || history.state?.entry !== this.entry) return;
    history.replaceState({...history.state, kept}, '', address(this.view, this.parameters));
  }
}

let place = null;
let render = null;
let isReturning = false;
/** By the number of the history's entry. */
const scrolls = new Map();

/** A view loads in parts, so this tries again whenever the page grows, until the user moves. */
function scrollWhenLoaded(top, signal) {
  const observer = new ResizeObserver(() => {
    scrollTo(0, top);
    if (scrollY >= top - 1) observer.disconnect();
  });
  observer.observe(document.body);
  signal.addEventListener('abort', () => observer.disconnect());
  for (const type of ['wheel', 'pointerdown', 'keydown']) addEventListener(type, () => observer.disconnect(), {signal});
}

/** Asks the view's question. After a yes, it is not asked again. */
export function mayLeave() {
  if (!place?.question()) return true;
  if (!confirm(place.question())) return false;
  place.question = () => '';
  return true;
}

/** Shows the view of the address anew, unless the user wants to stay. */
export function show() {
  const entry = history.state?.entry ?? (place?.entry ?? 0) + 1;
  if (!history.state) {
    history.replaceState({entry}, '');
    scrolls.delete(entry);
  }
  if (isReturning) return void (isReturning = false);
  if (!mayLeave()) {
    // The browser has moved already.
    isReturning = entry !== place.entry;
    if (isReturning) history.go(place.entry - entry);
    return;
  }
  if (place) scrolls.set(place.entry, scrollY);
  place?.ending.abort();
  place = new Place(location.hash, entry);
  render(place);
  scrollWhenLoaded(scrolls.get(entry) ?? history.state.scroll ?? 0, place.signal);
}

/** Opens an address. That of the current view starts it again. */
export function go(hash) {
  if (location.hash === hash) show();
  else location.hash = hash;
}

/** Opens an address in place of the current one. */
export function redirect(hash) {
  history.replaceState(history.state, '', hash);
  show();
}

/** `renderView` gets each new Place, from the first call of show() on. */
export function begin(renderView) {
  render = renderView;
  history.scrollRestoration = 'manual';
  addEventListener('hashchange', show);
  addEventListener('beforeunload', event => {
    history.replaceState({...history.state, scroll: scrollY}, '');
    if (place?.question()) event.preventDefault();
  });
}
