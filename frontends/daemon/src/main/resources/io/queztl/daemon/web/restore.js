// The dialogs that restore from backups: VMs, a cluster's configuration, one volume, or files.
import {download, send, task} from './api.js';
import {checkbox, field, form, hint, input, select, split} from './form.js';
import {list, titled} from './list.js';
import {button, bytes, date, fill, h, modal, report, vmAddress} from './page.js';
import {placeField} from './schedules.js';
import {reword} from './wording.js';

const backupPath = (backup, what) => `/v1/backups/${encodeURIComponent(backup.name)}${what}`;

/** The address of a backup, or of a part of it, with its place and further parameters. */
export const inPlace = (backup, what = '', query = {}) =>
  `${backupPath(backup, what)}?${new URLSearchParams({place: backup.place, ...query})}`;

/** Adds a cluster's configuration to this cluster. */
export const restoreCluster = (backup) => form(`Restore ${backup.name}`, 'Restore', async (_, progress, open) => {
  open('#/nodes', await task(backupPath(backup, '/restore'), {place: backup.place}, progress));
}, hint('Its settings, labels, networks, groups and tokens are added to this cluster.'));

const restoreVms = (body, {suffix, useVolumes, start, hostAccess}, progress) =>
  task('/v1/backups/restore', {...body, suffix, useVolumes: Boolean(useVolumes), start: Boolean(start), hostAccess: Boolean(hostAccess)}, progress);

const useVolumesBox = () => checkbox('useVolumes', 'Use the volumes that exist as they are, and do not restore them');

const hostAccessBox = () => checkbox('hostAccess', 'Allow access to the host: its folders, sockets and devices, because I trust the backup');

/** Restores the VM of one backup. */
export const restoreVm = (backup) => form(`Restore ${backup.name}`, 'Restore', async (values, progress, open) => {
  const done = await restoreVms({place: backup.place, backups: [backup.name], name: values.name}, values, progress);
  open(vmAddress(done.result.vms[0]), done);
},
field('Name of the new VM', input('name', {placeholder: backup.name.replace(/(-\d+){3}$/, '')})),
field('Suffix, for a copy beside the original', input('suffix', {placeholder: '-copy'})),
backup.volumes.length ? useVolumesBox() : null,
hostAccessBox(),
checkbox('start', 'Start it'));

/** Restores the newest backups of several VMs together, so that they share their volumes again. */
export const restoreSet = () => form('Restore several VMs', 'Restore', async (values, progress, open) => {
  const labels = [...split(values.labels), ...values.project ? [`com.docker.compose.project=${values.project}`] : []];
  const body = {place: values.place, backups: split(values.backups), labels, all: Boolean(values.all), before: values.before};
  report(await restoreVms(body, values, progress));
  open('#/');
},
placeField(),
field('VMs or backups', input('backups', {placeholder: 'db web'}), true),
field('A Compose project', input('project')),
field('Labels', input('labels', {placeholder: 'team=shop'})),
checkbox('all', "Or all VMs, and the cluster's configuration"),
field('Only backups from before', input('before', {placeholder: '2026-03-01T12:00:00Z'})),
field('Suffix, for copies beside the originals', input('suffix', {placeholder: '-copy'})),
useVolumesBox(),
hostAccessBox(),
checkbox('start', 'Start those that were running, each after the services that it depends on'));

/** Restores one volume of a backup, without its VM. */
export const restoreVolume = (backup) => form(`Restore a volume of ${backup.name}`, 'Restore', async ({volume, name}, progress, open) => {
  report(await task(backupPath(backup, '/restore-volume'), {place: backup.place, volume, name}, progress));
  open('#/volumes');
},
field('Volume', select('volume', backup.volumes)),
field('Name of the new volume', input('name', {placeholder: 'as before'})));

/** The path that a symbolic link points to. */
function resolve({path, target}) {
  const parts = [];
  for (const part of (target.startsWith('/') ? target : `${path}/../${target}`).split('/')) {
    if (part === '..') {
      parts.pop();
    } else if (part && part !== '.') {
      parts.push(part);
    }
  }
  return `/${parts.join('/')}`;
}

/** Lists the folders of a backup, and downloads files, and folders as tar archives. */
export function browseFiles(backup) {
  const source = select('source', [['', 'the root disk and what was mounted'], ...backup.volumes]);
  const folder = input('path', {value: '/', required: true, pattern: '/.*'});
  const status = h('p', {role: 'alert'});
  const address = (what, path) => inPlace(backup, what, {path, ...source.value && {source: source.value}});
  const table = list('files', {empty: 'No files here.', columns: [
    {title: 'Name', value: (file) => file.name,
      cell: (file) => titled(file.name, file.target ? `→ ${file.target}` : `${file.type}, ${date(file.modified)}`)},
    {title: 'Size', kind: 'number', value: (file) => file.bytes, cell: (file) => (file.type === 'file' ? bytes(file.bytes) : '')},
    {kind: 'actions', cell: (file) => [
      file.type === 'folder' ? button('Open', () => open(file.path)) : null,
      file.type === 'link' ? button('Open', () => open(resolve(file))) : null,
      file.type === 'file' ? button('Download', () => download(address('/file', file.path), file.name).catch(fail)) : null,
      file.type === 'folder' ? button('Download', () => download(file.id, `${file.name}.tar`).catch(fail)) : null]},
  ]});
  let latest;

  function fail(error) {
    status.className = 'bad';
    fill(status, reword(error.message, dialog).text);
  }

  async function open(path) {
    const asked = latest = address('/files', path);
    folder.value = path;
    status.className = '';
    fill(status, 'Reading …');
    table.clearFilter();
    table.show([]);
    const result = await send('GET', asked).catch((error) => error);
    if (asked === latest && result instanceof Error) {
      fail(result);
    } else if (asked === latest) {
      fill(status, '');
      table.show(result.map((file) => ({...file, id: address('/archive', file.path), name: file.path.split('/').at(-1)})));
    }
  }

  source.addEventListener('change', () => open('/'));
  const dialog = modal(`Files of ${backup.name}`, () => open(folder.value),
    field('In', source), field('Folder', folder), h('div', {class: 'wide'}, table.element),
    h('footer', {class: 'wide'}, status, button('Close', () => dialog.close()),
      button('Up', () => open(folder.value.replace(/\/[^/]*\/?$/, '') || '/')), h('button', {class: 'main'}, 'List')));
  open('/');
}
