// Dialogs with forms, and their fields.
import {button, changed, h, modal, notify, resultOpener} from './page.js';
import {reword} from './wording.js';

/** An input with its title. */
export const field = (title, control, wide) => h('label', {class: wide ? 'wide' : ''}, title, control);

/** An input that a phone's keyboard does not correct. */
export const input = (name, attributes, tag = 'input') => h(tag,
  {name, autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false', ...attributes});

/** A choice of options; each is a value, or a value and its text. */
export const select = (name, options, chosen) => h('select', {name}, options.map((option) => {
  const [value, text = value] = [option].flat();
  return h('option', {value, selected: value === chosen}, text);
}));

/** A check box with its text. */
export const checkbox = (name, text, checked) => h('label', {class: 'wide choice'}, h('input', {type: 'checkbox', name, checked}), text);

/** A paragraph of explanation. */
export const hint = (text) => h('p', {class: 'wide soft'}, text);

/** The words of an input. */
export const split = (text = '') => text.split(/\s+/).filter(Boolean);

/** The lines of an input. */
export const lines = (text = '') => text.split('\n').map((line) => line.trim()).filter(Boolean);

/** The object for lines of the form NAME=value. */
export const pairs = (name, text) => Object.fromEntries(lines(text).map((line) => {
  const pair = line.match(/^([^=]+)=(.*)$/);
  if (!pair) {
    throw new Error(`invalid '${name}': write '${line}' as NAME=value.`);
  }
  return pair.slice(1);
}));

function markField(control) {
  control?.closest('details')?.setAttribute('open', '');
  control?.setAttribute('aria-invalid', 'true');
  control?.focus();
}

/**
 * Opens a dialog that stays until its action has succeeded, so that a mistake loses nothing that was typed. The action
 * receives the fields that are not empty, by name, a callback for its progress, and a `resultOpener`.
 */
export function form(title, verb, action, ...fields) {
  const status = h('p', {role: 'alert'});
  const submit = h('button', {class: 'main'}, verb);
  const leave = button('Cancel', () => dialog.close());
  const progress = (text) => { status.textContent = text ?? 'Working …'; };
  const dialog = modal(title, async (data) => {
    submit.disabled = true;
    leave.textContent = 'Close'; // the action continues
    status.className = '';
    dialog.querySelector('[aria-invalid]')?.removeAttribute('aria-invalid');
    progress();
    try {
      const values = Object.fromEntries([...data].map(([name, text]) => [name, text.trim() || undefined]));
      await action(values, progress, resultOpener(() => dialog.open));
      dialog.close();
      changed();
    } catch (error) {
      const {text, control} = reword(error.message, dialog);
      status.textContent = text;
      status.className = 'bad';
      if (dialog.open) {
        markField(control);
      } else {
        notify(`${title}: ${text}`, true);
      }
    } finally {
      submit.disabled = false;
      leave.textContent = 'Cancel';
    }
  }, ...fields, h('footer', {class: 'wide'}, status, leave, submit));
}
