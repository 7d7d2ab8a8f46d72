// Helpers for all pages. Data from VMs is inserted as text, never as markup.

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

/** Shows a notification for a few seconds. */
export function notify(text, bad = false) {
  const line = h('div', {class: bad ? 'bad' : ''}, text);
  document.getElementById('messages').append(line);
  setTimeout(() => line.remove(), bad ? 15000 : 5000);
  return line;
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

/** A form's input with its title. */
export const field = (title, input, wide) => h('label', {class: wide ? 'wide' : ''}, title, input);

/** The words of an input. */
export const split = (text) => text.split(/\s+/).filter(Boolean);

/** A bar that shows how much of a total is used. */
export function gauge(title, used, total, text) {
  return h('div', {class: 'gauge'},
    h('div', {}, h('span', {}, title), h('strong', {}, text)),
    h('div', {class: used > total * 0.9 ? 'track full' : 'track', role: 'meter', 'aria-label': title, 'aria-valuetext': text,
      'aria-valuenow': Math.min(used, total), 'aria-valuemax': total},
    h('div', {style: `width: ${total > 0 ? Math.min(100, 100 * used / total) : 0}%`})));
}

/** Makes the current page load its data again. */
export const changed = () => window.dispatchEvent(new Event('vms'));

/**
 * Draws data now, after each change and at intervals, until the signal aborts it. `load` returns the data and a key;
 * it is drawn only if the key is new, so that the focus is preserved.
 */
export async function keepCurrent(load, draw, millis, gone) {
  let shown;
  let requests = 0;
  let newest = 0;
  const refresh = async () => {
    const request = ++requests;
    const [data, key] = await load();
    if (request > newest) {
      newest = request;
      if (JSON.stringify(key) !== shown) {
        shown = JSON.stringify(key);
        draw(data);
      }
    }
  };
  await refresh();
  const again = () => refresh().catch(() => {});
  window.addEventListener('vms', again, {signal: gone});
  const timer = setInterval(() => (gone.aborted ? clearInterval(timer) : again()), millis);
}

/** A link to a VM's page. Local VMs of different nodes can have the same name. */
export function vmLink(vm, all) {
  const shared = vm.id && all.some((other) => other.name === vm.name && other.node !== vm.node);
  return h('a', {href: `#/vm/${encodeURIComponent(shared ? vm.id : vm.name)}`}, vm.name);
}

/** Whether a VM is known to have no process. */
export const stopped = (vm) => ['created', 'ended', 'damaged'].includes(vm.state);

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
