// The dialogs that add devices and ports to a VM and remove them, as `queztl update` does.
import {send, vmPath} from './api.js';
import {checkbox, field, form, hint, input, select, split} from './form.js';
import {joinable} from './networks.js';
import {button, changed, confirmed, h, stopped} from './page.js';
import {may, mayUse} from './roles.js';
import {allVolumes} from './volumes.js';

const add = (vm, kind, ...texts) => send('PATCH', vmPath(vm), {add: {[kind]: texts}});

/** Whether the devices of a VM can be changed now, and by this token. */
export const changeable = (vm) => mayUse(vm) && vm.spec && !vm.placement?.group && !vm.cannot?.changeDevices && (vm.pid || stopped(vm));

/** The field for ports. Only an admin chooses those of the host. */
export const portsField = (attributes, wide) => field(may('admin') ? 'Published ports' : 'Ports to publish on free ports of the host',
  input('ports', {placeholder: may('admin') ? '8080:80 2222:22' : '80 53/udp', ...attributes}), wide);

const publish = (vm) => form(`Publish ports of ${vm.name}`, 'Publish', ({ports}) => add(vm, 'ports', ...split(ports)),
  portsField({required: true}, true));

const mountFields = () => [
  field('Path in the guest', input('path', {required: true, placeholder: '/data', pattern: '/.*'})),
  checkbox('readOnly', 'Read-only'),
];
const mount = (vm) => ({source, path, readOnly}) => add(vm, 'volumes', `${source}:${path}${readOnly ? ':ro' : ''}`);

/** The running VM that writes a disk volume, and so keeps all others from it. */
async function writerOf(volume) {
  const users = await Promise.all((volume.disk && volume.users || []).map((name) => send('GET', vmPath({name})).catch(() => null)));
  return users.find((user) => user?.pid && user.spec?.devices.some((device) => device.volume === volume.name && !device.readOnly))?.name;
}

async function addVolume(vm) {
  const own = vm.spec.devices.map((device) => device.volume);
  const others = (await allVolumes('users=true')).filter((each) => each.users && !each.damaged && (each.disk || !vm.pid) && !own.includes(each.name));
  if (!others.length) {
    throw new Error(`There is no other ${vm.pid ? 'disk volume' : 'volume'}; create one on the page Volumes.`);
  }
  const options = await Promise.all(others.map(async (volume) => {
    const writer = await writerOf(volume);
    return h('option', {value: volume.name, disabled: Boolean(writer && vm.pid)}, writer ? `${volume.name} (in use by ${writer})` : volume.name);
  }));
  form(`Add a volume to ${vm.name}`, 'Add', mount(vm), field('Volume', h('select', {name: 'source', required: true}, options)), mountFields(),
    vm.pid ? hint('The guest mounts it at once. Stop the VM to add a folder volume.') : null);
}

const addFolder = (vm) => form(`Add a folder to ${vm.name}`, 'Add', mount(vm),
  field('Folder of the node', input('source', {required: true, placeholder: '/srv/site', pattern: '/.*'})), mountFields());

const addDisk = (vm) => form(`Add a disk to ${vm.name}`, 'Add', ({disk, readOnly}) => add(vm, 'disks', disk + (readOnly ? ',ro' : '')),
  field('Disk: a file of the node, an NBD address or an RBD image',
    input('disk', {required: true, placeholder: '/srv/disks/data.qcow2,format=qcow2'}), true),
  checkbox('readOnly', 'Read-only'));

async function addInterface(vm) {
  const names = ['user', ...(await send('GET', '/v1/networks')).filter(joinable).map((network) => network.name)];
  form(`Add an interface to ${vm.name}`, 'Add', ({net, other}) => add(vm, 'nets', other ?? net),
    field('Network', select('net', names.map((name) => [name, name === 'user' ? 'its own, in user mode' : name])), !may('admin')),
    may('admin') ? field('Or another kind of interface', input('other', {placeholder: 'tap'})) : null);
}

/** The buttons that add to a VM's network. */
export const networkButtons = (vm, userMode) => (changeable(vm) ? [
  userMode ? button('Publish ports', () => publish(vm)) : null,
  button('Add interface', () => addInterface(vm)),
] : []);

/** The buttons that add to a VM's storage. */
export const storageButtons = (vm) => (changeable(vm) ? [
  button('Add volume', () => addVolume(vm)),
  may('admin') && !vm.pid ? button('Add folder', () => addFolder(vm)) : null,
  may('admin') ? button('Add disk', () => addDisk(vm)) : null,
] : []);

/**
 * The button that removes a device or a port, or null.
 *
 * @param kind `disks`, `volumes`, `nets` or `ports`
 * @param key as for `--remove-disk` and the like
 * @param title names it in the question
 * @param effect what becomes of its data
 */
export function removeButton(vm, kind, key, title, effect = 'No data is deleted.') {
  const verb = kind === 'ports' ? 'Unpublish' : 'Remove';
  const question = kind === 'ports' ? `Unpublish ${title} of ${vm.name}?` : `Remove ${title} from ${vm.name}? ${effect}`;
  return changeable(vm) ? button(verb, async () => {
    if (await confirmed(question, verb)) {
      await send('PATCH', vmPath(vm), {remove: {[kind]: [key]}});
      changed();
    }
  }) : null;
}
