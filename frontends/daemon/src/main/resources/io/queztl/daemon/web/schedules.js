// The schedules of backups: of all VMs, or of one.
import {send, vmPath} from './api.js';
import {checkbox, field, form, hint, input, lines, split} from './form.js';
import {actionButton, list, titled} from './list.js';
import {ago, button, h, warn} from './page.js';
import {forRole, may} from './roles.js';
import {plain} from './wording.js';

const PLACE = 'queztl.backups';
const UNITS = {d: 86400, h: 3600, m: 60, s: 1};
const KEEP = {last: 'Newest backups to keep', daily: 'Daily backups to keep', weekly: 'Weekly backups to keep', monthly: 'Monthly backups to keep'};

let known = [];

/** The places that the daemon has used, and those of schedules. */
export const knownPlaces = () => known;

/** Asks the daemon for its places, which only an admin sees. */
export async function loadPlaces(schedules = []) {
  const used = may('admin') ? await send('GET', '/v1/backup-places') : [];
  known = [...new Set([...used, ...schedules.map((each) => each.place), ...known].filter(Boolean))];
}

/** The place that this tab has last used, or else the daemon's newest; with an argument, sets it. */
export function lastPlace(place) {
  if (place) {
    sessionStorage.setItem(PLACE, place);
  }
  return sessionStorage.getItem(PLACE) ?? known[0];
}

/** The field for a place. */
export const placeField = (value = lastPlace()) => field('Place: a folder of the node, or restic:REPOSITORY',
  [input('place', {value, required: true, placeholder: '/backups', list: 'places'}),
    h('datalist', {id: 'places'}, known.map((place) => h('option', {value: place})))], true);

/** 90m, 1d: exact, so that saving a form does not change it. */
function interval(seconds) {
  const [unit, size] = Object.entries(UNITS).find(([, each]) => seconds % each === 0);
  return `${seconds / size}${unit}`;
}

const seconds = (text) => parseInt(text, 10) * UNITS[text.at(-1)];
const intervalInput = (name, value, attributes) => input(name,
  {value: value && interval(value), pattern: '[1-9][0-9]*[smhd]', title: 'a number and s, m, h or d', ...attributes});

/** In a schedule that is edited, an empty field ends that part. */
function retention(values, present) {
  const parts = Object.keys(KEEP);
  return parts.some((part) => Number(values[part]))
    ? Object.fromEntries(parts.filter((part) => present || values[part]).map((part) => [part, Number(values[part] ?? 0)]))
    : undefined;
}

/** Opens the form with all that a schedule has now; or for a new one, with a VM if one is given. */
async function edit(present, vm) {
  const {member} = await send('GET', '/v1/cluster');
  const chosen = present?.selection ?? {vms: vm ? [vm.name] : [], labels: []};
  const save = async (values) => {
    const {warnings} = await send('POST', '/v1/backup-schedules', {
      name: present?.schedule ?? values.name,
      replace: Boolean(present),
      vms: split(values.vms),
      labels: lines(values.labels),
      all: Boolean(values.all),
      cluster: Boolean(values.cluster),
      place: values.place,
      everySeconds: seconds(values.every),
      verifyEverySeconds: values.verify ? seconds(values.verify) : 0,
      keep: retention(values, present),
    });
    lastPlace(values.place);
    warn(warnings);
  };
  const labels = input('labels', {rows: 1, placeholder: 'NAME=value'}, 'textarea');
  labels.value = chosen.labels.join('\n');
  form(present ? `Edit schedule ${present.schedule}` : 'Schedule backups', 'Save', save,
    field('VMs, by name', input('vms', {value: chosen.vms.join(' ')})),
    field('And those with these labels, one per line', labels),
    member || chosen.cluster ? checkbox('cluster', "And the cluster's configuration", chosen.cluster) : null,
    checkbox('all', member ? "Or all VMs, with the cluster's configuration" : 'Or all VMs', chosen.all),
    placeField(present?.place),
    field('Back up every', intervalInput('every', present?.everySeconds ?? UNITS.d, {required: true})),
    field('Verify every', intervalInput('verify', present ? present.verifyEverySeconds : 7 * UNITS.d, {placeholder: 'never'})),
    Object.entries(KEEP).map(([part, title]) => field(title, input(part, {type: 'number', min: 0, value: present?.keep?.[part] || null}))),
    hint('A backup stays if any of these four keeps it, or if all are empty. The other backups of this schedule are deleted after each new one.'),
    present ? null : field('Name', input('name', {placeholder: 'generated'}), true));
}

const EDIT = {title: 'Edit schedule', role: 'admin', applies: (each) => each.selection, run: edit};

/** A schedule that cannot be read has no name. */
const UNSCHEDULE = {title: 'Unschedule', role: 'admin', warning: 'The schedule ends for all of its VMs. Their backups remain.',
  run: (each) => send('DELETE', each.schedule ? `/v1/backup-schedules/${encodeURIComponent(each.schedule)}` : `${vmPath({name: each.vm})}/backup-schedule`)};

const keeps = ({keep}) => Object.keys(KEEP).filter((part) => keep?.[part]).map((part) => `${keep[part]} ${part}`).join(', ') || 'all';

const columns = (vm) => [
  {title: 'Schedule', value: (each) => `${each.name} ${each.place}`, cell: (each) => titled(each.name, each.place)},
  !vm && {title: 'VM', kind: 'text', value: (each) => each.vm},
  {title: 'Every', value: (each) => each.everySeconds, cell: (each) => (each.everySeconds ? interval(each.everySeconds) : null)},
  {title: 'Keeps', kind: 'text', value: keeps},
  {title: 'Last backup', value: (each) => each.succeeded,
    cell: (each) => [each.succeeded ? ago(each.succeeded) : each.problem ? 'none known' : 'none yet',
      each.problem && h('small', {class: 'bad', title: plain(each.problem)}, plain(each.problem))]},
  {title: 'Verified', value: (each) => each.verified, cell: (each) => [each.verified ? ago(each.verified) : 'never',
    each.verifyEverySeconds ? h('small', {}, `every ${interval(each.verifyEverySeconds)}`) : null]},
  {kind: 'actions', cell: (each) => [EDIT, UNSCHEDULE].map((action) => actionButton(action, each))},
].filter(Boolean);

/** The section with the schedules. `load()` fills it, and returns them. */
export function scheduleList(vm) {
  const table = list(vm ? `schedules of ${vm.name}` : 'schedules',
    {columns: columns(vm), empty: vm ? 'No schedule backs this VM up.' : 'No schedules yet.'});
  return {
    elements: [
      h('div', {class: 'bar heading'}, h('h2', {}, 'Schedules'), forRole('admin', button('Schedule backups', () => edit(undefined, vm)))),
      table.element],
    async load() {
      const all = (await send('GET', '/v1/backup-schedules')).filter((each) => !vm || each.id === vm.id);
      await loadPlaces(all);
      // A row with other settings gets new buttons, so that its form never has outdated ones.
      const key = ({schedule, id, place, selection, everySeconds, verifyEverySeconds, keep}) =>
        JSON.stringify([schedule, id, place, selection, everySeconds, verifyEverySeconds, keep]);
      table.show(all.map((each) => ({...each, name: each.schedule ?? each.vm, id: key(each)})));
      return all;
    },
  };
}
