// The list of tokens.
import {send} from './api.js';
import {field, form, hint, input, select} from './form.js';
import {actionButton, list, titled} from './list.js';
import {ago, button, date, h, heading, keepCurrent, modal} from './page.js';

const REVOKE = {title: 'Revoke', warning: 'Clients with a revoked token are disconnected.',
  run: (token) => send('DELETE', `/v1/tokens/${encodeURIComponent(token.name)}`)};

/** Shows a new token. */
export function reveal({token, secret}) {
  const dialog = modal(`Token ${token.name}`, () => dialog.close(),
    hint('Copy it now. It cannot be shown again.'), h('code', {class: 'wide secret'}, secret),
    h('footer', {class: 'wide'}, h('button', {class: 'main'}, 'Done')));
}

const issue = async ({name, role, days}) => reveal(await send('POST', '/v1/tokens', {name, role, validSeconds: days * 86400}));

const create = () => form('Create token', 'Create', issue,
  field('Name', input('name', {required: true}), true),
  field('Role', select('role', ['viewer', 'operator', 'admin'])),
  field('Expires', select('days', [[1, 'in a day'], [30, 'in 30 days'], [90, 'in 90 days'], [365, 'in a year'], [0, 'never']], 90)),
  hint("A viewer reads. An operator also runs VMs that reach nothing of the host. An admin has all rights of the daemon's user."));

const COLUMNS = [
  {title: 'Name', value: (token) => token.name, cell: (token) => titled(token.name)},
  {title: 'Role', value: (token) => token.role},
  {title: 'Created', value: (token) => token.created, cell: (token) => ago(token.created)},
  {title: 'Expires', value: (token) => token.expires ?? 'never',
    cell: (token) => (Date.parse(token.expires) < Date.now() ? h('span', {class: 'bad'}, 'expired') : date(token.expires) ?? 'never')},
  {kind: 'actions', cell: (token) => actionButton(REVOKE, token)},
];

/** The page. */
export async function tokens(gone) {
  const table = list('tokens', {columns: COLUMNS, bulk: [REVOKE], empty: 'No tokens yet. Give each person and program its own.'});
  const load = async () => [(await send('GET', '/v1/tokens')).map((token) => ({...token, id: token.name + token.created}))];
  await keepCurrent(load, table.show, 10000, gone);
  return [heading('Tokens', button('Create token', create, 'main')), table.element];
}
