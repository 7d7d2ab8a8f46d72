// The list of networks, and the dialogs that connect VMs to them.
import {send} from './api.js';
import {checkbox, field, form, input, select, split} from './form.js';
import {actionButton, list, titled} from './list.js';
import {button, changed, confirmed, h, heading, keepCurrent} from './page.js';
import {forRole, may, mayUse, withReserved} from './roles.js';

const path = (name) => `/v1/networks/${encodeURIComponent(name)}`;

function usersOf({members = [], users = []}) {
  return [...new Set([...users, ...members.map((vm) => vm.names[0])])].join(', ');
}

const REMOVE = {title: 'Delete', applies: (network) => !network.bridge || may('admin'),
  obstacle: (network) => usersOf(network) && `it is in use by ${usersOf(network)}`,
  warning: 'Its subnet becomes free for other networks.', run: (network) => send('DELETE', path(network.name))};

/** Whether VMs can be connected to a network. */
export const joinable = (network) => !network.damaged && !network.bridge;

const create = () => form('Create network', 'Create',
  (values) => send('POST', '/v1/networks', {...values, internal: Boolean(values.internal)}),
  field('Name', input('name', {required: true}), true),
  field('Subnet', input('subnet', {placeholder: 'a free one, such as 10.89.0.0/24'})),
  field('Gateway', input('gateway', {placeholder: "the subnet's first address"})),
  checkbox('internal', 'Internal: its VMs reach each other, but nothing outside'));

/** Opens the dialog that connects a VM to a network; the user chooses the one that is not given. */
export async function connectDialog(network, vm) {
  const networks = network ? [network] : (await send('GET', '/v1/networks')).filter(joinable);
  const vms = vm ? [vm] : (await send('GET', '/v1/vms?all=true').then(withReserved('vms'))).filter(mayUse);
  if (!networks.length || !vms.length) {
    throw new Error(`There is no ${vms.length ? 'network' : 'VM'} yet; create one first.`);
  }
  form('Connect a VM to a network', 'Connect',
    ({network: name, ...values}) => send('POST', `${path(name)}/connect`, {...values, aliases: split(values.aliases)}),
    field('VM', select('vm', vms.map((each) => [each.id ?? each.name, each.name]))),
    field('Network', select('network', networks.map((each) => each.name))),
    field('Address', input('address', {placeholder: 'a free one'})),
    field('More host names', input('aliases', {placeholder: 'db cache'})));
}

/** Disconnects a VM from a network, if the user confirms that. */
export async function disconnect(name, vm) {
  if (await confirmed(`Disconnect ${vm.name} from ${name}?`, 'Disconnect')) {
    await send('POST', `${path(name)}/disconnect`, {vm: vm.id ?? vm.name});
    changed();
  }
}

/** The addresses that a running VM has, by the names of its networks. */
export async function addressesOf(vm) {
  const joined = (vm.pid && vm.spec?.devices || []).flatMap((device) => device.link?.networks ?? []);
  // Other VMs may have its name as an alias, but not its short id.
  const addressIn = (network) => network.members?.find((member) => member.names.includes(vm.id.slice(0, 12)))?.address
    ?? network.members?.find((member) => member.names[0] === vm.name)?.address;
  return new Map(await Promise.all(joined.map(async ({network}) => [network, await send('GET', path(network)).then(addressIn, () => null)])));
}

const traits = (network) => network.damaged
  ?? [network.internal && 'internal', network.scope, network.bridge && `bridge ${network.bridge}`].filter(Boolean).join(', ');

const COLUMNS = [
  {title: 'Name', value: (network) => network.name, cell: (network) => titled(network.name, traits(network))},
  {title: 'Subnet', value: (network) => network.subnet},
  {title: 'Gateway', value: (network) => network.gateway},
  {title: 'Running VMs', kind: 'lines', value: (network) => network.members?.flatMap((vm) => [vm.address, ...vm.names]).join(' '),
    cell: (network) => network.members?.map((vm) => h('span', {}, h('code', {}, vm.address), ` ${vm.names.join(', ')}`))},
  {title: 'Used by', kind: 'text', value: (network) => network.users?.join(', ')},
  {kind: 'actions', cell: (network) => [
    joinable(network) && may('operator') ? button('Connect a VM', () => connectDialog(network)) : null, actionButton(REMOVE, network)]},
];

/** The page. */
export async function networks(gone) {
  const table = list('networks', {columns: COLUMNS, bulk: [REMOVE], empty: 'No networks yet. The VMs in a network reach each other by name.'});
  const withMembers = (network) => send('GET', path(network.name)).catch(() => network);
  await keepCurrent(async () => [await Promise.all((await send('GET', '/v1/networks')).map(withMembers))], table.show, 5000, gone);
  return [heading('Networks', forRole('operator', button('Create network', create, 'main'))), table.element];
}
