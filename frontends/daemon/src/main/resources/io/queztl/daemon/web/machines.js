// The list of VMs.
import {ACTIONS} from './actions.js';
import {send} from './api.js';
import {createVm} from './create.js';
import {portLinks, stateOf} from './details.js';
import {totals} from './host.js';
import {actionButton, list, titled} from './list.js';
import {ago, button, bytes, counted, ending, fill, h, heading, keepCurrent, percent, shortImage, span, vmAddress, vmLink} from './page.js';
import {forRole, mayUse, withReserved} from './roles.js';

function remark(vm) {
  const text = vm.reason ?? (vm.pid
    ? [span(vm.uptimeSeconds), vm.health].filter(Boolean).join(', ')
    : vm.ended && `${ending(vm)}, ${ago(vm.ended)}`);
  return text ? h('small', {title: text}, text) : null;
}

const share = (used, size) => [used || '–', h('small', {}, size)];

const columns = (clustered) => [
  {title: 'Name', value: (vm) => `${vm.name} ${vm.image ?? ''}`, cell: (vm) => titled(vm.link(), shortImage(vm.image))},
  {title: 'State', value: (vm) => `${vm.state} ${vm.health ?? ''}`, cell: (vm) => [stateOf(vm), remark(vm)]},
  clustered && {title: 'Node', value: (vm) => vm.node},
  {title: 'CPU', kind: 'number', value: (vm) => vm.load?.cpuPercent ?? -1,
    cell: (vm) => vm.cpus && share(percent(vm.load?.cpuPercent), counted(vm.cpus, 'vCPU'))},
  {title: 'Host memory', kind: 'number', value: (vm) => vm.load?.residentBytes ?? -1,
    cell: (vm) => vm.memoryBytes && share(bytes(vm.load?.residentBytes), `${bytes(vm.memoryBytes)} RAM`)},
  {title: 'Ports', kind: 'lines', value: (vm) => vm.ports?.join(' '), cell: portLinks},
  {kind: 'actions', cell: (vm) => [
    vm.state === 'running' && mayUse(vm) ? h('a', {class: 'button', href: vmAddress(vm.id ?? vm.name, 'shell')}, 'Shell') : null,
    ...[ACTIONS.resume, ACTIONS.start, ACTIONS.stop].map((action) => actionButton(action, vm))]},
].filter(Boolean);

/** The page. */
export async function machines(gone) {
  const tiles = h('div', {class: 'tiles'});
  const table = list('VMs', {
    columns: columns((await send('GET', '/v1/cluster')).member),
    bulk: [ACTIONS.start, ACTIONS.stop, ACTIONS.restart, ACTIONS.forceStop, ACTIONS.remove],
    empty: [h('p', {}, 'No VMs yet.'), forRole('operator', button('Create one', createVm, 'main'))],
  });
  const mark = withReserved('vms');
  const load = async () => [await Promise.all([send('GET', '/v1/vms?all=true').then(mark), send('GET', '/v1/host'), send('GET', '/v1/load')])];
  await keepCurrent(load, ([all, host, loads]) => {
    fill(tiles, totals(host, all));
    table.show(all.map((vm) => ({...vm, link: () => vmLink(vm, all), load: vm.pid && loads[vm.id ?? vm.name]})));
  }, 3000, gone);
  return [heading('VMs', forRole('operator', button('Create VM', createVm, 'main'))), tiles, table.element];
}
