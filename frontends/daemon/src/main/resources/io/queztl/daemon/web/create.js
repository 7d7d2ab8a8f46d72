// The form that creates a VM.
import {restartField} from './actions.js';
import {send, task} from './api.js';
import {field, form, input, lines, pairs, select, split} from './form.js';
import {joinable} from './networks.js';
import {h, vmAddress} from './page.js';

const area = (name, placeholder) => input(name, {rows: 2, placeholder}, 'textarea');

const nodeField = (nodes) => field('Node', h('select', {name: 'node'},
  h('option', {value: ''}, 'any, by free CPU and memory'),
  nodes.map((node) => h('option', {value: node.name, disabled: !node.reachable || node.drained}, node.name))), true);

const request = (values) => ({
  ...values,
  tty: true,
  cpus: Number(values.cpus),
  maxCpus: values.maxCpus && Number(values.maxCpus),
  // The command is a shell line, passed on as typed.
  command: values.command && (values.image ? ['/bin/sh', '-c', values.command] : [values.command]),
  ports: split(values.ports),
  nets: split(values.nets),
  volumes: lines(values.volumes),
  environment: pairs('environment', values.environment),
  labels: pairs('labels', values.labels),
});

/** Opens the form, with an image if one is given. */
export async function createVm(image) {
  const [nodes, images, networks] = await Promise.all(['nodes', 'images', 'networks'].map((kind) => send('GET', `/v1/${kind}`)));
  const create = async (values, progress) => {
    location.hash = vmAddress((await task('/v1/vms', request(values), progress)).name, 'terminal');
  };
  form('Create VM', 'Create', create,
    field('Image', input('image', {value: image, list: 'images', placeholder: 'alpine:3.20, debian; empty for the stock guest'}), true),
    h('datalist', {id: 'images'}, images.map((each) => h('option', {value: each.image}))),
    field('Name', input('name', {placeholder: 'generated'})),
    field('Command', input('command', {placeholder: "the image's default"})),
    field('CPUs', input('cpus', {type: 'number', min: 1, value: 1, required: true})),
    field('Memory', input('memory', {value: '512M', required: true})),
    field('Published ports', input('ports', {placeholder: '8080:80 2222:22'})),
    field('Network', select('nets', [['', 'its own'], ...networks.filter(joinable).map((network) => network.name)])),
    nodes.length ? nodeField(nodes) : null,
    field('Volumes and folders, one per line', area('volumes', 'data:/var/lib/data\n/home/me/site:/srv:ro')),
    field('Environment variables, one per line', area('environment', 'NAME=value')),
    h('details', {class: 'wide'}, h('summary', {}, 'More options'), h('div', {class: 'fields'},
      restartField(),
      field('User', input('user', {placeholder: "the image's default"})),
      field('Maximum CPUs while it runs', input('maxCpus', {type: 'number', min: 1})),
      field('Maximum memory while it runs', input('maxMemory')),
      field('Labels, one per line', area('labels', 'NAME=value'), true))));
}
