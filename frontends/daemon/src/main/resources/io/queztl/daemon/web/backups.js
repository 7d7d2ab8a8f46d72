// The backups in one place, and the schedules.
import {send, task, vmPath} from './api.js';
import {field, form, hint, input, select} from './form.js';
import {actionButton, list, titled} from './list.js';
import {ago, button, bytes, date, fill, h, heading, keepCurrent, notify, span, vmAddress, withProgress} from './page.js';

const PLACE = 'queztl.backups';
const placeField = () => field('Place: a folder of the node, or restic:REPOSITORY',
  input('place', {value: sessionStorage.getItem(PLACE), required: true, placeholder: '/backups'}), true);
const path = (backup) => `/v1/backups/${encodeURIComponent(backup.name)}`;

/** Reading a place can be slow, so it is read again only after a change. */
let stale = true;

function showPlace(place) {
  sessionStorage.setItem(PLACE, place);
  stale = true;
}

async function vmField(chosen, ...more) {
  const vms = (await send('GET', '/v1/vms?all=true')).filter((vm) => vm.id);
  const choice = select('target', [...vms.map((vm) => [vmPath(vm), vm.name]), ...more], chosen && vmPath(chosen));
  return field('VM', Object.assign(choice, {required: true}), true);
}

/** Opens the form for one backup, with a VM if one is given. */
export async function backUp(vm) {
  const cluster = (await send('GET', '/v1/cluster')).member ? [['/v1/cluster', "the cluster's configuration"]] : [];
  form('Create backup', 'Create', async ({target, place}, progress) => {
    notify(`Created backup ${(await task(`${target}/backup`, {place}, progress)).name}.`);
    showPlace(place);
  }, await vmField(vm, ...cluster), placeField());
}

async function schedule() {
  form('Schedule backups', 'Save', ({target, place, hours, last}) =>
    send('PUT', `${target}/backup-schedule`, {place, everySeconds: hours * 3600, keep: last && {last: Number(last)}}),
  await vmField(), placeField(),
  field('Hours between backups', input('hours', {type: 'number', min: 1, value: 24, required: true})),
  field('Backups to keep', input('last', {type: 'number', min: 1, placeholder: 'all'})));
}

const RESTORE = {title: 'Restore', applies: (backup) => !backup.damaged, run: async (backup) =>
  form(`Restore ${backup.name}`, 'Restore', async ({name}, progress) => {
    const made = await task(`${path(backup)}/restore`, {place: backup.place, name}, progress);
    location.hash = made ? vmAddress(made.vm) : '#/nodes';
  }, backup.state === 'cluster'
    ? hint('Its settings, labels, networks, groups and tokens are added to this cluster.')
    : field('Name of the new, stopped VM', input('name', {value: backup.vm}), true))};

const VERIFY = {title: 'Verify', run: async ({name, place}) => {
  const report = await withProgress(`Verifying ${name}`, (progress) => task('/v1/backups/verify', {place, backups: [name]}, progress));
  const {damaged} = report.backups[0];
  notify(damaged ? `${name} is damaged: ${damaged}` : `${name} is intact.`, Boolean(damaged));
  stale = true;
}};

const REMOVE = {title: 'Delete', warning: 'A deleted backup cannot be restored.', run: async (backup) => {
  await task(`${path(backup)}?place=${encodeURIComponent(backup.place)}`, undefined, () => {}, 1, 'DELETE');
  stale = true;
}};

const UNSCHEDULE = {title: 'Unschedule', warning: 'Its backups remain.', run: (each) => send('DELETE', `${vmPath(each)}/backup-schedule`)};

const BACKUPS = [
  {title: 'Name', value: (backup) => backup.name, cell: (backup) => titled(backup.name, backup.damaged ?? backup.state)},
  {title: 'Taken', value: (backup) => backup.taken, cell: (backup) => date(backup.taken)},
  {title: 'Size', kind: 'number', value: (backup) => backup.bytes,
    cell: (backup) => [bytes(backup.bytes), h('small', {}, `${bytes(backup.addedBytes)} added`)]},
  {kind: 'actions', cell: (backup) => [RESTORE, VERIFY, REMOVE].map((action) => actionButton(action, backup))},
];

const SCHEDULES = [
  {title: 'VM', value: (each) => each.vm, cell: (each) => titled(each.vm, each.place)},
  {title: 'Every', value: (each) => each.everySeconds, cell: (each) => span(each.everySeconds)},
  {title: 'Last backup', value: (each) => each.succeeded,
    cell: (each) => [each.succeeded ? ago(each.succeeded) : 'none yet', each.problem && h('small', {class: 'bad'}, each.problem)]},
  {kind: 'actions', cell: (each) => actionButton(UNSCHEDULE, each)},
];

/** The page. */
export async function backups(gone) {
  const where = h('span', {class: 'soft'});
  const empty = h('span');
  const stored = list('backups', {columns: BACKUPS, empty});
  const planned = list('schedules', {columns: SCHEDULES, empty: 'No schedules yet.'});
  let latest;
  const load = async () => {
    const schedules = await send('GET', '/v1/backup-schedules');
    const place = sessionStorage.getItem(PLACE) ?? schedules[0]?.place;
    const state = JSON.stringify(schedules);
    if (stale || state !== latest) {
      [stale, latest] = [false, state];
      fill(empty, place ? 'No backups in this place.' : 'Open a place to see its backups.');
      const all = place && await send('GET', `/v1/backups?place=${encodeURIComponent(place)}`).catch((error) => fill(empty, error.message));
      fill(where, place);
      stored.show((all ?? []).map((backup) => ({...backup, place, id: `${place}/${backup.name}`})).reverse());
    }
    return [schedules.map((each) => ({...each, name: each.vm}))];
  };
  await keepCurrent(load, planned.show, 10000, gone);
  const open = () => form('Open a place', 'Open', ({place}) => showPlace(place), placeField());
  return [heading('Backups', where, button('Open a place', open), button('Create backup', backUp, 'main')), stored.element,
    h('div', {class: 'bar heading'}, h('h2', {}, 'Schedules'), button('Schedule backups', schedule)), planned.element];
}
