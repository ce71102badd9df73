// At startup, a node warns about listeners that accept unauthenticated connections from other machines.
import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import process from 'node:process';
import { test } from 'node:test';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';

/** Returns the stderr lines of `odradek start --check`. */
async function warningsOf(...extraArgs: readonly string[]): Promise<string[]> {
  const args = [ODRADEK_PROGRAM, 'start', '--check', ...extraArgs];
  const { stderr } = await run(process.execPath, args, { timeoutMs: 10_000 });
  return stderr.split('\n').slice(0, -1);
}

test('prints one warning with a remedy for each exposed listener', async () => {
  const [line = '', ...otherLines] = await warningsOf('--set', 'listeners=PLAINTEXT://:9092');
  assert.equal(
    line,
    'odradek: Listener PLAINTEXT://:9092 accepts unauthenticated connections from other machines; map PLAINTEXT to SASL_SSL (or to SSL with ssl.client.auth=required) in listener.security.protocol.map, or ' +
      'listen on 127.0.0.1',
  );
  assert.deepEqual(otherLines, []);
  const nodes = await warningsOf('--nodes', '3', '--set', 'listeners=PLAINTEXT://:9092');
  assert.deepEqual(
    nodes.map((warning) => /PLAINTEXT:\/\/:(\d+) accepts/.exec(warning)?.[1]),
    ['9092', '9093', '9094'],
  );
});

test('does not warn about loopback listeners, including localhost, or authenticated listeners', async () => {
  assert.deepEqual(await warningsOf(), []);
  assert.deepEqual(await warningsOf('--nodes', '3'), []);
  assert.deepEqual(await warningsOf('--set', 'listeners=PLAINTEXT://localhost:9092'), []);
  assert.deepEqual(await warningsOf('--secure'), []);
  assert.deepEqual(await warningsOf('--secure', '--nodes', '3', '--set', 'listeners=SSL://:9092'), []);
  // Whether the host name resolves to a loopback address depends on the machine.
  const named = await warningsOf('--set', `listeners=PLAINTEXT://${hostname()}:9092`);
  assert.ok(named.length <= 1, named.join('\n'));
});
