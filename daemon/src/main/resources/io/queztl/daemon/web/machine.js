// One VM: its terminal, screen, output and actions.
import {Terminal} from './xterm/xterm.mjs';
import {FitAddon} from './xterm/addon-fit.mjs';
import {send, follow, socket, task} from './api.js';
import {button, bytes, h, notify, span, stopped, confirmed} from './page.js';
import {chart} from './chart.js';
import {migrateDialog} from './migration.js';

const EVERY = 2000;

function terminal(path, gone) {
  const place = h('div', {class: 'screen'});
  const screen = new Terminal({fontSize: 14, scrollback: 5000, theme: {background: '#101414'}});
  const fit = new FitAddon();
  screen.loadAddon(fit);
  const wire = socket(`${path}/console`);
  const size = () => {
    fit.fit();
    if (wire.readyState === WebSocket.OPEN) {
      wire.send(JSON.stringify({rows: screen.rows, columns: screen.cols}));
    }
  };
  wire.onopen = size;
  wire.onmessage = (event) => screen.write(new Uint8Array(event.data));
  wire.onclose = (event) => screen.write(`\r\n\x1b[2m${event.reason || 'not connected'}\x1b[0m\r\n`);
  const write = (data) => wire.readyState === WebSocket.OPEN && wire.send(data);
  screen.onData((text) => write(new TextEncoder().encode(text)));
  screen.onBinary((text) => write(Uint8Array.from(text, (each) => each.charCodeAt(0))));
  new ResizeObserver(size).observe(place);
  gone.addEventListener('abort', () => { wire.close(); screen.dispose(); });
  requestAnimationFrame(() => { screen.open(place); size(); });
  return place;
}

function output(path, gone) {
  const text = h('pre', {tabindex: 0});
  follow(`${path}/logs?follow=true&tail=2000`, (piece) => {
    const end = text.scrollHeight - text.scrollTop - text.clientHeight < 40;
    // Strip escape sequences, which only a terminal can show.
    text.append(piece.replace(/\x1b\[[0-9;?]*[A-Za-z]|\r/g, ''));
    if (end) {
      text.scrollTop = text.scrollHeight;
    }
  }, gone).catch((error) => error.name === 'AbortError' || text.append(error.message));
  return text;
}

/** The buttons that apply to the VM's state. */
function actions(vm, path, refresh) {
  const run = (what) => async () => {
    await task(`${path}/${what}`, undefined, () => {});
    await refresh();
  };
  const plain = (what) => async () => {
    await send('POST', `${path}/${what}`);
    await refresh();
  };
  const migrate = vm.id && vm.node && button('Migrate', () => migrateDialog(vm));
  if (!vm.pid && !stopped(vm)) {
    return [];
  }
  if (!vm.pid) {
    return [
      button('Start', run('start'), 'main'),
      migrate,
      button('Delete', async () => {
        if (await confirmed(`Delete ${vm.name} with its disk?`, 'Delete')) {
          await send('DELETE', path);
          location.hash = '#/';
        }
      }, 'bad'),
    ].filter(Boolean);
  }
  return [
    vm.id && button('Stop', run('stop')),
    vm.id && button('Restart', run('restart')),
    vm.state === 'paused' ? button('Resume', plain('resume'), 'main') : button('Pause', plain('pause')),
    button('Snapshot', async () => {
      const made = await task(`${path}/snapshot`, {}, () => {});
      notify(`Created snapshot ${made.name}; the VM was paused for ${Math.round(made.stoodMicros / 1000)} ms.`);
    }),
    button('Fork', async () => {
      const made = await task(`${path}/fork`, {copies: 1}, () => {});
      location.hash = `#/vm/${encodeURIComponent(made.vms[0])}`;
    }),
    migrate,
  ].filter(Boolean);
}

function protection({taken, ageSeconds, nodes, problem}) {
  const state = taken
    ? `Checkpoint: ${span(ageSeconds)} old, on ${nodes.join(' and ')}. A failover loses later writes to local disks.`
    : 'No checkpoint yet: the VM cannot fail over.';
  return problem ? `${state} Problem: ${problem}.` : state;
}

/** The page; it opens with the tab `first` if the VM has that. */
export async function machine(name, gone, first = 'Terminal') {
  const path = `/v1/vms/${encodeURIComponent(name)}`;
  let vm = await send('GET', path);
  const state = h('span');
  const ports = h('span');
  const unknown = h('p', {class: 'card warning'});
  const checkpoint = h('p');
  const bar = h('div', {class: 'bar'});
  const cpu = chart('CPU');
  const memory = chart('Host memory');
  const charts = h('div', {class: 'charts'}, cpu.element, memory.element);
  const facts = h('pre', {tabindex: 0});
  const panel = h('div', {class: 'card', role: 'tabpanel'});
  let shown = new AbortController();
  const views = {
    Terminal: (signal) => terminal(path, signal),
    Output: (signal) => output(path, signal),
    Details: () => facts,
  };
  const tab = (title) => h('button', {type: 'button', role: 'tab', click: () => open(title)}, title);
  const tabs = h('div', {class: 'tabs', role: 'tablist'}, Object.keys(views).map(tab));
  const openRunning = async () => {
    if (!views.Screen && vm.pid && await send('GET', `${path}/display`).catch(() => null)) {
      const {screen} = await import('./screen.js');
      views.Screen = (signal) => screen(path, signal);
      tabs.firstChild.after(tab('Screen'));
    }
    if (!gone.aborted) {
      open(views[first] ? first : 'Terminal');
    }
  };
  const open = (title) => {
    shown.abort();
    shown = new AbortController();
    panel.replaceChildren(views[title](shown.signal));
    for (const each of tabs.children) {
      each.setAttribute('aria-selected', each.textContent === title);
    }
  };
  const draw = () => {
    state.className = `state ${vm.state}`;
    state.textContent = vm.pid ? `${vm.state} for ${span(vm.uptimeSeconds)}` : vm.state;
    charts.hidden = !vm.pid;
    unknown.hidden = vm.state !== 'unknown';
    unknown.textContent = `The node ${vm.node} does not answer. The VM may still be running there.`;
    checkpoint.hidden = !vm.checkpoint;
    checkpoint.className = vm.checkpoint?.taken && !vm.checkpoint.problem ? '' : 'card warning';
    checkpoint.textContent = vm.checkpoint ? protection(vm.checkpoint) : '';
    facts.textContent = JSON.stringify(vm, null, 2);
    ports.replaceChildren(...(vm.ports ?? []).flatMap((port) => {
      const [host] = port.split('->');
      const here = host.replace(/^(0\.0\.0\.0|\[::\]):/, `${location.hostname}:`);
      return port.endsWith('/tcp') ? [h('a', {href: `http://${here}/`, target: '_blank', rel: 'noreferrer'}, port), ' '] : [`${port} `];
    }));
    const key = `${vm.state} ${vm.pid} ${vm.node}`;
    if (bar.dataset.key !== key) {
      bar.dataset.key = key;
      bar.replaceChildren(h('h1', {}, vm.name), ports, state,
        vm.node ? h('a', {class: 'badge', href: '#/nodes'}, `on ${vm.node}`) : '', ...actions(vm, path, refresh));
    }
  };
  const refresh = async () => {
    const before = vm;
    vm = await send('GET', path);
    draw();
    // A migration changes the process, but the run and its terminal continue.
    if (vm.pid && (vm.started !== before.started || !before.pid && before.state !== 'migrating')) {
      await openRunning();
    }
  };
  let last = null;
  const measure = async () => {
    if (!vm.pid) {
      return;
    }
    const now = {pid: vm.pid, ...await send('GET', `${path}/usage`), time: performance.now()};
    if (last?.pid === now.pid && now.cpuSeconds >= last.cpuSeconds) {
      const load = (now.cpuSeconds - last.cpuSeconds) / ((now.time - last.time) / 1000);
      cpu.add(load, `${Math.round(load * 100)} %`);
    }
    memory.add(now.residentBytes, bytes(now.residentBytes));
    last = now;
  };
  const quietly = (work) => () => work().catch(() => {});
  const timers = [setInterval(quietly(measure), EVERY), setInterval(quietly(refresh), 2 * EVERY)];
  window.addEventListener('vms', quietly(refresh), {signal: gone});
  gone.addEventListener('abort', () => { timers.forEach(clearInterval); shown.abort(); });
  draw();
  if (vm.state === 'unknown' || stopped(vm)) {
    open(vm.state === 'unknown' ? 'Details' : 'Output');
  } else {
    await openRunning();
  }
  quietly(measure)();
  return [bar, unknown, checkpoint, charts, tabs, panel];
}
