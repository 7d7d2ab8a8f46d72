// The list of VMs, and the form that creates one.
import {send, task} from './api.js';
import {button, bytes, field, h, keepCurrent, modal, notify, span, split, stopped, vmLink} from './page.js';

const lines = (text) => text.split('\n').map((line) => line.trim()).filter(Boolean);

const remark = (vm) => vm.reason
  ?? (vm.ended ? `status ${vm.status}, ${span((Date.now() - Date.parse(vm.ended)) / 1000)} ago` : '');

function quickAction(vm) {
  if (!vm.id || !vm.pid && !stopped(vm)) {
    return '';
  }
  const [title, what] = vm.pid ? ['Stop', 'stop'] : ['Start', 'start'];
  return button(title, () => task(`/v1/vms/${vm.id}/${what}`, undefined, () => {}));
}

function table(all) {
  const clustered = all.some((vm) => vm.node);
  const heads = [['Name', ''], ['State', ''], clustered && ['Node', ''], ['CPUs', 'number optional'],
    ['Memory', 'number optional'], ['', 'optional'], ['', '']].filter(Boolean);
  const row = (vm) => h('tr', {},
    h('td', {}, vmLink(vm, all)),
    h('td', {}, h('span', {class: `state ${vm.state}`}, vm.state)),
    clustered ? h('td', {}, vm.node ?? '') : null,
    h('td', {class: 'number optional'}, vm.cpus ?? ''),
    h('td', {class: 'number optional'}, bytes(vm.memoryBytes)),
    h('td', {class: 'optional'}, vm.pid ? `for ${span(vm.uptimeSeconds)}` : remark(vm)),
    h('td', {class: 'number'}, quickAction(vm)));
  return h('table', {},
    h('thead', {}, h('tr', {}, heads.map(([text, kind]) => h('th', {class: kind, scope: 'col'}, text)))),
    h('tbody', {}, all.map(row)));
}

/** The page. */
export async function machines(gone) {
  const empty = h('div', {class: 'empty'},
    h('p', {}, 'No VMs yet.'), button('Create one', create, 'main'));
  const card = h('div', {class: 'card'});
  const load = async () => {
    const all = await send('GET', '/v1/vms?all=true');
    return [all, all.map((vm) => ({...vm, uptimeSeconds: 0, checkpoint: null}))];
  };
  await keepCurrent(load, (all) => card.replaceChildren(all.length ? table(all) : empty), 5000, gone);
  return [h('div', {class: 'bar'}, h('h1', {}, 'VMs'), button('Create VM', create, 'main')), card];
}

const nodeField = (nodes) => field('Node', h('select', {name: 'node'},
  h('option', {value: ''}, 'any, by free CPU and memory'),
  nodes.map((node) => h('option', {value: node.name, disabled: !node.reachable || node.drained}, node.name))), true);

async function create() {
  const nodes = await send('GET', '/v1/nodes');
  const input = (name, attributes) => h('input', {name, autocomplete: 'off', ...attributes});
  const status = h('p', {class: 'wide', role: 'alert'});
  const submit = h('button', {class: 'main'}, 'Create');
  const showStatus = (text, bad) => {
    status.textContent = text;
    status.classList.toggle('bad', bad);
    status.scrollIntoView({block: 'nearest'});
  };
  // The form stays until the VM exists, so that a mistake loses nothing that was typed.
  const dialog = modal('Create VM', async (data) => {
    submit.disabled = true;
    try {
      showStatus('Creating the VM …', false);
      const vm = await task('/v1/vms', request(data),
        (progress) => showStatus(progress ?? 'Creating the VM …', false));
      dialog.close();
      location.hash = `#/vm/${encodeURIComponent(vm.name)}`;
    } catch (error) {
      (dialog.open ? showStatus : notify)(error.message, true);
    } finally {
      submit.disabled = false;
    }
  },
    field('Image', input('image', {placeholder: 'alpine:3.20, debian; empty for the stock guest', autofocus: true}), true),
    field('Name', input('name', {placeholder: 'generated', pattern: '[A-Za-z0-9][A-Za-z0-9_.\\-]{0,62}'})),
    field('Command', input('command', {placeholder: "the image's default"})),
    field('CPUs', input('cpus', {type: 'number', min: 1, max: 254, value: 1})),
    field('Memory', input('memory', {value: '512M', required: true})),
    field('Published ports, such as 8080:80', input('ports', {placeholder: '8080:80 2222:22'})),
    field('Restart policy', h('select', {name: 'restart'},
      ['no', 'on-failure', 'always', 'unless-stopped'].map((each) => h('option', {}, each)))),
    nodes.length ? nodeField(nodes) : null,
    field('Volumes, such as /home/me/site:/srv:ro, one per line', h('textarea', {name: 'volumes', rows: 2}), true),
    field('Environment variables, such as NAME=value, one per line', h('textarea', {name: 'environment', rows: 2}), true),
    status,
    h('div', {class: 'wide bar'},
      submit,
      h('button', {type: 'button', click: () => dialog.close()}, 'Cancel')));
}

function request(data) {
  const text = (name) => (data.get(name) ?? '').trim();
  const body = {
    cpus: Number(text('cpus')), memory: text('memory'), restart: text('restart'), tty: true,
    ports: split(text('ports')), volumes: lines(text('volumes')),
  };
  for (const name of ['image', 'name', 'node']) {
    if (text(name)) {
      body[name] = text(name);
    }
  }
  if (text('command')) {
    // The command is a shell line, passed on as typed.
    body.command = body.image ? ['/bin/sh', '-c', text('command')] : [text('command')];
  }
  const variables = lines(text('environment')).map((line) => line.match(/^([^=]+)=(.*)$/)).filter(Boolean);
  if (variables.length) {
    body.environment = Object.fromEntries(variables.map(([, name, value]) => [name, value]));
  }
  return body;
}
