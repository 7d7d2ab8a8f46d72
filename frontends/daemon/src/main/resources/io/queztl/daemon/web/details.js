// A VM's state and definition, as cards of facts.
import {connectDialog, disconnect} from './networks.js';
import {button, bytes, date, h} from './page.js';

/** The VM's state with its colour. */
export const stateOf = (vm) => h('span', {class: `state ${vm.state} ${vm.pid && vm.health || ''}`}, vm.state);

/** The published ports; those of TCP are links. */
export const portLinks = (vm) => (vm.ports ?? []).map((port) => {
  const host = port.split('->')[0].replace(/^(0\.0\.0\.0|\[::\]):/, `${location.hostname}:`);
  const text = port.replace(/^127\.0\.0\.1:|\/tcp$/g, '').replace('->', ' → ');
  return vm.pid && port.endsWith('/tcp')
    ? h('a', {href: `http://${host}/`, target: '_blank', rel: 'noreferrer', title: port}, text)
    : h('span', {title: port}, text);
});

/** A card of terms and values. Facts without a value are left out, and so is an empty card. */
function card(title, facts, action) {
  const known = facts.filter(([, value]) => value !== undefined && value !== null);
  return known.length || action ? h('section', {class: 'card'},
    h('div', {class: 'bar heading'}, h('h2', {}, title), action),
    h('dl', {}, known.flatMap(([term, value]) => [h('dt', {}, term), h('dd', {}, value)]))) : null;
}

const code = (text) => text && h('code', {}, text);
const upTo = (now, most, format) => now && format(now) + (most > now ? `, up to ${format(most)}` : '');
const devices = (vm, ...kinds) => (vm.spec?.devices ?? []).filter((device) => kinds.includes(device.kind));

const general = (vm) => card('General', [
  ['Image', vm.image],
  ['Command', code(vm.command)],
  ['CPUs', upTo(vm.cpus ?? vm.spec?.cpus, vm.spec?.maximum?.cpus, String)],
  ['Memory', upTo(vm.memoryBytes ?? vm.spec?.memoryBytes, vm.spec?.maximum?.memoryBytes, bytes)],
  ['Accelerator', vm.accelerator && h('span', {title: vm.acceleratorReason}, vm.accelerator)],
  ['GPU', devices(vm, 'gpu')[0]?.backend],
  ['Nodes', vm.spec?.nodes?.transport && `${vm.spec.nodes.count}, by ${vm.spec.nodes.transport}`],
  ['Health', vm.health],
  ['Restart policy', vm.restart],
  ['Placement', vm.scheduling],
  ['Created', date(vm.created)],
  ['Started', date(vm.started)],
  ['Ended', date(vm.ended)],
  ['Outcome', vm.outcome],
  ['Exit status', vm.status],
  ['Process', vm.pid],
  ['ID', code(vm.id?.slice(0, 12))],
]);

function network(vm) {
  const links = devices(vm, 'net').map((device) => device.link);
  const joined = links.flatMap((link) => link.networks ?? []).map((each) => ['Network', [
    h('span', {}, h('a', {href: '#/networks'}, each.network),
      each.address && ` at ${each.address}`, each.aliases?.length ? ` as ${each.aliases.join(', ')}` : null),
    button('Disconnect', () => disconnect(each.network, vm))]]);
  return card('Network', [
    ...links.map((link) => ['Interface', link.kind === 'user' ? 'user mode' : link.kind]),
    ...portLinks(vm).map((link) => ['Published port', link]),
    ...joined,
  ], links.some((link) => link.kind === 'user') ? button('Join a network', () => connectDialog(null, vm)) : null);
}

const storage = (vm) => card('Volumes, folders and disks', devices(vm, 'share', 'disk').map((device) => [
  vm.spec.mounts?.[device.tag ?? device.serial] ?? device.tag ?? (device.cdrom ? 'CD-ROM' : 'Disk'),
  [device.volume ? h('a', {href: '#/volumes'}, device.volume) : code(device.folder ?? device.location),
    (device.kind === 'share' ? !device.writable : device.readOnly) ? h('span', {class: 'badge'}, 'read-only') : null],
]));

const settings = (title, object) => card(title, Object.entries(object ?? {}).map(([name, value]) => [name, code(value)]));

/** The cards of a VM. */
export const details = (vm) => [
  general(vm), network(vm), storage(vm), settings('Environment', vm.spec?.guest.changes?.environment), settings('Labels', vm.labels),
];
