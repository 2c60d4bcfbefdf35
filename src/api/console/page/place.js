// The state of a view. It lives in the address, so that a reload, Back and a shared link show the same. This is also
// the only way out of a view, so a view can ask before it is left.

import {fromNotation, toNotation} from './bytes.js';

/** The address of a view. The values of `parameters` are bytes, numbers, or lists of them. */
export function address(view, parameters = {}) {
  const given = Object.entries(parameters).flatMap(([key, values]) => [values].flat().map(value => [key, value]))
    .filter(([key, value]) => value || (value === '' && Array.isArray(parameters[key])));
  const query = new URLSearchParams(given.map(([key, value]) => [key, toNotation(String(value))]));
  return `#${view}${given.length ? '?' : ''}${String(query).replaceAll('%2F', '/')}`;
}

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
  }

  /** A parameter that is a whole number. It is 0 if it is missing, and NaN if it is anything else. */
  number(name) {
    const text = String(this.parameters[name] ?? '');
    return /^\d{0,15}$/.test(text) ? Number(text) : NaN;
  }

  /** Changes the address, without a new entry in the browser's history. */
  remember(changes) {
    Object.assign(this.parameters, changes);
    const hash = address(this.view, this.parameters);
    const isShown = !this.signal.aborted && history.state?.entry === this.entry;
    if (isShown && hash !== location.hash) history.replaceState(history.state, '', hash);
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

/** Shows the view of the address anew, unless the user wants to stay. */
export function show() {
  const entry = history.state?.entry ?? (place?.entry ?? 0) + 1;
  if (!history.state) {
    history.replaceState({entry}, '');
    scrolls.delete(entry);
  }
  if (isReturning) return void (isReturning = false);
  if (place?.question() && !confirm(place.question())) {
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
