// Making elements. A string always becomes a text node, never markup.

const byId = id => document.getElementById(id);

/** Makes an element. Attributes come first, if there are any; children that are false are left out. */
function element(tag, ...children) {
  const made = ['svg', 'rect'].includes(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag)
                                             : document.createElement(tag);
  if (children[0]?.constructor === Object) {
    for (const [name, value] of Object.entries(children.shift())) made.setAttribute(name, value);
  }
  made.append(...children.flat(Infinity).filter(child => child !== false));
  return made;
}

/** Makes `old` look like `fresh` with few changes, so that focus, selection and scrolling stay. */
function follow(old, fresh) {
  const wanted = [...fresh.childNodes];
  while (old.childNodes.length > wanted.length) old.lastChild.remove();
  wanted.forEach((child, i) => {
    const there = old.childNodes[i];
    if (!there) {
      old.append(child);
    } else if (there.nodeName !== child.nodeName || there.attributes?.length !== child.attributes?.length) {
      there.replaceWith(child);
    } else if (child.nodeType === Node.TEXT_NODE) {
      if (there.data !== child.data) there.data = child.data;
    } else if (!there.isEqualNode(child)) {
      for (const {name, value} of child.attributes) there.setAttribute(name, value);
      follow(there, child);
    }
  });
}

const show = (id, ...children) => follow(byId(id), element('div', ...children));
const note = text => element('p', {class: 'note'}, text);
const small = (...text) => element('small', ...text);
const code = text => element('code', text);

const SIGNS = {good: '✓', warn: '▲', bad: '✕'};
const STATE_LEVELS = {up: 'good', suspect: 'warn', down: 'bad'};

/** A text with the colour and sign of its level: good, warn or bad. */
const marked = (level, text, tag = 'span') =>
  element(tag, {class: level}, element('span', {'aria-hidden': true}, `${SIGNS[level]}\u00a0`), text);

/** Stands for a part that the server has refused. */
const refusal = error => note(`Not shown: ${error.message}`);

/** A table. A column is its name, and the class of its cells behind a colon. */
function table(columns, rows) {
  const heads = columns.map(column => column.split(':'));
  return element('table', {class: columns.length > 3 ? 'many' : ''},
    element('thead', element('tr', heads.map(([name, kind = '']) => element('th', {class: kind}, name)))),
    element('tbody', rows.map(row => element('tr', heads.map(([name, kind = ''], i) =>
      element('td', {class: kind, 'data-column': name}, row[i]))))));
}

/** A small bar chart. */
function bars(values) {
  const highest = Math.max(...values) || 1;
  return element('svg', {viewBox: `0 0 ${values.length} 20`, preserveAspectRatio: 'none', 'aria-hidden': true},
    values.map((value, x) => {
      const height = Math.max(20 * value / highest, value > 0 ? 2 : 0.5);
      return element('rect', {x, y: 20 - height, width: 0.8, height});
    }));
}
