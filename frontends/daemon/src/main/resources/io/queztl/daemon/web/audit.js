// The newest entries of the audit log.
import {send} from './api.js';
import {list, titled} from './list.js';
import {date, fill, h, heading, keepCurrent} from './page.js';

const COLUMNS = [
  {title: 'Who', value: (entry) => `${entry.who} ${entry.from} ${entry.node ?? ''}`,
    cell: (entry) => titled(entry.who, entry.from + (entry.node ? ` to ${entry.node}` : ''))},
  {title: 'Time', value: (entry) => entry.time, cell: (entry) => date(entry.time)},
  {title: 'Action', value: (entry) => entry.action},
  {title: 'Subject', kind: 'text', value: (entry) => `${entry.subject} ${entry.message ?? ''}`,
    cell: (entry) => [entry.subject, entry.message && h('small', {title: entry.message}, entry.message)]},
  {title: 'Result', value: (entry) => entry.result, cell: (entry) => h('span', {class: entry.result === 'done' ? 'soft' : 'bad'}, entry.result)},
];

/** The page. */
export async function audit(gone) {
  const table = list('entries', {columns: COLUMNS, empty: 'Nothing has been changed or refused yet.'});
  const notes = h('div');
  await keepCurrent(async () => [await send('GET', '/v1/audit?limit=500')], ({entries, silentNodes}) => {
    fill(notes, silentNodes.map((node) => h('p', {class: 'card warning'}, `The node ${node} does not answer, so its entries are missing.`)));
    table.show(entries.map((entry, id) => ({...entry, id})).reverse());
  }, 10000, gone);
  return [heading('Audit log'), notes, table.element];
}
