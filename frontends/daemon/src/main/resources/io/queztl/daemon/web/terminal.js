// A VM's console, and a shell beside its command, by xterm.js.
import {Terminal} from './xterm/xterm.mjs';
import {FitAddon} from './xterm/addon-fit.mjs';
import {socket} from './api.js';
import {input} from './form.js';
import {h} from './page.js';
import {plain} from './wording.js';

/** The keys that a phone's keyboard lacks. */
const KEYS = {'Esc': '\x1b', 'Tab': '\t', '^C': '\x03', '^D': '\x04', '←': '\x1b[D', '↓': '\x1b[B', '↑': '\x1b[A', '→': '\x1b[C'};

/**
 * A terminal below a form, whose button replaces the connection.
 * `address(parameters)` returns the WebSocket's path for the form's fields and the terminal's size.
 */
function terminal(address, verb, fields, gone) {
  const screen = new Terminal({fontSize: innerWidth < 600 ? 12 : 14, scrollback: 5000, theme: {background: '#101414'}});
  const fit = new FitAddon();
  screen.loadAddon(fit);
  const place = h('div');
  const status = h('span', {class: 'soft', role: 'status'});
  const bar = h('form', {class: 'bar tools', submit: (event) => { event.preventDefault(); connect(); }},
    status, fields, h('button', {}, verb));
  let wire = null;
  const write = (data) => wire?.readyState === WebSocket.OPEN && wire.send(data);
  const size = () => ({rows: screen.rows, columns: screen.cols});
  const sendSize = () => write(JSON.stringify(size()));
  const disconnect = () => wire && Object.assign(wire, {onmessage: null, onclose: null}).close();

  function connect() {
    disconnect();
    screen.reset();
    screen.focus();
    status.textContent = 'connecting';
    let error = null;
    wire = socket(address(new URLSearchParams({...Object.fromEntries(new FormData(bar)), ...size()})));
    wire.onopen = () => { status.textContent = 'connected'; sendSize(); };
    wire.onmessage = ({data}) => {
      if (typeof data === 'string') {
        error = data;
      } else {
        screen.write(new Uint8Array(data));
      }
    };
    wire.onclose = (event) => {
      status.textContent = 'not connected';
      screen.write(`\r\n\x1b[33m${plain(error || event.reason || 'not connected')}\x1b[0m\r\n`);
    };
  }

  screen.onData((text) => write(new TextEncoder().encode(text)));
  screen.onBinary((text) => write(Uint8Array.from(text, (each) => each.charCodeAt(0))));
  screen.onResize(sendSize);
  // A terminal can be measured only while it is visible.
  const observer = new ResizeObserver(() => {
    if (place.offsetWidth > 0) {
      if (!screen.element) {
        screen.open(place);
      }
      fit.fit();
      if (!wire) {
        connect();
      }
    }
  });
  observer.observe(place);
  gone.addEventListener('abort', () => { observer.disconnect(); disconnect(); screen.dispose(); });
  const key = ([title, text]) => h('button', {type: 'button', click: () => {
    screen.input(screen.modes.applicationCursorKeysMode ? text.replace('[', 'O') : text);
    screen.focus();
  }}, title);
  return h('div', {}, bar, h('div', {class: 'screen'}, place), h('div', {class: 'keys'}, Object.entries(KEYS).map(key)));
}

/** The terminal of the VM's own command. */
export const vmConsole = (path, gone) => terminal(() => `${path}/console`, 'Reconnect', [], gone);

/** A new shell in the guest, which ends with its connection. */
export const shell = (path, gone) => terminal((parameters) => `${path}/shell?${parameters}`, 'New shell', [
  input('command', {placeholder: 'Command', 'aria-label': 'Command', title: 'bash or sh by default'}),
  input('user', {placeholder: 'User', 'aria-label': 'User', title: 'root by default'}),
], gone);
