// The page of one VM: its actions, and a tab for each view of it.
import {ACTIONS} from './actions.js';
import {follow, send, vmPath} from './api.js';
import {backupsOf} from './backups.js';
import {charts} from './chart.js';
import {details, stateOf} from './details.js';
import {actionButton} from './list.js';
import {addressesOf} from './networks.js';
import {output, printable} from './output.js';
import {ending, fill, h, keepCurrent, span, stopped, vmAddress} from './page.js';
import {mayUse, withReserved} from './roles.js';
import {snapshotList} from './snapshots.js';
import {plain} from './wording.js';

const warning = (text) => h('p', {class: 'card warning'}, plain(text));

function protection({taken, ageSeconds, nodes, problem, synchronous}) {
  const state = taken
    ? `Checkpoint: ${span(ageSeconds)} old, on ${nodes.join(' and ')}. ${synchronous ? 'A failover also keeps all that was flushed since.' : 'A failover loses later writes to local disks.'}`
    : 'No checkpoint yet: the VM cannot fail over.';
  return taken && !problem ? h('p', {}, state) : warning(problem ? `${state} Problem: ${problem}.` : state);
}

const LAST_LINES = 5;
const failed = (vm) => vm.state === 'ended' && !['powered off', 'stopped', 'killed', 'migrated', 'host shut down'].includes(ending(vm));

async function lastOutput(vm) {
  let text = '';
  await follow(`${vmPath(vm)}/logs?tail=${LAST_LINES}`, (piece) => { text = (text + piece).slice(-2000); }).catch(console.warn);
  return printable(text).trim();
}

const notices = (vm) => [
  failed(vm) ? h('div', {class: 'card warning'}, `The VM has ended: ${ending(vm)}.`, vm.lastOutput ? h('pre', {}, vm.lastOutput) : null) : null,
  vm.state === 'unknown'
    ? warning(`The node ${vm.node} does not answer. The VM may still be running there.`)
    : vm.reason && warning(vm.reason),
  vm.checkpoint && protection(vm.checkpoint),
  vm.reserved && h('p', {class: 'soft'}, `You can start, stop and pause it, but ${vm.reserved}`),
];

const summary = (vm) => [
  stateOf(vm),
  vm.uptimeSeconds === undefined ? null : h('span', {class: 'soft'}, `up ${span(vm.uptimeSeconds)}`),
  vm.node && h('a', {class: 'badge', href: '#/nodes'}, `on ${vm.node}`),
];

/**
 * Tabs with their panels. Each view has a `title` and `create(signal)`. A panel is closed when the user opens another,
 * unless its view is `lasting`.
 */
function tabs(views, opened, gone) {
  const panels = new Map();
  const place = h('div');
  let current = null;
  const buttons = Object.fromEntries(Object.entries(views).map(([id, view]) =>
    [id, h('button', {type: 'button', role: 'tab', click: () => { open(id); opened(id); }}, view.title)]));
  const close = (id) => {
    panels.get(id).closed.abort();
    panels.get(id).element.remove();
    panels.delete(id);
  };
  function open(id) {
    current = id;
    if (!panels.has(id)) {
      const panel = {element: h('div', {role: 'tabpanel', id}), closed: new AbortController()};
      panels.set(id, panel);
      place.append(panel.element);
      views[id].create(AbortSignal.any([gone, panel.closed.signal]))
        .catch((error) => warning(error.message))
        .then((content) => panel.element.append(...[content].flat()));
    }
    panels.forEach((panel, other) => {
      panel.element.hidden = other !== id;
      if (other !== id && !views[other].lasting) {
        close(other);
      }
    });
    Object.entries(buttons).forEach(([other, tab]) => { tab.ariaSelected = other === id; });
    panels.get(id).element.querySelector('.xterm textarea')?.focus({preventScroll: true});
  }
  return {
    elements: [h('div', {class: 'tabs', role: 'tablist'}, Object.values(buttons)), place],
    /** Closes all panels, and creates one anew. */
    reopen(id = current) {
      [...panels.keys()].forEach(close);
      open(id);
    },
  };
}

/** A VM of the foreground has no stored definition. */
const hasScreen = async (vm) => vm.spec?.devices?.some((device) => device.kind === 'display')
  ?? (vm.pid && send('GET', `${vmPath(vm)}/display`).catch(() => false));

/** The page; `first` names the tab that it opens with. */
export async function machine(name, first, gone) {
  let vm = await send('GET', vmPath({name}));
  const path = vmPath(vm);
  const mark = withReserved(`vms?vm=${encodeURIComponent(vm.id ?? vm.name)}`);
  [vm] = await mark([vm]);
  const title = h('h1');
  const state = h('span', {class: 'summary'});
  const actions = h('span', {class: 'buttons'});
  const notes = h('div');
  const facts = h('div', {class: 'facts'});
  const json = h('pre', {class: 'card', tabindex: 0});
  const load = h('div');
  const overview = async (signal) => {
    load.replaceChildren();
    charts('Load', `${path}/history`, signal).catch((error) => warning(error.message))
      .then((made) => signal.aborted || load.replaceChildren(made));
    return [load, facts];
  };
  // The terminal and the viewer are large, so they are loaded on demand.
  const live = (module, view) => async (signal) => {
    const create = (await import(module))[view];
    return vm.pid && !signal.aborted ? create(path, signal) : h('p', {class: 'card soft'}, 'The VM is not running. Output has what it printed.');
  };
  const views = {
    overview: {title: 'Overview', create: overview},
    ...mayUse(vm) && {
      shell: {title: 'Shell', lasting: true, create: live('./terminal.js', 'shell')},
      terminal: {title: 'Terminal', lasting: true, create: live('./terminal.js', 'vmConsole')},
    },
    ...mayUse(vm) && await hasScreen(vm) && {screen: {title: 'Screen', create: live('./screen.js', 'screen')}},
    output: {title: 'Output', create: async (signal) => output(vm.name, path, signal)},
    snapshots: {title: 'Snapshots', create: (signal) => snapshotList(vm, signal)},
    ...vm.id && {backups: {title: 'Backups', create: (signal) => backupsOf(vm, signal)}},
    json: {title: 'JSON', create: async () => json},
  };
  const panels = tabs(views, (id) => history.replaceState(null, '', vmAddress(name, id)), gone);
  let wanted = Object.hasOwn(views, first) ? first : 'overview';
  if (wanted === 'terminal' && stopped(vm)) {
    wanted = 'output';
  }
  panels.reopen(wanted);

  const draw = (now) => {
    // A migration changes the process, but the run and its terminals continue.
    const restarted = now.pid && (now.started !== vm.started || !vm.pid && vm.state !== 'migrating');
    vm = now;
    fill(title, vm.name);
    fill(state, summary(vm));
    fill(actions, Object.values(ACTIONS).map((action) => actionButton(action, vm)), [vm.name, vm.node]);
    fill(notes, notices(vm));
    fill(facts, details(vm), [vm.name, vm.pid]);
    fill(json, JSON.stringify({...vm, uptimeSeconds: undefined, reserved: undefined, addresses: undefined, lastOutput: undefined}, null, 2));
    load.hidden = !vm.pid;
    if (restarted) {
      panels.reopen();
    }
  };
  const complete = async (now) => ({...(await mark([now]))[0], addresses: await addressesOf(now),
    lastOutput: failed(now) ? now.ended === vm.ended && vm.lastOutput || await lastOutput(now) : undefined});
  const inspect = async () => [await send('GET', path).then(complete).catch((error) => {
    if (error.status !== 404) {
      throw error;
    }
    return {name: vm.name, state: 'deleted', reason: 'The VM no longer exists.'};
  })];
  await keepCurrent(inspect, draw, 3000, gone);
  return [h('div', {class: 'bar'}, title, state, actions), notes, ...panels.elements];
}
