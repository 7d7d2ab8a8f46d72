// The running and recent tasks of the cluster's daemons, and its migrations.
import {send, stepOf} from './api.js';
import {actionButton, list, titled} from './list.js';
import {cancelMigration, migrationFraction, migrationText} from './migration.js';
import {ago, date, fill, h, heading, keepCurrent} from './page.js';
import {may} from './roles.js';
import {plain, sentence} from './wording.js';

/** Of requests, and as many of schedules. */
const SHOWN_ENDED = 100;
const COLOURS = {running: 'starting', done: 'ready', incomplete: 'degraded', failed: 'damaged', cancelled: ''};

const CANCEL = {title: 'Cancel', applies: (task) => task.state === 'running' && task.migration,
  run: (task) => cancelMigration(task.migration.vm)};

function progress(task) {
  if (task.state !== 'running') {
    return h('span', {class: ['failed', 'incomplete'].includes(task.state) ? 'bad' : ''}, sentence(task.summary));
  }
  return [h('progress', {'aria-label': 'Progress', value: migrationFraction(task.migration)}),
    h('small', {}, task.migration?.phase ? migrationText(task.migration) : stepOf(task))];
}

const warned = (task) => task.state === 'done' && task.warnings.length > 0;
const stateText = (task) => (warned(task) ? 'done, with warnings' : task.state);

const COLUMNS = [
  {title: 'Task', value: (task) => `${task.kind} ${task.subject}`, cell: (task) => titled(task.kind, task.subject)},
  {title: 'State', value: stateText, cell: (task) => h('span', {class: `state ${warned(task) ? 'paused' : COLOURS[task.state]}`}, stateText(task))},
  {title: 'Who', value: (task) => `${task.who ?? ''} ${task.node ?? ''}`, cell: (task) => [task.who, task.node && h('small', {}, `on ${task.node}`)]},
  {title: 'Begun', value: (task) => task.begun, cell: (task) => task.begun && h('span', {title: date(task.begun)}, ago(task.begun))},
  {title: 'Result', kind: 'text', value: (task) => [task.summary ?? task.progress, ...task.warnings].join(' '),
    cell: (task) => [progress(task), ...task.warnings.map((text) => h('small', {class: 'warned'}, `Warning: ${plain(text)}`))].flat()},
  {kind: 'actions', cell: (task) => actionButton(CANCEL, task)},
];

function rows(tasks, cluster) {
  const all = tasks.map((task) => ({...task, id: `${task.node}/${task.id}`, name: task.subject}))
    .sort((a, b) => Date.parse(b.begun) - Date.parse(a.begun));
  const running = all.filter((task) => task.state === 'running');
  // Those of commands, of other nodes and of the scheduler.
  const migrations = cluster.migrations.filter(({vm}) => !running.some((task) => task.migration?.vm === vm))
    .map(({id, vm, source, target}) =>
      ({id, kind: 'migrate', subject: vm, state: 'running', migration: {vm: id}, progress: `from ${source} to ${target}`, warnings: []}));
  const ended = all.filter((task) => task.state !== 'running');
  const newest = [...Map.groupBy(ended, (task) => task.who.startsWith('schedule ')).values()].flatMap((some) => some.slice(0, SHOWN_ENDED));
  return [...running, ...migrations, ...ended.filter((task) => newest.includes(task))];
}

/** The page. */
export async function tasks(gone) {
  const table = list('tasks', {columns: COLUMNS, empty: 'No tasks yet. Starts, pulls, snapshots, backups and migrations appear here.'});
  const notes = h('div');
  let elsewhere = [];
  if (may('admin')) {
    // The page does not wait for a silent node.
    keepCurrent(async () => [await send('GET', '/v1/cluster/tasks')], (others) => {
      elsewhere = others.tasks;
      fill(notes, others.silentNodes.map((node) => h('p', {class: 'card warning'}, `The node ${node} does not list its tasks.`)));
    }, 3000, gone).catch(console.warn);
  }
  const load = async () => [await Promise.all([send('GET', '/v1/tasks?brief=true'), send('GET', '/v1/cluster')])];
  await keepCurrent(load, ([own, cluster]) => table.show(rows([...own, ...elsewhere], cluster)), 1000, gone);
  return [heading('Tasks'), notes, table.element];
}
