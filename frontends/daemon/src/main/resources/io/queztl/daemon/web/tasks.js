// The daemon's running and recent tasks, and the cluster's migrations.
import {send} from './api.js';
import {actionButton, list, titled} from './list.js';
import {cancelMigration, migrationFraction, migrationText} from './migration.js';
import {ago, date, h, heading, keepCurrent} from './page.js';

const SHOWN_ENDED = 100;
const STATES = {running: 'starting', done: 'ready', failed: 'damaged'};

const CANCEL = {title: 'Cancel', applies: (task) => task.state === 'running' && task.migration,
  run: (task) => cancelMigration(task.migration.vm)};

function progress(task) {
  if (task.state !== 'running') {
    return task.problem && h('span', {class: 'bad'}, task.problem.detail);
  }
  return [h('progress', {'aria-label': 'Progress', value: migrationFraction(task.migration)}),
    h('small', {}, task.migration?.phase ? migrationText(task.migration) : task.progress)];
}

const COLUMNS = [
  {title: 'Task', value: (task) => `${task.kind} ${task.name ?? ''}`, cell: (task) => titled(task.kind, task.name)},
  {title: 'State', value: (task) => task.state, cell: (task) => h('span', {class: `state ${STATES[task.state]}`}, task.state)},
  {title: 'Who', value: (task) => task.who},
  {title: 'Begun', value: (task) => task.begun, cell: (task) => task.begun && h('span', {title: date(task.begun)}, ago(task.begun))},
  {title: 'Progress', kind: 'text', value: (task) => task.problem?.detail ?? task.progress, cell: progress},
  {kind: 'actions', cell: (task) => actionButton(CANCEL, task)},
];

async function load() {
  const [all, cluster] = await Promise.all([send('GET', '/v1/tasks?brief=true'), send('GET', '/v1/cluster')]);
  const tasks = all.map((task) => ({...task, name: task.vmName ?? task.migration?.vm})).reverse();
  const running = tasks.filter((task) => task.state === 'running');
  // Those of commands, of other nodes and of the scheduler.
  const migrations = cluster.migrations.filter(({vm}) => !running.some((task) => task.migration?.vm === vm))
    .map(({id, vm, source, target}) =>
      ({id, kind: 'migrate', name: vm, state: 'running', migration: {vm: id}, progress: `from ${source} to ${target}`}));
  return [[...running, ...migrations, ...tasks.filter((task) => task.state !== 'running').slice(0, SHOWN_ENDED)]];
}

/** The page. */
export async function tasks(gone) {
  const table = list('tasks', {columns: COLUMNS, empty: 'No tasks yet. Starts, pulls, snapshots, backups and migrations appear here.'});
  await keepCurrent(load, table.show, 1000, gone);
  return [heading('Tasks'), table.element];
}
