/** Checks that an installation contains everything that the console and the schema registry load. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { jsonClient } from '../../harness/gateway/in-process.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { eventually } from '../../harness/wait.ts';

export const GATEWAY_FLAGS = ['--console-port', '0', '--schema-registry-port', '0'];

const SCHEMAS = {
  avsc: '{"type":"record","name":"Order","fields":[{"name":"id","type":"string"}]}',
  proto: 'syntax = "proto3"; message Order { string id = 1; }',
  json: '{"type":"object","properties":{"id":{"type":"string","pattern":"^a"}}}',
};
const VALUE = { id: 'a-1' };

/**
 * @param node started with `GATEWAY_FLAGS`
 * @param odradek runs the installed CLI
 * @returns the console's URL
 */
export async function checkGateway(
  node: BrokerProcess,
  odradek: (...args: string[]) => Promise<{ readonly stdout: string }>,
  directory: string,
): Promise<string> {
  const findLine = () => node.lines.find(isEvent('gateway.ready'));
  await eventually('the gateway is ready', findLine, { timeoutMs: 30_000 });
  const urls = JSON.parse(findLine() ?? '');
  for (const [path, content] of [
    ['', /src="app.js"/],
    ['app.js', /Overview/],
    ['app.css', /color/],
  ] as const)
    assert.match(await (await fetch(urls.console + path)).text(), content);
  const api = jsonClient(`${urls.console}api/v1`);
  const registry = ['--schema-registry-url', urls.schemaRegistry];
  assert.equal((await api('POST', '/topics', { name: 'typed' })).status, 200);
  for (const [extension, schema] of Object.entries(SCHEMAS)) {
    const file = join(directory, `order.${extension}`);
    writeFileSync(file, schema);
    await odradek('schemas', 'register', extension, file, ...registry);
    const value = { encoding: 'schema', subject: extension, data: JSON.stringify(VALUE) };
    assert.equal((await api('POST', '/topics/typed/records', { records: [{ value }] })).status, 200);
  }
  const { stdout } = await odradek('consume', 'typed', '--decode', '-b', node.bootstrap, ...registry);
  assert.deepEqual(
    stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
    [VALUE, VALUE, VALUE],
  );
  return urls.console;
}
