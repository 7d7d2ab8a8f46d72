// The list of snapshots: of all VMs, or of one.
import {send, task, vmPath} from './api.js';
import {portsField} from './devices.js';
import {field, form, hint, input, split} from './form.js';
import {actionButton, list, titled} from './list.js';
import {button, bytes, date, heading, keepCurrent, report, vmAddress} from './page.js';
import {mayUse, withReserved} from './roles.js';

const path = (snapshot) => `/v1/snapshots/${encodeURIComponent(snapshot.name)}`;

const REMOVE = {title: 'Delete', applies: mayUse, warning: 'VMs that were restored from a snapshot do not need it.',
  run: (snapshot) => send('DELETE', path(snapshot))};

const restore = (snapshot) => form(`Restore ${snapshot.name} as a new VM`, 'Restore', async ({name, ports}, progress, open) => {
  const done = await task(`${path(snapshot)}/restore`, {name, ports: split(ports)}, progress);
  open(vmAddress(done.result.vm), done);
}, field('Name', input('name', {placeholder: 'generated'})), portsField({placeholder: "the snapshot's"}));

const rollBack = (vm, snapshot) => form(`Roll ${vm.name} back to ${snapshot.name}`, 'Roll back', async (_, progress) => {
  report(await task(`${vmPath(vm)}/rollback`, {snapshot: snapshot.name}, progress));
}, hint(`Everything that the guest has written since ${date(snapshot.taken)} is deleted, except in folder volumes and shared folders.`));

const rollBackOf = (vm) => ({title: 'Roll back', run: (snapshot) => rollBack(vm, snapshot),
  obstacle: () => vm.cannot?.rollBack && `${vm.name} stays as it is, because ${vm.cannot.rollBack}; restore the snapshot as a new VM`});

/** The list; with a VM, only the snapshots that were taken of it. */
export async function snapshotList(vm, gone) {
  const table = list(vm ? `snapshots of ${vm.name}` : 'snapshots', {
    columns: [
      {title: 'Name', value: (each) => each.name, cell: (each) => titled(each.name, each.damaged ?? each.node)},
      !vm && {title: 'VM', value: (each) => each.vm},
      {title: 'Taken', value: (each) => each.taken, cell: (each) => date(each.taken)},
      {title: 'Size', kind: 'number', value: (each) => each.bytes, cell: (each) => bytes(each.bytes)},
      {kind: 'actions', cell: (each) => (mayUse(each) ? [
        vm?.id && mayUse(vm) ? actionButton(rollBackOf(vm), each) : null,
        button('Restore', () => restore(each)), actionButton(REMOVE, each)] : null)},
    ].filter(Boolean),
    bulk: [REMOVE],
    empty: 'No snapshots yet. The button Snapshot of a running VM takes one.',
  });
  const mark = withReserved('snapshots');
  const load = async () => [(await send('GET', '/v1/snapshots').then(mark)).filter((each) => !vm || (vm.id ? each.vmId === vm.id : !each.vmId && each.vm === vm.name))];
  await keepCurrent(load, table.show, 10000, gone);
  return table.element;
}

/** The page. */
export const snapshots = async (gone) => [heading('Snapshots'), await snapshotList(null, gone)];
