// The dialogs that restore from backups: VMs, a cluster's configuration, one volume, or files.
import {download, send, task} from './api.js';
import {checkbox, field, form, hint, input, select, split} from './form.js';
import {list, titled} from './list.js';
import {button, bytes, date, fill, h, modal, notify, vmAddress} from './page.js';
import {placeField} from './schedules.js';

const backupPath = (backup, what) => `/v1/backups/${encodeURIComponent(backup.name)}${what}`;

/** The address of a backup, or of a part of it, with its place and further parameters. */
export const inPlace = (backup, what = '', query = {}) =>
  `${backupPath(backup, what)}?${new URLSearchParams({place: backup.place, ...query})}`;

/** Adds a cluster's configuration to this cluster. */
export const restoreCluster = (backup) => form(`Restore ${backup.name}`, 'Restore', async (_, progress) => {
  await task(backupPath(backup, '/restore'), {place: backup.place}, progress);
  location.hash = '#/nodes';
}, hint('Its settings, labels, networks, groups and tokens are added to this cluster.'));

const restoreVms = async (body, {suffix, useVolumes, start}, progress) =>
  (await task('/v1/backups/restore', {...body, suffix, useVolumes: Boolean(useVolumes), start: Boolean(start)}, progress)).vms;

const useVolumesBox = () => checkbox('useVolumes', 'Use the volumes that exist as they are, and do not restore them');

/** Restores the VM of one backup. */
export const restoreVm = (backup) => form(`Restore ${backup.name}`, 'Restore', async (values, progress) => {
  const [name] = await restoreVms({place: backup.place, backups: [backup.name], name: values.name}, values, progress);
  location.hash = vmAddress(name);
},
field('Name of the new VM', input('name', {placeholder: backup.vm})),
field('Or a suffix, for a copy beside the original', input('suffix', {placeholder: '-copy'})),
backup.volumes.length ? useVolumesBox() : null,
checkbox('start', 'Start it'));

/** Restores the newest backups of several VMs together, so that they share their volumes again. */
export const restoreSet = (place) => form('Restore several VMs', 'Restore', async (values, progress) => {
  const labels = [...split(values.labels), ...values.project ? [`com.docker.compose.project=${values.project}`] : []];
  const body = {place: values.place, backups: split(values.backups), labels, all: Boolean(values.all), before: values.before};
  notify(`Restored ${(await restoreVms(body, values, progress)).join(', ') || "the cluster's configuration"}.`);
  location.hash = '#/';
},
placeField(place),
field('VMs or backups', input('backups', {placeholder: 'db web'}), true),
field('A Compose project', input('project')),
field('Labels', input('labels', {placeholder: 'team=shop'})),
checkbox('all', "Or all VMs, and the cluster's configuration"),
field('Only backups from before', input('before', {placeholder: '2026-03-01T12:00:00Z'})),
field('A suffix, for copies beside the originals', input('suffix', {placeholder: '-copy'})),
useVolumesBox(),
checkbox('start', 'Start them, each after the services that it depends on'));

/** Restores one volume of a backup, without its VM. */
export const restoreVolume = (backup) => form(`Restore a volume of ${backup.name}`, 'Restore', async ({volume, name}, progress) => {
  const result = await task(backupPath(backup, '/restore-volume'), {place: backup.place, volume, name}, progress);
  notify(`Restored volume ${result.volume}.`);
  location.hash = '#/volumes';
},
field('Volume', select('volume', backup.volumes)),
field('Name of the new volume', input('name', {placeholder: 'as before'})));

/** Lists the folders of a backup, and downloads files and folders as tar archives. */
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
      file.type === 'special' ? null : button('Download', () => download(file.id, `${file.name}.tar`).catch(fail))]},
  ]});
  let latest;

  function fail(error) {
    status.className = 'bad';
    fill(status, error.message);
  }

  async function open(path) {
    const asked = latest = address('/files', path);
    folder.value = path;
    status.className = '';
    fill(status, 'Reading …');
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
