// The nodes of the cluster, each with its VMs.
import {send} from './api.js';
import {button, bytes, changed, counted, date, gauge, h, heading, keepCurrent, modal, vmLink} from './page.js';
import {cancelMigration, drainDialog, migrateDialog} from './migration.js';
import {forRole, may, mayUse, withReserved} from './roles.js';

const noCluster = () => h('div', {class: 'card empty'},
  h('p', {}, 'This host is not in a cluster. In a cluster, VMs run on any node and migrate while they run.'),
  h('pre', {class: 'commands'}, [
    'queztl cluster init --address THIS_HOST  # here',
    'queztl cluster token                     # here',
    'queztl cluster join TOKEN                # on another host',
  ].join('\n')),
  h('p', {}, 'To try a cluster on one host, run ', h('code', {}, 'eval "$(queztl cluster demo -n 3)"'), '.'));

function vmAction(vm, cluster) {
  const migration = cluster.migrations.find((each) => each.id === vm.id);
  if (migration) {
    return [h('span', {class: 'soft'}, `to ${migration.target} `),
      forRole('operator', button('Cancel', () => cancelMigration(vm.id).then(changed), 'bad'))];
  }
  return mayUse(vm) && vm.id && vm.state !== 'unknown' && cluster.quorum ? button('Migrate', () => migrateDialog(vm)) : '';
}

function vmTable(node, cluster, all) {
  const rows = all.filter((vm) => vm.node === node.name).map((vm) => h('tr', {},
    h('td', {}, vmLink(vm, all)),
    h('td', {}, h('span', {class: `state ${vm.state}`}, vm.state)),
    h('td', {class: 'number'}, vmAction(vm, cluster))));
  return h('div', {class: 'residents'}, rows.length
    ? h('table', {'aria-label': `VMs on ${node.name}`}, h('tbody', {}, rows))
    : h('p', {class: 'soft'}, 'No VMs.'));
}

const asideCopy = (node) => ({id, vm, time, reason}) => h('p', {class: 'card warning'},
  vm ? `A copy of ${vm} was set aside on ${date(time)}, because ${reason}. ` : 'A copy of a VM was set aside. ',
  `On ${node.name}, `, h('code', {}, `queztl cluster aside restore ${id}`), ' makes a VM of it, and ', h('code', {}, 'aside rm'), ' deletes it.');

function card(node, cluster, vms, aside = []) {
  const used = node.memoryBytes - node.freeMemoryBytes;
  const undrain = () => send('POST', `/v1/nodes/${encodeURIComponent(node.name)}/undrain`).then(changed);
  return h('section', {class: 'card node', 'data-node': node.name},
    h('div', {class: 'bar'},
      h('h2', {}, node.name),
      h('span', {class: `badge ${node.role}`}, node.role),
      node.drained ? h('span', {class: 'badge drained'}, 'drained') : null,
      h('span', {class: node.reachable ? 'state running' : 'state unknown'}, node.reachable ? 'reachable' : 'unreachable')),
    h('p', {class: 'soft'}, [node.address, node.version, node.name === cluster.self && 'serves this page'].filter(Boolean).join(' · ')),
    node.reachable ? [
      gauge('CPU', node.usedCpus, node.cpus, `${counted(node.usedCpus, 'vCPU')} on ${counted(node.cpus, 'CPU')}`),
      gauge('Memory', used, node.memoryBytes, `${bytes(node.freeMemoryBytes)} free of ${bytes(node.memoryBytes)}`),
    ] : h('p', {}, 'The node does not answer. Its VMs may still be running.'),
    vmTable(node, cluster, vms),
    aside.map(asideCopy(node)),
    cluster.quorum && may('admin') ? h('div', {class: 'bar'},
      node.reachable ? button('Drain', () => drainDialog(node)) : null,
      node.drained ? button('Undrain', undrain) : null) : null);
}

async function addNode() {
  const {token, expires} = await send('POST', '/v1/cluster/tokens', {});
  const dialog = modal('Add a node', () => dialog.close(),
    h('p', {class: 'wide'}, `Run this on the new host. The token works once, until ${new Date(expires).toLocaleTimeString()}.`),
    h('pre', {class: 'wide commands token', tabindex: 0}, `queztl cluster join ${token}`),
    h('div', {class: 'wide bar'}, h('button', {class: 'main'}, 'Close')));
}

const noQuorum = () => h('p', {class: 'card warning', role: 'alert'},
  'This node cannot reach a majority of the voters. VMs keep running, but the cluster accepts no changes.');

/** The page. */
export async function nodes(gone) {
  const add = button('Add node', addNode, 'main');
  const content = h('div');
  const mark = withReserved('vms');
  // The other nodes are asked for these, and the page does not wait for a silent one.
  let aside = new Map();
  keepCurrent(async () => [await send('GET', '/v1/cluster/aside')], (copies) => {
    const before = JSON.stringify([...aside]);
    aside = new Map(Object.entries(copies));
    if (JSON.stringify([...aside]) !== before) {
      changed();
    }
  }, 10000, gone).catch(console.warn);
  const load = async () => {
    const [cluster, vms] = await Promise.all([send('GET', '/v1/cluster'), send('GET', '/v1/vms?all=true').then(mark)]);
    // Free memory changes all the time, and a redraw takes the focus.
    const coarse = cluster.nodes.map((node) => ({...node, freeMemoryBytes: bytes(node.freeMemoryBytes)}));
    return [{cluster, vms}, [{...cluster, nodes: coarse}, vms.map((vm) => ({...vm, uptimeSeconds: 0, checkpoint: null})), [...aside]]];
  };
  await keepCurrent(load, ({cluster, vms}) => {
    add.hidden = !cluster.quorum;
    content.replaceChildren(cluster.member
      ? h('div', {}, cluster.quorum ? null : noQuorum(), h('div', {class: 'nodes'}, cluster.nodes.map((node) => card(node, cluster, vms, aside.get(node.name)))))
      : noCluster());
  }, 2000, gone);
  return [heading('Nodes', forRole('admin', add)), content];
}
