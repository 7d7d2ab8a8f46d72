// The pages for images and snapshots.
import {send, task} from './api.js';
import {button, bytes, h, notify, confirmed} from './page.js';

/** A column's title, or its title and class. */
function head(column) {
  const [title, kind] = [column].flat();
  return h('th', {scope: 'col', class: kind}, title);
}

function list(heads, rows, none) {
  return h('div', {class: 'card'}, rows.length
    ? h('table', {}, h('thead', {}, h('tr', {}, heads.map(head))), h('tbody', {}, rows))
    : h('p', {class: 'empty'}, none));
}

const again = () => window.dispatchEvent(new Event('hashchange'));

/** The list of local images. */
export async function images() {
  const rows = (await send('GET', '/v1/images')).map((each) => h('tr', {},
    h('td', {}, each.image), h('td', {class: 'optional'}, each.digest.slice(0, 19)),
    h('td', {class: 'size'}, bytes(each.bytes)),
    h('td', {class: 'number'}, button('Delete', async () => {
      if (await confirmed(`Delete the image ${each.image}? VMs created from it keep their disks.`, 'Delete')) {
        await send('DELETE', `/v1/images/${each.image}`);
        again();
      }
    }, 'bad'))));
  const name = h('input', {'aria-label': 'Image', placeholder: 'alpine:3.20', name: 'image',
    keydown: (event) => event.key === 'Enter' && pull.click()});
  const pull = button('Pull', async () => {
    const notice = notify(`Pulling ${name.value} …`);
    await task('/v1/images', {image: name.value.trim()}, (progress) => { notice.textContent = progress ?? notice.textContent; });
    again();
  }, 'main');
  return [h('div', {class: 'bar'}, h('h1', {}, 'Images'), h('div', {}, name), pull),
    list(['Name', ['Digest', 'optional'], 'Size', ''], rows, 'No images yet.')];
}

/** The list of snapshots. */
export async function snapshots() {
  const rows = (await send('GET', '/v1/snapshots')).map((each) => h('tr', {},
    h('td', {}, each.name), h('td', {}, each.vm), h('td', {class: 'optional'}, new Date(each.taken).toLocaleString()),
    h('td', {class: 'optional'}, bytes(each.bytes)),
    h('td', {class: 'number'},
      button('Restore', async () => {
        const made = await task(`/v1/snapshots/${each.name}/restore`, {}, () => {});
        location.hash = `#/vm/${encodeURIComponent(made.vm)}`;
      }, 'main'), ' ',
      button('Delete', async () => {
        if (await confirmed(`Delete the snapshot ${each.name}?`, 'Delete')) {
          await send('DELETE', `/v1/snapshots/${each.name}`);
          again();
        }
      }, 'bad'))));
  return [h('div', {class: 'bar'}, h('h1', {}, 'Snapshots')),
    list(['Name', 'VM', ['Taken', 'optional'], ['Size', 'optional'], ''], rows,
      'No snapshots yet. Take one on the page of a running VM.')];
}
