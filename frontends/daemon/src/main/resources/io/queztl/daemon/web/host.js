// The host: its totals, the load of all VMs, and the disk space that Queztl uses.
import {send} from './api.js';
import {charts} from './chart.js';
import {list, titled} from './list.js';
import {bytes, counted, fill, h, heading, keepCurrent, meter, percent} from './page.js';

const tile = (title, value, detail, used, total) => h('div', {class: 'card tile'},
  h('span', {class: 'soft'}, title), h('strong', {}, value), h('small', {}, detail),
  total === undefined ? null : meter(title, used, total, `${value} ${detail}`));

const spaceTile = (title, free, total) => tile(title, `${bytes(free)} free`, `of ${bytes(total)}`, total - free, total);

/** The tiles with the totals of the VMs and of the host. */
export function totals(host, vms) {
  const running = vms.filter((vm) => vm.pid);
  const sum = (member) => running.reduce((total, vm) => total + (vm[member] ?? 0), 0);
  return [
    tile('Running VMs', `${running.length} of ${vms.length}`, `${counted(sum('cpus'), 'vCPU')}, ${bytes(sum('memoryBytes'))}`),
    tile('Host CPU', percent(host.busyPercent) || '–', `of ${counted(host.cpus, 'CPU')}`, host.busyPercent ?? 0, 100),
    spaceTile('Host memory', host.freeMemoryBytes, host.memoryBytes),
    spaceTile('Host disk', host.freeDiskBytes, host.diskBytes),
  ];
}

/** Measured once a visit, since it reads every folder. */
function space() {
  const size = (title, member) => ({title, kind: 'number', value: (kind) => kind[member], cell: (kind) => bytes(kind[member])});
  const table = list('disk space', {empty: 'Nothing is stored yet.', columns: [
    {title: 'Kind', value: (kind) => kind.name, cell: (kind) => titled(kind.name, kind.description)},
    {title: 'Items', kind: 'number', value: (kind) => kind.count},
    size('Size', 'bytes'),
    size('Reclaimable', 'reclaimableBytes'),
  ]});
  const waiting = h('p', {class: 'card soft'}, 'Measuring …');
  send('GET', '/v1/host/space').then((kinds) => {
    table.show(kinds.filter((kind) => kind.count).map((kind) => ({...kind, name: kind.kind})));
    waiting.replaceWith(table.element);
  }, (error) => fill(waiting, error.message));
  return h('section', {}, h('div', {class: 'bar heading'}, h('h2', {}, 'Disk space'),
    h('span', {class: 'soft'}, h('code', {}, 'queztl prune KIND'), ' frees what is reclaimable.')), waiting);
}

/** The page. */
export async function host(gone) {
  const tiles = h('div', {class: 'tiles'});
  const load = async () => [await Promise.all([send('GET', '/v1/host'), send('GET', '/v1/vms?all=true')])];
  await keepCurrent(load, (data) => fill(tiles, totals(...data)), 3000, gone);
  return [heading('Host'), tiles, await charts('Load of all VMs', '/v1/load/history', gone), space()];
}
