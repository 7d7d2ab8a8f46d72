// A table that can be filtered and sorted, and whose rows can be selected. On a phone, each row is a block.
import {input, split} from './form.js';
import {button, changed, confirmed, fill, h, notify} from './page.js';
import {may} from './roles.js';
import {plain} from './wording.js';

/** The filter and the order of each list, which outlast a visit to another page. */
const views = new Map();
const collator = new Intl.Collator(undefined, {numeric: true});
const compare = (a, b) => (typeof a === 'number' ? a - b : collator.compare(a ?? '', b ?? ''));
const NAMED_IN_QUESTION = 8;

const isAllowed = (action) => may(action.role ?? 'operator');

const applies = (action, item) => (action.applies ?? Boolean)(item);

/** Why an action skips an item, if it does. */
const obstacle = (action, item) => (applies(action, item)
  ? action.obstacle?.(item)
  : item.reserved?.replace(/\.$/, '') ?? (item.state ? `it is ${item.state}` : 'that does not apply to it'));

function namesOf(items) {
  const more = items.length - NAMED_IN_QUESTION;
  return items.slice(0, NAMED_IN_QUESTION).map((item) => item.name).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/** Applies an action to items, and says which it skips. One failure does not stop the others. */
async function apply(action, items) {
  const possible = items.filter((item) => !obstacle(action, item));
  if (possible.length && action.warning && !await confirmed(`${action.title} ${namesOf(possible)}? ${action.warning}`, action.title)) {
    return;
  }
  Map.groupBy(items.filter((item) => !possible.includes(item)), (item) => obstacle(action, item))
    .forEach((skipped, reason) => notify(`Cannot ${action.title.toLowerCase()} ${namesOf(skipped)}: ${reason}.`, true));
  await Promise.all(possible.map(async (item) => action.run(item)).map((run) => run.catch((error) => notify(error.message, true))));
  changed();
}

/**
 * The button of an action, or null if it applies to none of the items. An action has a `title` and `run(item)`, and may
 * have `applies(item)`, a `warning` that the user must confirm, and a `role` other than operator. `obstacle(item)` returns
 * what the user must change first; the button is then dimmed, and a click on it shows the reason.
 */
export function actionButton(action, ...items) {
  if (!isAllowed(action) || !items.some((item) => applies(action, item))) {
    return null;
  }
  const made = button(action.title, () => apply(action, items), action.warning ? 'bad' : '');
  if (items.every((item) => obstacle(action, item))) {
    Object.assign(made, {ariaDisabled: true, title: plain(obstacle(action, items[0]))});
  }
  return made;
}

/** A name with a line of detail below it. */
export const titled = (name, detail) => [h('strong', {}, name), detail ? h('small', {title: detail}, detail) : null];

/**
 * Creates a list; `show(items)` fills it. Each item has a `name`.
 *
 * - `columns`: each has a `title`, and `value(item)` to sort and filter by, or `cell(item)` to show, or both; `kind` is
 *   its class.
 * - `bulk`: the actions for selected rows.
 * - `empty`: what is shown if there are no items.
 */
export function list(title, {columns, bulk = [], empty}) {
  const view = views.get(title) ?? {filter: '', column: null, direction: 1};
  views.set(title, view);
  const key = (item) => item.id ?? `${item.node}/${item.name}`;
  let items = [];
  let rows = new Map();

  const filter = input('filter', {type: 'search', placeholder: 'Filter', 'aria-label': `Filter ${title}`, value: view.filter,
    input: () => { view.filter = filter.value; draw(); }});
  const count = h('span', {class: 'soft', role: 'status'});
  const buttons = h('span', {class: 'buttons'});
  const all = h('input', {type: 'checkbox', 'aria-label': 'Select all', change: () => {
    rows.forEach((row) => { row.box.checked = all.checked; });
    draw();
  }});
  const sortBy = (column) => () => {
    const first = column.kind?.includes('number') ? -1 : 1;
    view.direction = view.column === column.title ? -view.direction : first;
    view.column = column.title;
    draw();
  };
  const heads = columns.map((column) => h('th', {scope: 'col', class: column.kind},
    column.value ? h('button', {type: 'button', click: sortBy(column)}, column.title) : column.title));
  const selector = (tag, box) => (bulk.some(isAllowed) ? h(tag, {class: 'select'}, box) : null);
  const body = h('tbody');
  const content = h('div', {},
    h('div', {class: 'bar tools'}, filter, count, buttons),
    h('table', {'aria-label': title}, h('thead', {}, h('tr', {}, selector('th', all), heads)), body));
  const none = h('div', {class: 'empty'}, empty);
  const element = h('div', {class: 'card list'}, content);

  function matches(item) {
    const labels = Object.entries(item.labels ?? {}).map((label) => label.join('='));
    const texts = columns.map((column) => column.value?.(item)).filter((value) => typeof value === 'string');
    const text = [...texts, ...labels].join(' ').toLowerCase();
    return split(view.filter.toLowerCase()).every((word) => text.includes(word));
  }

  function newRow(item) {
    const box = h('input', {type: 'checkbox', 'aria-label': `Select ${item.name}`, change: draw});
    const cells = columns.map((column, i) => h('td', {class: i ? column.kind : 'name', 'data-title': i ? column.title : null}));
    return {box, cells, element: h('tr', {}, selector('td', box), cells)};
  }

  /** Rows are reused, which preserves the focus. A row that the filter hides is no longer selected. */
  function drawRows(shown) {
    const before = rows;
    rows = new Map(shown.map((item) => [key(item), before.get(key(item)) ?? newRow(item)]));
    before.forEach((row, id) => rows.has(id) || row.element.remove());
    shown.forEach((item, position) => {
      const row = rows.get(key(item));
      columns.forEach((column, i) => fill(row.cells[i], (column.cell ?? column.value)(item)));
      if (body.children[position] !== row.element) {
        body.insertBefore(row.element, body.children[position] ?? null);
      }
    });
  }

  function draw() {
    const shown = items.filter(matches);
    const order = columns.find((column) => column.title === view.column);
    if (order) {
      shown.sort((a, b) => view.direction * compare(order.value(a), order.value(b)));
    }
    const direction = view.direction > 0 ? 'ascending' : 'descending';
    heads.forEach((head, i) => { head.ariaSort = columns[i] === order ? direction : null; });
    drawRows(shown);
    const selected = shown.filter((item) => rows.get(key(item)).box.checked);
    all.checked = selected.length > 0 && selected.length === shown.length;
    all.indeterminate = selected.length > 0 && !all.checked;
    fill(count, selected.length ? `${selected.length} selected` : `${shown.length} of ${items.length}`);
    fill(buttons, bulk.map((action) => actionButton(action, ...selected)), selected.map((item) => [key(item), bulk.map((action) => obstacle(action, item))]));
    const current = items.length ? content : none;
    if (element.firstChild !== current) {
      element.replaceChildren(current);
    }
  }

  return {
    element,
    show(newItems) { items = newItems; draw(); },
    clearFilter() { view.filter = filter.value = ''; },
  };
}
