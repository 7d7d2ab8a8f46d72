// The dialogs that migrate a VM and drain a node.
import {send, task} from './api.js';
import {bytes, changed, h, modal, notify, report} from './page.js';
import {reword} from './wording.js';

const PHASES = {
  'checking': 'Checking the target',
  'content': 'Copying the image and files',
  'preparing': 'Preparing the target',
  'pre-copy': 'Copying memory and disks',
  'switching': 'Switching over',
  'post-copy': 'Running at the target; copying the rest of its memory',
};

/** Cancels the migration of a VM, which keeps running at its source. */
export const cancelMigration = (vm) => send('POST', `/v1/vms/${encodeURIComponent(vm)}/cancel-migration`);

/** Nothing remains until the source has measured its memory. */
const totalBytes = (now) => (now?.remainingBytes > 0 ? now.sentBytes + now.remainingBytes : 0);

/** How much of a migration is done, from 0 to 1; null if that is unknown. */
export const migrationFraction = (now) => (totalBytes(now) > 0 ? now.sentBytes / totalBytes(now) : null);

/** The phase and the figures of a migration. */
export const migrationText = (now) => [
  now ? PHASES[now.phase] ?? now.phase : 'Starting',
  totalBytes(now) > 0 && `${bytes(now.sentBytes)} of ${bytes(totalBytes(now))}`,
  now?.round > 1 && `round ${now.round}`,
  now?.throttlePercent > 0 && `guest slowed by ${now.throttlePercent} %`,
].filter(Boolean).join(' · ');

/** A progress bar with a line of text, which also shows the result or the error. */
function progressView() {
  const bar = h('progress', {class: 'wide', hidden: true, 'aria-label': 'Progress'});
  const line = h('p', {class: 'wide', role: 'alert'});
  const say = (text, bad = false) => {
    bar.hidden = true;
    line.textContent = reword(text, line.closest('dialog')).text;
    line.classList.toggle('bad', bad);
  };
  const show = (now, prefix = '') => {
    say(prefix + migrationText(now));
    bar.hidden = false;
    if (totalBytes(now) > 0) {
      bar.value = migrationFraction(now);
    } else {
      bar.removeAttribute('value');
    }
  };
  return {elements: [bar, line], say, show};
}

/** The other nodes with the most free memory first, and then the VM's own. */
function targets(vm, nodes) {
  const usable = (node) => node.reachable && !node.drained;
  const others = nodes.filter((node) => node.name !== vm.node)
    .sort((a, b) => usable(b) - usable(a) || b.freeMemoryBytes - a.freeMemoryBytes);
  const note = (node) => {
    if (!node.reachable) {
      return 'unreachable';
    }
    return node.drained ? 'drained' : `${bytes(node.freeMemoryBytes)} free`;
  };
  return [
    ...others.map((node) => h('option', {value: node.name, disabled: !usable(node)}, `${node.name} (${note(node)})`)),
    vm.pid ? h('option', {value: vm.node}, `${vm.node} (the same node, in a new process)`) : null,
  ];
}

/** Opens the dialog that migrates a VM. Closing it does not cancel the migration. */
export async function migrateDialog(vm) {
  const target = h('select', {name: 'node', required: true}, targets(vm, await send('GET', '/v1/nodes')));
  const postCopy = h('input', {type: 'checkbox', name: 'postCopy'});
  const limit = h('input', {type: 'number', name: 'bandwidth', min: 1, placeholder: 'none'});
  const view = progressView();
  const submit = h('button', {class: 'main'}, 'Migrate');
  const check = h('button', {type: 'button', click: () => run(true)}, 'Check');
  const cancel = h('button', {type: 'button', class: 'bad', hidden: true,
    click: () => cancelMigration(vm.id).catch((error) => notify(error.message, true))}, 'Cancel migration');
  const tell = (text, bad) => (dialog.open ? view.say : notify)(text, bad);
  const run = async (onlyCheck) => {
    const controls = [target, limit, postCopy, submit, check];
    controls.forEach((each) => { each.disabled = true; });
    cancel.hidden = onlyCheck;
    view.show(null);
    try {
      const body = {node: target.value, postCopy: postCopy.checked, check: onlyCheck, bytesPerSecond: Math.round(limit.value * 2 ** 20)};
      const done = await task(`/v1/vms/${vm.id}/migrate`, body, (_, now) => view.show(now.migration), 0);
      if (onlyCheck) {
        tell(done.summary, false);
      } else {
        dialog.close();
        report(done);
      }
    } catch (error) {
      tell(error.message, true);
    } finally {
      controls.forEach((each) => { each.disabled = false; });
      cancel.hidden = true;
      changed();
    }
  };
  const dialog = modal(`Migrate ${vm.name}`, () => run(false),
    h('label', {}, `From ${vm.node} to`, target),
    h('label', {}, 'Bandwidth limit in MiB/s', limit),
    vm.pid ? h('label', {class: 'wide choice'}, postCopy,
      'Post-copy: switch over early. Faster for a busy guest, but the VM is lost if either node fails meanwhile.') : null,
    view.elements,
    h('div', {class: 'wide bar'}, submit, check, cancel, h('button', {type: 'button', click: () => dialog.close()}, 'Close')));
}

/** Opens the dialog that drains a node. */
export function drainDialog(node) {
  const view = progressView();
  const submit = h('button', {class: 'main'}, 'Drain');
  let current = null;
  // Cancelling one of its migrations ends the drain.
  const cancel = h('button', {type: 'button', class: 'bad', hidden: true,
    click: () => cancelMigration(current).catch((error) => notify(error.message, true))}, 'Cancel drain');
  const show = (_, {migration}) => {
    current = migration?.vm;
    cancel.hidden = !current;
    view.show(migration, current ? `${current}: ` : '');
  };
  const run = async () => {
    submit.disabled = true;
    view.show(null);
    try {
      report(await task(`/v1/nodes/${encodeURIComponent(node.name)}/drain`, {}, show, 0));
    } catch (error) {
      notify(error.message, true); // beside its warnings, which name what has stayed
    } finally {
      dialog.close();
      changed();
    }
  };
  const dialog = modal(`Drain ${node.name}`, run,
    h('p', {class: 'wide'}, `The VMs of ${node.name} migrate to the other nodes, and it gets no new ones until you undrain it.`),
    view.elements,
    h('div', {class: 'wide bar'}, submit, cancel, h('button', {type: 'button', click: () => dialog.close()}, 'Close')));
}
