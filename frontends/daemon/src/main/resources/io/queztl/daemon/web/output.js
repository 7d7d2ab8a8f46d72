// A VM's log, which can be filtered and saved.
import {download, follow} from './api.js';
import {input} from './form.js';
import {button, h} from './page.js';

const RETAINED_CHARACTERS = 500_000;
const DRAW_MILLIS = 200;

/** Strips escape sequences, which only a terminal can show. */
export const printable = (text) => text.replace(/\x1b\[[0-9;?]*[A-Za-z]|\r/g, '');

/** Follows the log until `gone` is aborted. */
export function output(name, path, gone) {
  const view = h('pre', {class: 'screen', tabindex: 0});
  let text = '';
  let timer = null;
  const draw = () => {
    timer = null;
    const atEnd = view.scrollHeight - view.scrollTop - view.clientHeight < 40;
    const wanted = filter.value.toLowerCase();
    const shown = printable(text).split('\n')
      .filter((line) => line.toLowerCase().includes(wanted)).join('\n');
    // Appending preserves the user's selection.
    if (shown.startsWith(view.textContent)) {
      view.append(shown.slice(view.textContent.length));
    } else {
      view.textContent = shown;
    }
    if (atEnd) {
      view.scrollTop = view.scrollHeight;
    }
  };
  const append = (piece) => {
    text = (text + piece).slice(-RETAINED_CHARACTERS);
    timer ??= setTimeout(draw, DRAW_MILLIS);
  };
  const filter = input('filter', {type: 'search', placeholder: 'Filter', 'aria-label': 'Filter lines', input: draw});
  follow(`${path}/logs?follow=true&tail=2000`, append, gone).catch((error) => gone.aborted || append(error.message));
  return h('div', {}, h('div', {class: 'bar tools'}, filter, button('Download', () => download(`${path}/logs`, `${name}.log`))), view);
}
