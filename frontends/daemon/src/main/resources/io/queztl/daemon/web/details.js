// A VM's state and definition, as cards of facts.
import {networkButtons, removeButton, storageButtons} from './devices.js';
import {connectDialog, disconnect} from './networks.js';
import {button, bytes, date, ending, h} from './page.js';
import {mayUse} from './roles.js';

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
function card(title, facts, ...buttons) {
  const known = facts.filter(([, value]) => value !== undefined && value !== null);
  return known.length || buttons.some(Boolean) ? h('section', {class: 'card'},
    h('div', {class: 'bar heading'}, h('h2', {}, title), h('span', {class: 'buttons'}, buttons)),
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
  ['Failover', vm.node && vm.spec && (vm.placement?.ha ?? 'off')],
  ['Placement', vm.scheduling],
  ['Created', date(vm.created)],
  ['Started', date(vm.started)],
  ['Ended', date(vm.ended)],
  ['Outcome', vm.outcome && ending(vm)],
  ['Exit status', vm.status],
  ['Process', vm.pid],
  ['ID', code(vm.id?.slice(0, 12))],
]);

/** The published ports, each with the text that unpublishes it. A stopped VM has only those of its definition. */
function ports(vm, links) {
  const texts = vm.ports ?? links.flatMap((link) => link.options?.forwards ?? [])
    .map((port) => `${port.host.replace(/:0$/, ':any')}->${port.guestPort}/${port.udp ? 'udp' : 'tcp'}`);
  const inGuest = (text) => text.split('->')[1];
  return portLinks({...vm, ports: texts}).map((link, i) => {
    const shared = texts.some((other, j) => j !== i && inGuest(other) === inGuest(texts[i])) && !texts[i].includes(':any');
    const key = shared ? texts[i].replace('->', ':') : inGuest(texts[i]);
    return ['Published port', [link, removeButton(vm, 'ports', key, `port ${link.textContent}`)]];
  });
}

function interfaceText({kind, name, networks, options}) {
  if (kind !== 'user') {
    return [kind, name].filter(Boolean).join(' ');
  }
  return networks?.length ? `in ${networks.map((each) => each.network).join(', ')}` : `its own network, ${options?.subnet ?? '10.0.2.0/24'}`;
}

function network(vm) {
  const links = devices(vm, 'net').map((device) => device.link);
  const userMode = links.some((link) => link.kind === 'user');
  const joined = links.flatMap((link) => link.networks ?? []).map((each) => {
    const address = vm.addresses?.get(each.network) ?? each.address;
    return ['Network', [
      h('span', {}, h('a', {href: '#/networks'}, each.network),
        address && ` at ${address}`, each.aliases?.length ? ` as ${each.aliases.join(', ')}` : null),
      mayUse(vm) ? button('Disconnect', () => disconnect(each.network, vm)) : null]];
  });
  return card('Network', [
    ...links.map((link, i) => [`Interface ${i}`,
      [h('span', {}, interfaceText(link)), removeButton(vm, 'nets', `${i}`, `interface ${i}`)]]),
    ...ports(vm, links),
    ...joined,
  ], userMode && mayUse(vm) ? button('Join a network', () => connectDialog(null, vm)) : null, ...networkButtons(vm, userMode));
}

function storageFact(vm, device) {
  const path = vm.spec.mounts?.[device.tag ?? device.serial] ?? device.tag;
  const folder = device.kind === 'share';
  const ownCopy = path && !folder && !device.readOnly && device.location.startsWith('restored/');
  const source = ownCopy ? 'its own copy of a volume' : device.volume ?? device.folder ?? device.location;
  return [path ?? (device.cdrom ? 'CD-ROM' : 'Disk'), [
    h('span', {}, device.volume ? h('a', {href: '#/volumes'}, source) : ownCopy ? source : code(source),
      (folder ? !device.writable : device.readOnly) ? h('span', {class: 'badge'}, 'read-only') : null),
    folder && vm.pid ? null : removeButton(vm, path ? 'volumes' : 'disks', path ?? (device.serial || device.location), source,
      ownCopy ? 'It becomes a volume, named after the VM and the path.' : undefined)]];
}

const storage = (vm) => card('Volumes, folders and disks', devices(vm, 'share', 'disk').map((device) => storageFact(vm, device)),
  ...storageButtons(vm));

const settings = (title, object) => card(title, Object.entries(object ?? {}).map(([name, value]) => [name, code(value)]));

/** The cards of a VM. */
export const details = (vm) => [
  general(vm), network(vm), storage(vm), settings('Environment', vm.spec?.guest.changes?.environment), settings('Labels', vm.labels),
];
