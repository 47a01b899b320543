// dom.js - creates elements, and updates the page in place. The web console and the page of jobs both use it.

const $ = (selector, at = document) => at.querySelector(selector);
const children = (list) => list.flat(5).filter((c) => c !== null && c !== undefined && c !== false && c !== "");

const is_field = (e) => /^(INPUT|TEXTAREA|SELECT)$/.test(e.nodeName);
const value_name = (field) => (field.type === "checkbox" ? "checked" : "value");
const value_of = (field) => field[value_name(field)];
// A field's `given` is the newest value that the page has for it, and `initial` the one that it had before a person's input.
const is_edited = (field) => value_of(field) !== field.initial;

// A choice that has left its list stays selected, because the browser would select another one.
function set_value(field, value) {
  const is_gone = field.nodeName === "SELECT" && value !== "" && ![...field.options].some((option) => option.value === value);
  if (is_gone) field.append(el("option", { value }, `${value} (deleted)`));
  if (value_of(field) !== value) field[value_name(field)] = value;
}

// Creates an element. Texts become text nodes, so nothing that comes from a function or a user is ever read as HTML.
function el(tag, props, ...list) {
  const e = document.createElement(tag);
  for (const [name, value] of Object.entries(props ?? {})) {
    if (value === undefined || value === null || value === false) continue;
    if (name in e && name !== "list") e[name] = value;
    else e.setAttribute(name, value);
  }
  e.append(...children(list));
  if (is_field(e)) e.initial = e.given = value_of(e);
  return e;
}

const HANDLERS = ["onblur", "onchange", "onclick", "onclose", "onfocus", "oninput", "onkeydown", "onsubmit", "ontoggle"];

// Only a node of the same identity is updated to a new one. Nodes that share an identity are matched in their order.
function identity(node) {
  if (node.nodeType !== Node.ELEMENT_NODE) return node.nodeName;
  if (node.hasAttribute("data-key")) return `${node.nodeName} ${node.dataset.key}`;
  const style = /^(DIV|P)$/.test(node.nodeName) ? node.className : "";
  return JSON.stringify([node.nodeName, style, ...["id", "name", "type", "aria-label"].map((name) => node.getAttribute(name))]);
}

function update_attributes(e, fresh) {
  for (const name of new Set([...e.getAttributeNames(), ...fresh.getAttributeNames()])) {
    const value = fresh.getAttribute(name);
    if (name === "open" || value === e.getAttribute(name)) continue;
    if (value === null) e.removeAttribute(name);
    else if (name === "style") e.style.cssText = value; // the Content-Security-Policy forbids setting the attribute
    else e.setAttribute(name, value);
  }
  for (const name of HANDLERS) if (e[name] !== fresh[name]) e[name] = fresh[name];
  if (!e.busy) return;
  e.busy.disabled = fresh.disabled;
  e.disabled = true;
}

// An edited field keeps its input, and the `initial` from which the person started.
function update_field(field, fresh) {
  const value = value_of(is_edited(field) ? field : fresh);
  if (value === fresh.given) field.initial = fresh.given;
  field.given = fresh.given;
  update_attributes(field, fresh);
  fill(field, [...fresh.childNodes]);
  set_value(field, value);
}

function update(node, fresh) {
  if (node === fresh) return;
  if (node.nodeType !== Node.ELEMENT_NODE) {
    if (node.data !== fresh.data) node.data = fresh.data;
    return;
  }
  if (is_field(node)) return update_field(node, fresh);
  update_attributes(node, fresh);
  if (!node.hasAttribute("data-lazy")) fill(node, [...fresh.childNodes]);
}

// Puts the nodes into `parent` in their order, and moves only those that are out of it.
function arrange(parent, nodes) {
  let next = parent.firstChild;
  for (const node of nodes) {
    while (next?.about) next = next.nextSibling;
    if (node === next) next = next.nextSibling;
    else if (node.isConnected && parent.isConnected && parent.moveBefore) parent.moveBefore(node, next);
    else parent.insertBefore(node, next);
  }
}

// Makes the children of `parent` look like `list`. An element that stays keeps its focus, selection, scroll position, open state and
// input, and gets the new attributes and HANDLERS. Give each row of a list a `data-key`, so that it is never taken for another row.
//
// The new element is discarded if an old one stays. A handler must therefore find elements through `this` or $(), and not through a
// variable. A message with the property `about` stays for as long as that element does. An element with `data-lazy` keeps its children.
function fill(parent, ...list) {
  const wanted = children(list).map((c) => (c instanceof Node ? c : document.createTextNode(c)));
  const given = new Set(wanted);
  const old = [...parent.childNodes];
  const unused = new Map();
  for (const node of old.toReversed()) {
    if (given.has(node) || node.about) continue;
    const key = identity(node);
    if (!unused.has(key)) unused.set(key, []);
    unused.get(key).push(node);
  }
  const nodes = wanted.map((fresh) => (fresh.parentNode === parent ? fresh : (unused.get(identity(fresh))?.pop() ?? fresh)));
  const focused = document.activeElement;
  for (const node of [...unused.values()].flat()) node.remove();
  arrange(parent, nodes);
  nodes.forEach((node, i) => update(node, wanted[i]));
  for (const node of old) if (node.about && !node.about.isConnected) node.remove();
  if (focused !== document.activeElement && focused?.isConnected) focused.focus({ preventScroll: true });
}

const td = (...list) => el("td", {}, ...list);
const mono = (...list) => el("td", { className: "mono" }, ...list);
const tr = (...list) => el("tr", {}, ...list);
const keyed_tr = (key, ...list) => el("tr", { "data-key": key }, ...list);
const h2 = (...list) => el("h2", {}, ...list);
const small = (...list) => el("small", {}, ...list);
const line = (...list) => el("p", { className: "row" }, ...list);
const quiet = (...list) => el("p", { className: "empty" }, ...list);
const heading_row = (...titles) => keyed_tr("headings", titles.map((title) => el("th", {}, title)));
const rows = (id, ...list) => el("div", { className: "scroll", "data-key": id }, el("table", { id, className: "list" }, ...list));
