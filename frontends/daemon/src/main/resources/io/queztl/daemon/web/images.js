// The list of local images.
import {send, task} from './api.js';
import {createVm} from './create.js';
import {input} from './form.js';
import {actionButton, list, titled} from './list.js';
import {button, bytes, changed, h, heading, keepCurrent, shortImage, vmLink, withProgress} from './page.js';
import {forRole} from './roles.js';

const REMOVE = {title: 'Delete', warning: 'VMs that were created from an image keep their disks.',
  run: (each) => send('DELETE', `/v1/images/${each.image}`)};

const COLUMNS = [
  {title: 'Name', value: (each) => each.name, cell: (each) => titled(each.name, each.damaged)},
  {title: 'Digest', value: (each) => each.digest, cell: (each) => h('code', {title: each.digest}, each.digest.replace('sha256:', '').slice(0, 12))},
  {title: 'Size', kind: 'number', value: (each) => each.bytes, cell: (each) => bytes(each.bytes)},
  {title: 'Used by', kind: 'lines', value: (each) => each.users.map((vm) => vm.name).join(' '),
    cell: (each) => each.users.map((vm) => vmLink(vm, each.users))},
  {kind: 'actions', cell: (each) => [forRole('operator', button('Run', () => createVm(each.name))), actionButton(REMOVE, each)]},
];

/** The page. */
export async function images(gone) {
  const table = list('images', {columns: COLUMNS, bulk: [REMOVE], empty: 'No images yet. Pull one by its name.'});
  const load = async () => [await Promise.all([send('GET', '/v1/images'), send('GET', '/v1/vms?all=true')])];
  const untagged = (image) => shortImage(image)?.replace(/:latest$/, '');
  await keepCurrent(load, ([all, vms]) => table.show(all.map((each) => ({
    ...each, name: shortImage(each.image), users: vms.filter((vm) => untagged(vm.image) === untagged(each.image)),
  }))), 10000, gone);
  const name = input('image', {'aria-label': 'Image to pull', placeholder: 'alpine:3.20', required: true,
    keydown: (event) => event.key === 'Enter' && pull.click()});
  const pull = button('Pull', async () => {
    if (name.reportValidity()) {
      const image = name.value.trim();
      await withProgress(`Pulling ${image}`, (progress) => task('/v1/images', {image}, progress));
      name.value = '';
      changed();
    }
  }, 'main');
  return [heading('Images', forRole('operator', name), forRole('operator', pull)), table.element];
}
