// The form that creates a VM.
import {maximumFields, restartField} from './actions.js';
import {send, task} from './api.js';
import {portsField} from './devices.js';
import {checkbox, field, form, hint, input, lines, pairs, select, split} from './form.js';
import {joinable} from './networks.js';
import {h, vmAddress} from './page.js';
import {may} from './roles.js';

const area = (name, placeholder) => input(name, {rows: 2, placeholder}, 'textarea');

const nodeField = (nodes) => field('Node', h('select', {name: 'node'},
  h('option', {value: ''}, 'any, by free CPU and memory'),
  nodes.map((node) => h('option', {value: node.name, disabled: !node.reachable || node.drained}, node.name))), true);

const request = ({source, size, ha, ...values}) => ({
  ...values,
  tty: true,
  screen: Boolean(values.screen),
  gpu: Boolean(values.gpu),
  placement: ha && {ha: 'on'},
  sshKeys: lines(values.sshKeys),
  cpus: Number(values.cpus),
  maxCpus: values.maxCpus && Number(values.maxCpus),
  // The command is a shell line, passed on as typed.
  command: values.command && (values.image ? ['/bin/sh', '-c', values.command] : [values.command]),
  ports: split(values.ports),
  nets: lines(values.nets),
  volumes: lines(values.volumes),
  environment: pairs('environment', values.environment),
  labels: pairs('labels', values.labels),
});

/** Creates an empty disk for an installer, and the VM. The disk is deleted if that fails. */
async function install(values, progress) {
  const body = request(values);
  // A new name, since the API would return an existing volume.
  const systemDisk = `${values.name ?? 'vm'}-disk-${crypto.getRandomValues(new Uint32Array(1))[0].toString(16)}`;
  await send('POST', '/v1/volumes', {name: systemDisk, disk: true, sizeBytes: values.size * 2 ** 30});
  try {
    return await task('/v1/vms', {...body, systemDisk}, progress);
  } catch (error) {
    await send('DELETE', `/v1/volumes/${encodeURIComponent(systemDisk)}`).catch(console.warn);
    throw error;
  }
}

async function create(values, progress, open) {
  const done = await (values.source === 'iso' ? install(values, progress) : task('/v1/vms', request(values), progress));
  open(vmAddress(done.result.name, values.screen ? 'screen' : 'terminal'), done);
}

const MEMORY = {image: '512M', distro: '1G', iso: '2G'};

/** Fields that only some sources have. */
const only = (sources, ...fields) => h('fieldset', {'data-sources': sources, disabled: !sources.includes('image')}, fields);

function sourceField() {
  const source = select('source', [['image', 'a container image'], ['distro', 'a distribution'], ...(may('admin') ? [['iso', 'an ISO image']] : [])]);
  source.addEventListener('change', () => {
    const {memory, screen} = source.form.elements;
    source.form.querySelectorAll('fieldset').forEach((set) => { set.disabled = !set.dataset.sources.includes(source.value); });
    memory.defaultValue = MEMORY[source.value];
    screen.defaultChecked = source.value === 'iso';
  });
  return field('Boot from', source);
}

/** Opens the form, with an image if one is given. */
export async function createVm(image) {
  const [nodes, images, networks, distros] = await Promise.all(
    ['nodes', 'images', 'networks', 'distros'].map((kind) => send('GET', `/v1/${kind}`)));
  form('Create VM', 'Create', create,
    sourceField(),
    field('Name', input('name', {placeholder: 'generated'})),
    only('image',
      field('Image', input('image', {value: image, list: 'images', placeholder: 'alpine:3.20; empty for the stock guest'})),
      h('datalist', {id: 'images'}, images.map((each) => h('option', {value: each.image}))),
      field('Command', input('command', {placeholder: "the image's default"}))),
    only('distro',
      field('Distribution', select('distro', distros.map((each) => [each.name, `${each.name}, user ${each.user}`])), true)),
    only('iso',
      field('Path of the ISO image on the node', input('cdrom', {required: true, placeholder: '/srv/iso/installer.iso'}), true),
      field('Size of the new disk in GiB', input('size', {type: 'number', min: 1, value: 20, required: true})),
      field('Firmware', select('firmware', [['ovmf', 'UEFI'], ['seabios', 'BIOS']])),
      hint('The boot menu takes its keys from the Terminal tab.')),
    field('CPUs', input('cpus', {type: 'number', min: 1, value: 1, required: true})),
    field('Memory', input('memory', {value: MEMORY.image, required: true})),
    portsField(),
    field('Network', select('nets', [['', 'its own'], ...networks.filter(joinable).map((network) => network.name)])),
    nodes.length ? nodeField(nodes) : null,
    only('image distro', may('admin')
      ? field('Volumes and folders, one per line', area('volumes', 'data:/var/lib/data\n/home/me/site:/srv:ro'))
      : field('Volumes, one per line', area('volumes', 'data:/var/lib/data'))),
    only('image', field('Environment variables, one per line', area('environment', 'NAME=value'))),
    only('distro', field('Public SSH keys, one per line', area('sshKeys', 'ssh-ed25519 …'))),
    checkbox('screen', 'Add a screen'),
    h('details', {class: 'wide'}, h('summary', {}, 'More options'), h('div', {class: 'fields'},
      restartField(),
      only('image distro',
        field('User', input('user', {placeholder: "the image's default"})),
        ...maximumFields()),
      field('Labels, one per line', area('labels', 'NAME=value'), true),
      only('image', checkbox('gpu', 'Add a simulated GPU')),
      nodes.length ? checkbox('ha', 'Fail over when its node is lost') : null)));
}
