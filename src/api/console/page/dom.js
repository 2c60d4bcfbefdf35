// Builds elements. Strings always become text nodes, so no key or value can become markup.

import {boundary, fromNotation, segments, toNotation} from './bytes.js';
import {address, go} from './place.js';

const svgTags = new Set(['svg', 'path', 'line']);
const handlers = ['onclick', 'onsubmit', 'onchange', 'onpointermove', 'onpointerleave'];
const nodesOf = children => children.flat(Infinity).filter(child => child || child === 0)
  .map(child => child instanceof Node ? child : new Text(child));

/** h('a.quiet', {href}, 'text', ...). The attributes are optional. Children that are false or null are left out. */
export function h(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = svgTags.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag)
    : document.createElement(tag);
  element.classList.add(...classes.filter(Boolean));
  const attributes = children[0]?.constructor === Object ? children.shift() : {};
  for (const [name, value] of Object.entries(attributes)) {
    if (handlers.includes(name)) element[name] = value;
    else if (value || value === 0) setAttribute(element, name, value === true ? '' : value);
  }
  for (const node of nodesOf(children)) element.append(node);
  return element;
}

function setAttribute(element, name, value) {
  // The content security policy allows styles only through the object model.
  if (name === 'style') element.style.cssText = value;
  else element.setAttribute(name, value);
}

/** Gives `parent` these children. Elements are changed in place, so that a refresh keeps focus and selection. */
export function update(parent, ...children) {
  const present = [...parent.childNodes];
  const wanted = nodesOf(children);
  wanted.forEach((node, at) => at < present.length ? change(present[at], node) : parent.append(node));
  for (const node of present.slice(wanted.length)) node.remove();
}

function change(node, model) {
  if (node.nodeName !== model.nodeName) return node.replaceWith(model);
  if (node instanceof Text) {
    if (node.data !== model.data) node.data = model.data;
    return;
  }
  for (const name of node.getAttributeNames()) if (!model.hasAttribute(name)) node.removeAttribute(name);
  for (const {name, value} of model.attributes) if (node.getAttribute(name) !== value) setAttribute(node, name, value);
  for (const name of handlers) node[name] = model[name];
  update(node, [...model.childNodes]);
}

/** Bytes as text, with the escapes marked. */
export const marked = (bytes, hasLines = false) =>
  segments(bytes, hasLines).map(part => part.isEscape ? h('span.escape', part.text) : part.text);

/** A key or a name on one line. Its direction of writing does not reach its neighbours. */
export function name(bytes, lengthMax = 300) {
  const shown = bytes.length > lengthMax ? bytes.slice(0, boundary(bytes, lengthMax)) : bytes;
  // A table may cut a long one short.
  return h('bdi.name', {dir: 'ltr', title: shown.length > 24 && toNotation(shown)},
    marked(shown.replaceAll('\\', '\\\\')), shown !== bytes && '…');
}

export const keyLink = (key, label = key) => h('a', {href: address('key', {key})}, name(label));
export const prefixLink = prefix => h('a', {href: address('keys', {prefix})}, prefix ? name(prefix) : 'all keys');
export const button = (label, onclick, attributes = {}) => h('button', {type: 'button', onclick, ...attributes}, label);
/** A button that writes. It ignores the second click of a double click, which was meant for what stood there before. */
export const writeButton = (label, onclick) =>
  button(label, event => event.detail < 2 && onclick(), {class: 'primary'});
export const note = (...text) => h('p.note', text);
export const tag = (text, tone = '') => h(`span.tag.${tone}`, text);
export const bar = (share, tone = '') =>
  h(`span.bar.${tone}`, h('span', {style: `width: ${(100 * Math.min(share || 0, 1)).toFixed(1)}%`}));

export const panel = (title, remark, ...content) =>
  h('section.panel', {'aria-label': title}, h('div.heading', h('h2', title), h('div.remark', remark)), content);

/** The path to a key or prefix. Each of its first folders is a link. */
export function crumbs(path) {
  const folders = path.split('/').slice(0, -1).slice(0, 20).map(folder => folder + '/');
  let prefix = '';
  return h('h1.crumbs', prefixLink(''), [...folders, path.slice(folders.join('').length)].map(part => {
    prefix += part;
    return prefix === path ? name(part) : h('a', {href: address('keys', {prefix})}, name(part));
  }));
}

/** `columns` is [[title, row => content, class]]. The class 'number' aligns right, and 'wide' takes the spare room. */
export function table(columns, rows, ifEmpty, attributesOf = () => ({})) {
  if (!rows.length) return note(ifEmpty);
  const cells = row => columns.map(([, content, kind = '']) => h(`td.${kind}`, [content(row)]));
  return h('div.scroll', h('table',
    h('thead', h('tr', columns.map(([title, , kind = '']) => h(`th.${kind}`, {scope: 'col'}, title)))),
    h('tbody', rows.map(row => h('tr', attributesOf(row), cells(row))))));
}

/** A form with one field for bytes. Each of `actions` is a button: {label: bytes => address}. */
export function searchForm(label, bytes, actions) {
  const field = h('input', {type: 'search', value: toNotation(bytes), placeholder: label, 'aria-label': label,
    spellcheck: 'false', autocomplete: 'off'});
  const onsubmit = event => {
    event.preventDefault();
    go(actions[event.submitter?.textContent ?? Object.keys(actions)[0]](fromNotation(field.value)));
  };
  return h('form.search', {onsubmit}, field, Object.keys(actions).map(action => h('button', action)));
}
