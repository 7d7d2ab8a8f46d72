// Images and snapshots: what VMs begin with.
import {ask, task} from './api.js';
import {button, bytes, h, say, sure} from './page.js';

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

/** Images that are here. */
export async function images() {
  const rows = (await ask('GET', '/v1/images')).map((each) => h('tr', {},
    h('td', {}, each.image), h('td', {class: 'optional'}, each.digest.slice(0, 19)),
    h('td', {class: 'size'}, bytes(each.bytes)),
    h('td', {class: 'number'}, button('Delete', async () => {
      if (await sure(`Delete the image ${each.image}? VMs that were made of it keep their disks.`, 'Delete')) {
        await ask('DELETE', `/v1/images/${each.image}`);
        again();
      }
    }, 'bad'))));
  const name = h('input', {'aria-label': 'Image', placeholder: 'alpine:3.20', name: 'image',
    keydown: (event) => event.key === 'Enter' && pull.click()});
  const pull = button('Pull', async () => {
    const told = say(`Pulling ${name.value} …`);
    await task('/v1/images', {image: name.value.trim()}, (progress) => { told.textContent = progress ?? told.textContent; });
    again();
  }, 'main');
  return [h('div', {class: 'bar'}, h('h1', {}, 'Images'), h('div', {}, name), pull),
    list(['Name', ['Digest', 'optional'], 'Size', ''], rows, 'No image has been pulled yet.')];
}

/** Saved VMs. */
export async function snapshots() {
  const rows = (await ask('GET', '/v1/snapshots')).map((each) => h('tr', {},
    h('td', {}, each.name), h('td', {}, each.vm), h('td', {class: 'optional'}, new Date(each.taken).toLocaleString()),
    h('td', {class: 'optional'}, bytes(each.bytes)),
    h('td', {class: 'number'},
      button('Run', async () => {
        const made = await task(`/v1/snapshots/${each.name}/restore`, {}, () => {});
        location.hash = `#/vm/${encodeURIComponent(made.vm)}`;
      }, 'main'), ' ',
      button('Delete', async () => {
        if (await sure(`Delete the snapshot ${each.name}?`, 'Delete')) {
          await ask('DELETE', `/v1/snapshots/${each.name}`);
          again();
        }
      }, 'bad'))));
  return [h('div', {class: 'bar'}, h('h1', {}, 'Snapshots')),
    list(['Name', 'Of the VM', ['Taken', 'optional'], ['Size', 'optional'], ''], rows,
      'No VM has been saved yet; its page has a button for that.')];
}
