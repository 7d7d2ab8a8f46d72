// What can be done with a VM; `actionButton` describes the form of an action.
import {send, task, vmPath} from './api.js';
import {backUp} from './backups.js';
import {checkbox, field, form, hint, input, select} from './form.js';
import {migrateDialog} from './migration.js';
import {report, resultOpener, stopped, vmAddress, withProgress} from './page.js';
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

const HA = [['off', 'off'], ['on', 'on: start it on another node if its own is lost'], ['unfenced', 'unfenced: also with disks on NBD or NFS'], ['checkpoints', 'checkpoints: faster, but a failover loses the latest writes']];

function haField(vm, chosen) {
  const staysOn = vm.pid && chosen !== 'off';
  return [
    field('Failover', select('ha', staysOn ? HA.slice(1) : HA, chosen), true),
    staysOn ? hint('Stop the VM to switch failover off.') : null,
    vm.cannot?.failOver && hint(`It cannot fail over: ${vm.cannot.failOver}.`),
  ];
}

/** The fields for the size up to which a VM can grow while it runs. */
export const maximumFields = ({maxCpus, maxMemory} = {}) => [
  field('Maximum CPUs while it runs', input('maxCpus', {type: 'number', min: 1, value: maxCpus, placeholder: 'as at its start'})),
  field('Maximum memory while it runs', input('maxMemory', {value: maxMemory, placeholder: 'as at its start'})),
];

const mebibytes = (bytes) => (bytes ? `${bytes / 2 ** 20}M` : undefined);

/** Changes a VM. If it refuses that while it runs, and the user allows it, it is stopped for the change. */
async function change(vm, body, mayRestart, progress) {
  try {
    await send('PATCH', vmPath(vm), body);
  } catch (error) {
    if (error.status !== 409 || !error.message.includes('stop it first')) {
      throw error;
    }
    if (!mayRestart) {
      throw new Error(`${error.message.split('; ')[0]}; check 'mayRestart'.`);
    }
    progress('Stopping …');
    await task(`${vmPath(vm)}/stop`, undefined, () => {});
    await send('PATCH', vmPath(vm), body).finally(() => task(`${vmPath(vm)}/start`, undefined, progress));
  }
}

async function edit(shown) {
  const vm = await send('GET', vmPath(shown));
  const size = vm.cpus ? vm : vm.spec;
  const most = vm.spec?.maximum ?? {};
  const before = {name: vm.name, restart: vm.restart ?? 'no', ha: vm.placement?.ha ?? 'off', cpus: `${size.cpus}`,
    memory: mebibytes(size.memoryBytes), maxCpus: most.cpus ? `${most.cpus}` : undefined, maxMemory: mebibytes(most.memoryBytes)};
  const save = async ({mayRestart, ...values}, progress) => {
    // An emptied maximum is sent as 0.
    const changes = Object.fromEntries(Object.entries(values).filter(([name, value]) => value !== before[name])
      .map(([name, value = '0']) => [name, /cpus$/i.test(name) ? Number(value) : value]));
    const address = location.hash;
    await change(vm, changes, mayRestart, progress);
    if (changes.name && location.hash === address) {
      location.replace(vmAddress(changes.name));
    }
  };
  form(`Edit ${vm.name}`, 'Save', save,
    field('Name', input('name', {value: before.name, required: true})),
    restartField(before.restart),
    field('CPUs', input('cpus', {type: 'number', min: 1, value: before.cpus, required: true})),
    field('Memory', input('memory', {value: before.memory, required: true})),
    maximumFields(before),
    vm.pid ? checkbox('mayRestart', 'Restart if needed: for a new maximum, or a size beyond the present one') : null,
    vm.node ? haField(vm, before.ha) : null);
}

async function snapshot(vm) {
  form(`Snapshot of ${vm.name}`, 'Take snapshot', (values, progress) => task(`${vmPath(vm)}/snapshot`, values, progress).then(report),
    hint('A snapshot holds the memory and the disks. The VM keeps running.'),
    field('Name', input('name', {placeholder: 'generated'}), true));
}

async function fork(vm) {
  const open = resultOpener();
  const done = await slow('Forking', 'fork', {copies: 1})(vm);
  open(vmAddress(done.result.vms[0]), done);
}

async function remove(vm) {
  const address = location.hash;
  const open = resultOpener(() => location.hash === address);
  await send('DELETE', vmPath(vm));
  open('#/');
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
  remove: {title: 'Delete', applies: usable((vm) => vm.id && vm.state !== 'unknown'), run: remove,
    obstacle: (vm) => !stopped(vm) && `it is ${vm.state}; stop it first`, warning: 'A VM is deleted with its disk and its log.'},
};
