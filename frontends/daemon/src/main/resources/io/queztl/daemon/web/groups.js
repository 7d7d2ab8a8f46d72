// The groups of the cluster, each with its members and its latest events.
import {send, task} from './api.js';
import {portsField} from './devices.js';
import {field, form, input, lines, split} from './form.js';
import {button, changed, confirmed, gauge, h, heading, keepCurrent, percent, vmLink} from './page.js';
import {forRole, mayUse, withReserved} from './roles.js';

const SHOWN_EVENTS = 4;

const path = (group) => `/v1/groups/${encodeURIComponent(group.name)}`;
const count = (name, value, max) => input(name, {type: 'number', required: true, min: 0, max, value});

const policyFields = ({min, max, cpuTarget}) => [
  field('Fewest members', count('min', min, 1000)),
  field('Most members', count('max', max, 1000)),
  field('CPU target (%)', count('cpuTarget', cpuTarget, 90)),
];

const policy = (data) => Object.fromEntries(['min', 'max', 'cpuTarget'].map((name) => [name, Number(data[name])]));

function create() {
  const request = (data) => ({
    name: data.name,
    policy: policy(data),
    vm: {
      image: data.image,
      command: data.command ? ['sh', '-c', data.command] : [],
      memory: data.memory,
      ports: split(data.ports),
      nets: lines(data.nets),
    },
  });
  form('Create group', 'Create', (data, progress) => task('/v1/groups', request(data), progress),
    field('Name', input('name', {required: true})),
    field('Image', input('image', {required: true, placeholder: 'nginx:alpine'})),
    field('Shell command', input('command', {placeholder: 'that of the image'}), true),
    portsField(),
    field('Networks, one per line', input('nets', {rows: 1}, 'textarea')),
    field('Memory of a member', input('memory', {placeholder: '256M'})),
    ...policyFields({min: 1, max: 3, cpuTarget: 70}));
}

const scale = (group) => form(`Scale ${group.name}`, 'Scale',
  (data) => send('PATCH', path(group), policy(data)), ...policyFields(group.policy));

const update = (group) => form(`Update ${group.name}`, 'Update',
  (data, progress) => task(`${path(group)}/update`, {image: data.image}, progress),
  h('p', {class: 'wide'}, 'New members replace the present ones, even if the image is the same.'),
  field('Image', input('image', {required: true, value: group.image}), true));

async function remove(group) {
  if (await confirmed(`Delete the group ${group.name} with its members and their disks?`, 'Delete')) {
    await send('DELETE', path(group));
    changed();
  }
}

function members(group) {
  const rows = group.members.map((member) => h('tr', {},
    h('td', {}, vmLink(member, [])),
    h('td', {}, h('span', {class: `state ${member.phase}`, title: member.detail}, member.phase)),
    h('td', {}, member.node),
    h('td', {class: 'soft'}, member.revision === group.revision ? '' : `revision ${member.revision}`),
    h('td', {class: 'number'}, percent(member.cpuPercent))));
  return h('div', {class: 'residents'}, rows.length
    ? h('table', {'aria-label': `Members of ${group.name}`}, h('tbody', {}, rows))
    : h('p', {class: 'soft'}, 'No members.'));
}

function card(group, quorum) {
  const {min, max, cpuTarget} = group.policy;
  const addresses = Object.entries(group.addresses).map(([network, address]) => `${address} in ${network}`);
  return h('section', {class: 'card node', 'data-group': group.name},
    h('div', {class: 'bar'},
      h('h2', {}, group.name),
      h('span', {class: 'badge'}, `revision ${group.revision}`),
      h('span', {class: `state ${group.state}`}, group.state)),
    h('p', {class: 'soft'}, [group.image, ...group.ports, ...addresses].join(' · ')),
    group.problem ? h('p', {class: 'bad', role: 'alert'}, group.problem) : null,
    gauge('Members', group.serving, max, `${group.serving} of ${group.desired} serving; ${min} to ${max}`),
    gauge('CPU', group.cpuPercent ?? 0, 100, `${percent(group.cpuPercent) || 'not measured'}; target ${cpuTarget}%`),
    members(group),
    group.events.slice(-SHOWN_EVENTS).map((event) => h('p', {class: 'soft'},
      `${new Date(event.time).toLocaleTimeString()} ${event.event}: ${event.message}`)),
    quorum && mayUse(group) && group.state !== 'removing' ? h('div', {class: 'bar'},
      button('Scale', () => scale(group)),
      button('Update', () => update(group)),
      button('Delete', () => remove(group), 'bad')) : null);
}

const none = (cluster) => h('div', {class: 'card empty'},
  h('p', {}, 'A group runs copies of an image behind one name and port, and their number follows the load.'),
  cluster.member ? null : h('p', {}, 'It needs a ', h('a', {href: '#/nodes'}, 'cluster'), '; one node is enough.'));

/** The page. */
export async function groups(gone) {
  const add = button('Create group', create, 'main');
  const content = h('div');
  const mark = withReserved('groups');
  const load = async () => {
    const [cluster, all] = await Promise.all([send('GET', '/v1/cluster'), send('GET', '/v1/groups').then(mark)]);
    // CPU use changes all the time, and a redraw takes the focus.
    const coarse = JSON.stringify(all, (key, value) => (key === 'cpuPercent' ? percent(value) : value));
    return [{cluster, all}, [cluster.member, cluster.quorum, coarse]];
  };
  await keepCurrent(load, ({cluster, all}) => {
    add.hidden = !cluster.quorum;
    content.replaceChildren(all.length ? h('div', {class: 'nodes'}, all.map((group) => card(group, cluster.quorum))) : none(cluster));
  }, 2000, gone);
  return [heading('Groups', forRole('operator', add)), content];
}
