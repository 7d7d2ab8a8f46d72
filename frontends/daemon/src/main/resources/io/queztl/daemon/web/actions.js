// What can be done with a VM; `actionButton` describes the form of an action.
import {send, task, vmPath} from './api.js';
import {backUp} from './backups.js';
import {field, form, hint, input, select} from './form.js';
import {migrateDialog} from './migration.js';
import {notify, stopped, vmAddress, withProgress} from './page.js';
import {mayUse} from './roles.js';

const running = (vm) => vm.pid;
const persistentAndRunning = (vm) => vm.id && vm.pid;
const settled = (vm) => vm.id && (vm.pid || stopped(vm));
const usable = (condition) => (vm) => mayUse(vm) && condition(vm);
const post = (what) => (vm) => send('POST', `${vmPath(vm)}/${what}`);
const slow = (doing, what, body) => (vm) =>
  withProgress(`${doing} ${vm.name}`, (progress) => task(`${vmPath(vm)}/${what}`, body, progress));

/** The field for a restart policy. */
export const restartField = (chosen = 'no') => field('Restart policy',
  select('restart', [...new Set(['no', 'on-failure', 'always', 'unless-stopped', chosen])], chosen));

const HA = [['off', 'off'], ['on', 'on: start it on another node if its own is lost'], ['unfenced', 'unfenced: also with disks on NBD or NFS']];

function haField(vm, chosen) {
  const staysOn = vm.pid && chosen !== 'off';
  return [
    field('Failover', select('ha', staysOn ? HA.slice(1) : HA, chosen), true),
    staysOn ? hint('Stop the VM to switch failover off.') : null,
    vm.cannot?.failOver && hint(`It cannot fail over: ${vm.cannot.failOver}.`),
  ];
}

async function edit(shown) {
  const vm = await send('GET', vmPath(shown));
  const size = vm.cpus ? vm : vm.spec;
  const before = {name: vm.name, restart: vm.restart ?? 'no', ha: vm.placement?.ha ?? 'off',
    cpus: `${size.cpus}`, memory: `${size.memoryBytes / 2 ** 20}M`};
  const save = async (values) => {
    const changes = Object.fromEntries(Object.entries(values).filter(([name, value]) => value !== before[name]));
    await send('PATCH', vmPath(vm), {...changes, cpus: changes.cpus && Number(changes.cpus)});
    if (changes.name) {
      location.replace(vmAddress(changes.name));
    }
  };
  form(`Edit ${vm.name}`, 'Save', save,
    field('Name', input('name', {value: before.name, required: true})),
    restartField(before.restart),
    field('CPUs', input('cpus', {type: 'number', min: 1, value: before.cpus, required: true})),
    field('Memory', input('memory', {value: before.memory, required: true})),
    vm.pid ? hint('A running VM can grow only to the maximum that it was created with. Stop it to choose any size.') : null,
    vm.node ? haField(vm, before.ha) : null);
}

async function snapshot(vm) {
  form(`Snapshot of ${vm.name}`, 'Take snapshot', async (values, progress) => {
    const made = await task(`${vmPath(vm)}/snapshot`, values, progress);
    notify(`Created snapshot ${made.name}; the VM was paused for ${Math.round(made.stoodMicros / 1000)} ms.`);
  }, hint('A snapshot holds the memory and the disks. The VM keeps running.'),
  field('Name', input('name', {placeholder: 'generated'}), true));
}

async function fork(vm) {
  location.hash = vmAddress((await slow('Forking', 'fork', {copies: 1})(vm)).vms[0]);
}

async function remove(vm) {
  await send('DELETE', vmPath(vm));
  location.hash = '#/';
}

/** The actions, in the order of their buttons. */
export const ACTIONS = {
  start: {title: 'Start', applies: (vm) => vm.id && stopped(vm), run: slow('Starting', 'start')},
  stop: {title: 'Stop', applies: persistentAndRunning, run: slow('Stopping', 'stop')},
  restart: {title: 'Restart', applies: persistentAndRunning, run: slow('Restarting', 'restart')},
  pause: {title: 'Pause', applies: (vm) => vm.state === 'running', run: post('pause')},
  resume: {title: 'Resume', applies: (vm) => vm.state === 'paused', run: post('resume')},
  snapshot: {title: 'Snapshot', applies: usable(running), run: snapshot},
  fork: {title: 'Fork', applies: usable(running), run: fork},
  backUp: {title: 'Back up', role: 'admin', applies: settled, run: backUp},
  migrate: {title: 'Migrate', applies: usable((vm) => vm.node && settled(vm) && !(vm.pid && vm.spec?.nodes?.transport)), run: migrateDialog},
  edit: {title: 'Edit', applies: usable((vm) => settled(vm) && vm.state !== 'damaged'), run: edit},
  forceStop: {title: 'Force stop', applies: (vm) => vm.pid || vm.state === 'starting', run: slow('Stopping', 'stop?timeout=0'),
    warning: 'Data that a guest has not yet written to its disk is lost.'},
  remove: {title: 'Delete', applies: usable(stopped), run: remove, warning: 'A VM is deleted with its disk and its log.'},
};
