// The dialogs that add devices and ports to a VM and remove them, as `queztl update` does.
import {send, vmPath} from './api.js';
import {checkbox, field, form, hint, input, select, split} from './form.js';
import {joinable} from './networks.js';
import {button, changed, confirmed, stopped} from './page.js';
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

async function addVolume(vm) {
  const own = vm.spec.devices.map((device) => device.volume);
  const names = (await allVolumes()).filter((each) => !each.damaged && (each.disk || !vm.pid) && !own.includes(each.name))
    .map((each) => each.name);
  if (!names.length) {
    throw new Error(`There is no other ${vm.pid ? 'disk volume' : 'volume'}; create one on the page Volumes.`);
  }
  form(`Add a volume to ${vm.name}`, 'Add', mount(vm), field('Volume', select('source', [...new Set(names)])), mountFields(),
    vm.pid ? hint('The guest mounts it at once. Stop the VM to add a folder volume.') : null);
}

const addFolder = (vm) => form(`Add a folder to ${vm.name}`, 'Add', mount(vm),
  field('Folder of the node', input('source', {required: true, placeholder: '/srv/site', pattern: '/.*'})), mountFields());

const addDisk = (vm) => form(`Add a disk to ${vm.name}`, 'Add', ({disk, readOnly}) => add(vm, 'disks', disk + (readOnly ? ',ro' : '')),
  field('File of the node, NBD address or RBD image, with the options of --disk',
    input('disk', {required: true, placeholder: '/srv/disks/data.qcow2,format=qcow2'}), true),
  checkbox('readOnly', 'Read-only'));

async function addInterface(vm) {
  const names = ['user', ...(await send('GET', '/v1/networks')).filter(joinable).map((network) => network.name)];
  form(`Add an interface to ${vm.name}`, 'Add', ({net, other}) => add(vm, 'nets', other ?? net),
    field('Network', select('net', names.map((name) => [name, name === 'user' ? 'its own, in user mode' : name])), !may('admin')),
    may('admin') ? field('Or any other, as for --net', input('other', {placeholder: 'tap'})) : null);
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
 */
export function removeButton(vm, kind, key, title) {
  const verb = kind === 'ports' ? 'Unpublish' : 'Remove';
  const question = kind === 'ports' ? `Unpublish ${title} of ${vm.name}?` : `Remove ${title} from ${vm.name}? No data is deleted.`;
  return changeable(vm) ? button(verb, async () => {
    if (await confirmed(question, verb)) {
      await send('PATCH', vmPath(vm), {remove: {[kind]: [key]}});
      changed();
    }
  }) : null;
}
