// Helpers for all pages. Data from VMs is inserted as text, never as markup.
import {plain, sentence} from './wording.js';

/** Creates an element from attributes, event handlers, and child elements or strings. */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === 'function') {
      element.addEventListener(name, value);
    } else if (value !== undefined && value !== null && value !== false) {
      element.setAttribute(name, value === true ? '' : value);
    }
  }
  element.append(...children.flat().filter((child) => child !== null && child !== undefined));
  return element;
}

const filled = new WeakMap();

/**
 * Replaces an element's children only if they or `key` differ from last time. This preserves the focus, selected text
 * and busy buttons.
 */
export function fill(element, children, key) {
  const next = h('div', {}, children);
  const signature = next.innerHTML + JSON.stringify(key);
  if (filled.get(element) !== signature) {
    filled.set(element, signature);
    element.replaceChildren(...next.childNodes);
  }
}

/** A page's title with its controls. */
export const heading = (title, ...controls) => h('div', {class: 'bar heading'}, h('h1', {}, title), controls);

const message = (text, kind) => document.getElementById('messages').appendChild(h('div', {class: kind}, text));

function dismissible(content, kind) {
  const line = message(h('span', {}, content), kind);
  line.append(h('button', {type: 'button', class: 'quiet', 'aria-label': 'Dismiss', click: () => line.remove()}, '×'));
  return line;
}

/** Shows a notification for a few seconds. */
export function notify(text, bad = false) {
  const line = dismissible(bad ? plain(text) : text, bad ? 'bad' : '');
  setTimeout(() => line.remove(), bad ? 15000 : 5000);
}

/** Shows warnings until the user dismisses them. */
export const warn = (warnings = []) => warnings.forEach((text) => dismissible(`Warning: ${plain(text)}`, 'warning'));

/** Shows the result of a task. */
export const report = (task) => notify(sentence(task.summary));

/** Counts what the user does. */
let inputs = 0;
['keydown', 'pointerdown', 'input', 'hashchange'].forEach((type) => window.addEventListener(type, () => { inputs += 1; }, true));

/**
 * Returns what shows the result of a slow action that begins now. It opens the result's page only if the user still
 * waits for it, and otherwise offers a link: what the user is typing would go to another VM.
 *
 * @param waits by default, whether the user has done nothing since
 */
export function resultOpener(waits) {
  const before = inputs;
  return (address, task) => {
    if (waits ? waits() : inputs === before) {
      location.hash = address;
    } else if (task) {
      const line = dismissible([`${sentence(task.summary)} `, h('a', {href: address, click: () => line.remove()}, 'Open')], '');
    }
  };
}

/** Shows a notification while `work` runs, which receives a callback for its progress. */
export function withProgress(title, work) {
  const line = message(`${title} …`);
  return work((progress) => progress && fill(line, `${title}: ${progress}`)).finally(() => line.remove());
}

/** A button that is disabled while its action runs, and shows the action's error. */
export function button(text, action, kind = '') {
  return h('button', {
    type: 'button',
    class: kind,
    click: async (event) => {
      const self = event.currentTarget;
      self.disabled = true;
      try {
        await action();
      } catch (error) {
        notify(error.message, true);
      } finally {
        self.disabled = false;
      }
    },
  }, text);
}

/** Asks for confirmation before data is deleted. */
export function confirmed(question, yes) {
  return new Promise((resolve) => {
    const dialog = h('dialog', {close: () => { dialog.remove(); resolve(dialog.returnValue === 'yes'); }},
      h('form', {method: 'dialog'},
        h('p', {class: 'wide'}, question),
        h('button', {value: 'no'}, 'Cancel'),
        h('button', {value: 'yes', class: 'main'}, yes)));
    document.body.append(dialog);
    dialog.showModal();
  });
}

/** Opens a dialog with a title and a form, and returns it. */
export function modal(title, submit, ...children) {
  const form = h('form', {submit: (event) => { event.preventDefault(); submit(new FormData(form)); }},
    h('h1', {class: 'wide'}, title), ...children);
  const dialog = h('dialog', {'aria-label': title, close: () => dialog.remove()}, form);
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** A bar that shows how much of a total is used. */
export const meter = (title, used, total, text) => h('div',
  {class: used > total * 0.9 ? 'track full' : 'track', role: 'meter', 'aria-label': title, 'aria-valuetext': text,
    'aria-valuenow': Math.min(used, total), 'aria-valuemax': total},
  h('div', {style: `width: ${total > 0 ? Math.min(100, 100 * used / total) : 0}%`}));

/** A meter below its title and value. */
export const gauge = (title, used, total, text) => h('div', {class: 'gauge'},
  h('div', {}, h('span', {}, title), h('strong', {}, text)), meter(title, used, total, text));

/** Makes the current page load its data again. */
export const changed = () => window.dispatchEvent(new Event('vms'));

/**
 * Draws data now, after each change and at intervals, until the signal aborts it. `load` returns the data, and
 * perhaps a key: the data is then drawn only if the key is new, so that the focus is preserved. One load runs at a time.
 */
export async function keepCurrent(load, draw, millis, gone) {
  let shown;
  let stale = false;
  let wake = () => {};
  const refresh = async () => {
    stale = false;
    const [data, key] = await load();
    if (!gone.aborted && (key === undefined || JSON.stringify(key) !== shown)) {
      shown = JSON.stringify(key);
      draw(data);
    }
  };
  const repeat = async () => {
    while (!gone.aborted) {
      if (!stale) {
        // A hidden tab loads just often enough that the daemon does not exit for idleness.
        await new Promise((resolve) => { wake = resolve; setTimeout(resolve, document.hidden ? 60000 : millis); });
      }
      if (!gone.aborted) {
        await refresh().catch(console.warn);
      }
    }
  };
  window.addEventListener('vms', () => { stale = true; wake(); }, {signal: gone});
  await refresh();
  repeat();
}

/** The address of a VM's page, or of one of its tabs. */
export const vmAddress = (name, tab) => `#/vm/${encodeURIComponent(name)}${tab ? `/${tab}` : ''}`;

/** A link to a VM's page. Local VMs of different nodes can have the same name. */
export function vmLink(vm, all) {
  const shared = vm.id && all.some((other) => other.name === vm.name && other.node !== vm.node);
  return h('a', {href: vmAddress(shared ? vm.id : vm.name)}, vm.name);
}

/** Whether a VM is known to have no process. */
export const stopped = (vm) => ['created', 'ended', 'damaged'].includes(vm.state);

/** The outcomes of a run whose status is that of its command, or of the signal that has ended it. */
const ORDERLY = ['powered off', 'stopped'];
const ENDINGS = {0: 'powered off', 130: 'stopped', 137: 'killed', 143: 'stopped'};

/** How a VM's last run has ended, in a few words. */
export function ending({outcome, status}) {
  if (!ORDERLY.includes(outcome)) {
    return outcome ?? 'unknown';
  }
  return outcome === 'stopped' ? outcome : ENDINGS[status] ?? `failed with status ${status}`;
}

/** An image's name without the default registry. */
export const shortImage = (name) => name?.replace(/^docker\.io\/(library\/)?/, '');

/** 1 CPU, 2 CPUs. */
export const counted = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;

/** 12%. */
export const percent = (value) => (value === undefined || value === null ? '' : `${Math.round(value)}%`);

/** A time in the user's format. */
export const date = (time) => time && new Date(time).toLocaleString(undefined, {dateStyle: 'medium', timeStyle: 'medium'});

/** 12 min ago. */
export const ago = (time) => `${span(Math.max(0, Date.now() - Date.parse(time)) / 1000)} ago`;

/** 512 MiB, 1.5 GiB. */
export function bytes(n) {
  if (n === undefined || n === null) {
    return '';
  }
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let unit = 0;
  let value = n;
  while (value >= 1024 && unit < units.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${value < 10 && unit > 0 ? Math.round(value * 10) / 10 : Math.round(value)} ${units[unit]}`;
}

/** 75 s, 12 min, 3 h, 5 days. */
export function span(seconds) {
  if (seconds === undefined || seconds === null) {
    return '';
  }
  if (seconds < 100) {
    return `${Math.round(seconds)} s`;
  }
  if (seconds < 6000) {
    return `${Math.round(seconds / 60)} min`;
  }
  return seconds < 172800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86400)} days`;
}
