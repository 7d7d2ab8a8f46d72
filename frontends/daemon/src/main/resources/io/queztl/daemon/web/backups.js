// The backups in one place, or those of one VM.
import {send, task, vmPath} from './api.js';
import {field, form, select} from './form.js';
import {actionButton, list, titled} from './list.js';
import {button, bytes, changed, date, fill, h, heading, keepCurrent, report, withProgress} from './page.js';
import {browseFiles, inPlace, restoreCluster, restoreSet, restoreVm, restoreVolume} from './restore.js';
import {may} from './roles.js';
import {knownPlaces, lastPlace, loadPlaces, placeField, scheduleList} from './schedules.js';
import {plain} from './wording.js';

/** A place is read again after this time, or after ten times as long as its last reading took. */
const REREAD_MILLIS = 4000;

/** Counts the changes of this tab, after which places are read again at once. */
let changes = 0;

function showPlace(place) {
  lastPlace(place);
  changes += 1;
}

async function vmField(chosen, ...more) {
  const vms = (await send('GET', '/v1/vms?all=true')).filter((vm) => vm.id);
  const choice = select('target', [...vms.map((vm) => [vmPath(vm), vm.name]), ...more], chosen && vmPath(chosen));
  return field('VM', Object.assign(choice, {required: true}), true);
}

/** Opens the form for one backup, with a VM if one is given. */
export async function backUp(vm) {
  await loadPlaces();
  const cluster = (await send('GET', '/v1/cluster')).member ? [['/v1/cluster', "the cluster's configuration"]] : [];
  form('Create backup', 'Create', async ({target, place}, progress) => {
    report(await task(`${target}/backup`, {place}, progress));
    showPlace(place);
  }, await vmField(vm, ...cluster), placeField());
}

const RESTORE = {title: 'Restore', applies: (backup) => !backup.damaged,
  run: async (backup) => (backup.state === 'cluster' ? restoreCluster : restoreVm)(backup)};

// These two also get what is intact out of a damaged backup.
const VOLUME = {title: 'Restore volume', applies: (backup) => backup.volumes.length, run: async (backup) => restoreVolume(backup)};
const FILES = {title: 'Files', applies: (backup) => backup.vm, run: async (backup) => browseFiles(backup)};

const changing = (work) => (backup) => work(backup).finally(() => { changes += 1; });

const VERIFY = {title: 'Verify', run: changing(async ({name, place}) => {
  report(await withProgress(`Verifying ${name}`, (progress) => task('/v1/backups/verify', {place, backups: [name]}, progress)));
})};

const PROTECT = {title: 'Protect', applies: (backup) => !backup.protectedByUser,
  run: changing((backup) => send('PUT', inPlace(backup, '/protection')))};

const UNPROTECT = {title: 'Unprotect', applies: (backup) => backup.protectedByUser, warning: 'A retention may then delete it.',
  run: changing((backup) => send('DELETE', inPlace(backup, '/protection')))};

const REMOVE = {title: 'Delete', obstacle: (backup) => backup.protectedByUser && 'it is protected', warning: 'A deleted backup cannot be restored.',
  run: changing((backup) => task(inPlace(backup), undefined, () => {}, 1, 'DELETE'))};

const columns = (vm) => [
  {title: 'Name', value: (backup) => `${backup.name} ${backup.place}`,
    cell: (backup) => titled(backup.name, backup.damaged ?? [backup.state, backup.protectedByUser && 'protected', vm && backup.place].filter(Boolean).join(', '))},
  {title: 'Taken', value: (backup) => backup.taken, cell: (backup) => date(backup.taken)},
  {title: 'Size', kind: 'number', value: (backup) => backup.bytes,
    cell: (backup) => [bytes(backup.bytes), h('small', {}, `${bytes(backup.addedBytes)} added`)]},
  {kind: 'actions', cell: (backup) => [RESTORE, VOLUME, FILES, VERIFY, PROTECT, UNPROTECT, REMOVE].map((action) => actionButton(action, backup))},
];

/** `show(places, version)` reads the places if either argument is new, and now and then. Each is read by itself, since one may hang. */
function backupList(vm) {
  const empty = h('span');
  const notes = h('div');
  const table = list(vm ? `backups of ${vm.name}` : 'backups', {columns: columns(vm), empty});
  const found = new Map();
  let current = [];
  let latest;
  const draw = () => {
    const results = current.map((place) => found.get(place));
    const outcome = results.some((result) => result?.problem) ? 'The backups cannot be listed.' : 'No backups here.';
    const none = results.every(Boolean) ? outcome : 'Reading …';
    fill(empty, current.length ? none : 'Open a place to see its backups.');
    fill(notes, results.map((result) => result?.problem && h('p', {class: 'card warning'}, plain(result.problem))));
    table.show(results.flatMap((result) => result?.backups ?? []).sort((a, b) => (b.taken ?? '').localeCompare(a.taken ?? '')));
  };
  const due = new Map();
  const read = async (place, version) => {
    const begun = Date.now();
    due.set(place, Infinity);
    const result = await send('GET', `/v1/backups?place=${encodeURIComponent(place)}`).then(
      (all) => ({backups: all.filter((each) => !vm || each.id === vm.id).map((each) => ({...each, place, id: `${place}/${each.name}`}))}),
      (error) => ({problem: error.message}));
    if (version === latest) {
      due.set(place, Date.now() + Math.max(REREAD_MILLIS, 10 * (Date.now() - begun)));
      found.set(place, result);
      draw();
    }
  };
  return {
    elements: [notes, table.element],
    show(places, schedules) {
      const version = JSON.stringify([places, schedules, changes]);
      if (version !== latest) {
        [current, latest] = [places, version];
        due.clear();
        draw();
      }
      places.filter((place) => (due.get(place) ?? 0) <= Date.now()).forEach((place) => read(place, version));
    },
  };
}

const openButton = () => button('Open a place', () => form('Open a place', 'Open', ({place}) => showPlace(place), placeField()));

/** A VM's schedules and, for an admin, its backups in their places and in the one last used. */
export async function backupsOf(vm, gone) {
  const planned = scheduleList(vm);
  const stored = may('admin') ? backupList(vm) : null;
  await keepCurrent(async () => [await planned.load()], (schedules) =>
    stored?.show([...new Set([...schedules.map((each) => each.place), lastPlace()].filter(Boolean))], schedules), 5000, gone);
  return [...planned.elements, ...stored ? [h('div', {class: 'bar heading'}, h('h2', {}, 'Backups'), openButton()), ...stored.elements] : []];
}

/** The page. Only an admin reads places. */
export async function backups(gone) {
  const planned = scheduleList();
  if (!may('admin')) {
    await keepCurrent(async () => [await planned.load()], () => {}, 5000, gone);
    return [heading('Backups'), ...planned.elements];
  }
  const where = h('span', {class: 'place'});
  const stored = backupList();
  await keepCurrent(async () => [await planned.load()], (schedules) => {
    const place = lastPlace();
    const choice = select('shown', [...new Set([place, ...knownPlaces()])].sort(), place);
    choice.ariaLabel = 'Place';
    choice.addEventListener('change', () => { showPlace(choice.value); changed(); });
    fill(where, place ? choice : null);
    stored.show(place ? [place] : [], schedules);
  }, 5000, gone);
  const several = button('Restore several', restoreSet);
  return [heading('Backups', where, openButton(), several, button('Create backup', backUp, 'main')), ...stored.elements, ...planned.elements];
}
