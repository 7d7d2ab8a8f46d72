// Generates a client from openapi.json in this folder, and uses it. The arguments are a daemon's URL and a token.
import assert from 'node:assert/strict';
import {randomBytes} from 'node:crypto';
import {writeFileSync} from 'node:fs';
import {resolve} from 'node:path';
import {generateApi} from 'swagger-typescript-api';
import ts from 'typescript';

const [baseUrl, token] = process.argv.slice(2);
const [{fileContent}] = (await generateApi({input: resolve('openapi.json'), name: 'client.ts', output: false, silent: true})).files;
assert.match(fileContent, /interface SpecDiskConfig/);
writeFileSync('client.mjs', ts.transpile(fileContent, {module: 'esnext', target: 'es2022'}));
const {Api} = await import('./client.mjs');
const api = new Api({baseUrl, baseApiParams: {headers: {Authorization: `Bearer ${token}`}}});
// This generator has no encoder for bytes.
const binary = {type: 'application/octet-stream'};
api.contentFormatters[binary.type] = (bytes) => bytes;

const vm = 'generated';
const read = async (query) => Buffer.from(await (await api.v1.readFile(vm, query)).arrayBuffer());
const spec = {version: 1, memoryBytes: 128 * 2 ** 20, tty: true, devices: [{kind: 'agent'}]};
assert.equal((await api.v1.createVm({name: vm, spec}, {wait: 600})).data.state, 'done');

const name = "it's $a file";
const path = `/tmp/${name}`;
const content = randomBytes(1 << 20);
await api.v1.writeFile(vm, {path}, Buffer.from('replaced'), binary);
await api.v1.writeFile(vm, {path}, content, binary);
assert.ok(content.equals(await read({path})));
await api.v1.writeFile(vm, {path: '/', archive: true}, await read({path, archive: true}), binary);
assert.ok(content.equals(await read({path: `/${name}`})));
await assert.rejects(read({path: '/missing'}), (response) => response.status === 404);
await assert.rejects(api.v1.writeFile(vm, {path: '/tmp'}, Buffer.from('a'), binary), (response) => response.status === 409);

await api.v1.deleteVm(vm, {force: true});
await assert.rejects(api.v1.getVm(vm), (response) => response.status === 404);
