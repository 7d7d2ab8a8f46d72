// The list of volumes.
import {send} from './api.js';
import {field, form, hint, input, select} from './form.js';
import {actionButton, list, titled} from './list.js';
import {ago, button, bytes, h, heading, keepCurrent, vmLink} from './page.js';

const path = (volume) => `/v1/volumes/${encodeURIComponent(volume.name)}`;
const sizeInput = (value) => input('size', {type: 'number', min: 0, step: 'any', required: true, value});
const toBytes = (gibibytes) => gibibytes && Math.ceil(gibibytes * 1024) * 2 ** 20;

const REMOVE = {title: 'Delete', applies: (volume) => !volume.users.length, warning: 'A volume is deleted with its data.',
  run: (volume) => send('DELETE', path(volume))};

function create() {
  const kinds = select('kind', ['folder', 'disk']);
  const size = sizeInput(10);
  size.disabled = true;
  kinds.addEventListener('change', () => { size.disabled = kinds.value !== 'disk'; });
  const action = async (values) => {
    // The API would return the existing volume, whatever its size.
    if ((await send('GET', '/v1/volumes')).some((volume) => volume.name === values.name)) {
      throw new Error(`volume '${values.name}' exists; choose another name.`);
    }
    await send('POST', '/v1/volumes', {name: values.name, disk: values.kind === 'disk', sizeBytes: toBytes(values.size)});
  };
  form('Create volume', 'Create', action,
    field('Name', input('name', {required: true}), true), field('Kind', kinds), field('Size of a disk in GiB', size),
    hint('Several VMs can share a folder. A disk has its own file system, and serves one VM at a time.'));
}

async function enlarge(shown) {
  const volume = await send('GET', path(shown));
  form(`Enlarge ${volume.name}`, 'Enlarge', ({size}) => send('POST', `${path(volume)}/resize`, {sizeBytes: toBytes(size)}),
    field('Size in GiB', sizeInput(volume.sizeBytes / 2 ** 30), true));
}

/** A VM that is not persistent is described in words, not named. */
const user = (name) => (name.includes(' ') ? h('span', {}, name) : vmLink({name}, []));

const COLUMNS = [
  {title: 'Name', value: (volume) => volume.name, cell: (volume) =>
    titled(volume.name.replace(/^([0-9a-f]{12})[0-9a-f]{52}$/, '$1 (anonymous)'), volume.damaged ?? volume.disk ?? volume.folder)},
  {title: 'Kind', value: (volume) => (volume.disk ? `disk, ${bytes(volume.sizeBytes)}` : 'folder')},
  {title: 'Used by', kind: 'lines', value: (volume) => volume.users.join(' ') || 'unused',
    cell: (volume) => (volume.users.length ? volume.users.map(user) : h('span', {class: 'soft'}, 'unused'))},
  {title: 'Created', value: (volume) => volume.created, cell: (volume) => ago(volume.created)},
  {kind: 'actions', cell: (volume) => [volume.disk && button('Enlarge', () => enlarge(volume)), actionButton(REMOVE, volume)]},
];

/** The page. */
export async function volumes(gone) {
  const table = list('volumes', {columns: COLUMNS, bulk: [REMOVE], empty: 'No volumes yet. A volume holds data that outlives its VMs.'});
  await keepCurrent(async () => [await send('GET', '/v1/volumes?users=true')], table.show, 10000, gone);
  return [heading('Volumes', button('Create volume', create, 'main')), table.element];
}
