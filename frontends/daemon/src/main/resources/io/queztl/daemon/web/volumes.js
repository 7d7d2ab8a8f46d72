// The list of volumes, in a cluster those of all nodes.
import {send} from './api.js';
import {field, form, hint, input, select} from './form.js';
import {actionButton, list, titled} from './list.js';
import {ago, button, bytes, fill, h, heading, keepCurrent, vmLink} from './page.js';
import {forRole, may} from './roles.js';

const path = (volume) => `/v1/volumes/${encodeURIComponent(volume.name)}`;
const sizeInput = (value) => input('size', {type: 'number', min: 0, step: 'any', required: true, value});
const toBytes = (gibibytes) => gibibytes && Math.ceil(gibibytes * 1024) * 2 ** 20;

/** The volumes of all nodes; if another cannot be asked, those of this one, and the callback receives the reason. */
export const allVolumes = (query = '', incomplete = () => {}) => send('GET', `/v1/volumes?cluster=true&${query}`).catch((error) => {
  incomplete(error.message);
  return send('GET', `/v1/volumes?${query}`);
});

const REMOVE = {title: 'Delete', role: 'admin', applies: (volume) => volume.users, warning: 'A volume is deleted with its data.',
  obstacle: ({users}) => users.length > 0 && `it is in use by ${users.join(', ')}`,
  run: (volume) => send('DELETE', path(volume))};

function create() {
  const kinds = select('kind', ['folder', 'disk']);
  const size = sizeInput(10);
  size.disabled = true;
  kinds.addEventListener('change', () => { size.disabled = kinds.value !== 'disk'; });
  const action = async (values) => {
    // The API would return the existing volume, whatever its size.
    if ((await allVolumes()).some((volume) => volume.name === values.name)) {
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

/** A volume has no list of users if another node's has its name, and cannot be reached by that name. */
function users(volume) {
  if (!volume.users) {
    return h('span', {class: 'bad'}, 'another node has a volume of this name');
  }
  return volume.users.length ? volume.users.map(user) : h('span', {class: 'soft'}, 'unused');
}

const columns = (cluster) => [
  {title: 'Name', value: (volume) => volume.name, cell: (volume) =>
    titled(volume.name.replace(/^([0-9a-f]{12})[0-9a-f]{52}$/, '$1 (anonymous)'), volume.damaged ?? volume.disk ?? volume.folder)},
  {title: 'Kind', value: (volume) => (volume.disk ? `disk, ${bytes(volume.sizeBytes)}` : 'folder')},
  cluster.member && {title: 'Node', value: (volume) => (volume.disk?.startsWith('rbd:') ? 'all' : volume.node ?? cluster.self)},
  {title: 'Used by', kind: 'lines', value: (volume) => volume.users?.join(' ') || 'unused', cell: users},
  {title: 'Created', value: (volume) => volume.created, cell: (volume) => ago(volume.created)},
  {kind: 'actions', cell: (volume) => [
    volume.disk && volume.users && may('operator') ? button('Enlarge', () => enlarge(volume)) : null, actionButton(REMOVE, volume)]},
].filter(Boolean);

/** The page. */
export async function volumes(gone) {
  const cluster = await send('GET', '/v1/cluster');
  const table = list('volumes', {columns: columns(cluster), bulk: [REMOVE], empty: 'No volumes yet. A volume holds data that outlives its VMs.'});
  const notes = h('div');
  const load = async () => {
    let note = null;
    const all = await allVolumes('users=true', (reason) => { note = `Only this node's volumes are listed: ${reason}`; });
    fill(notes, note && h('p', {class: 'card warning'}, note));
    return [all];
  };
  await keepCurrent(load, table.show, 10000, gone);
  return [heading('Volumes', forRole('operator', button('Create volume', create, 'main'))), notes, table.element];
}
