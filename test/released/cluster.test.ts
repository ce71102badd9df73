// Tests that a cluster starts on a released version's data and keeps its transactions, credentials and ACLs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Producer } from '../../src/client/producer/producer.ts';
import { ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { type ScramCredentials, scramSecurity } from '../harness/cluster/sasl-listeners.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { retryUntilPasses } from '../harness/wait.ts';
import { ANNA, BERT, LEDGER, type ReleasedCluster, SecuredCluster } from './cluster-content.ts';
import { FORMATS, unpackDirectories } from './fixtures.ts';

// The first data format predates multi-node clusters, so it has no cluster archive.
for (const { format, commit } of FORMATS.slice(1))
  test(`a cluster serves the data of format ${format} (${commit.slice(0, 7)})`, async (t) => {
    const directory = temporaryDirectory('released');
    const { content, token } = unpackDirectories<ReleasedCluster>(format, 'cluster', directory.path);
    const cluster = await SecuredCluster.prepare(t, ODRADEK_NODE, directory.path);
    t.after(directory.remove);
    await cluster.nodes.start();
    await cluster.waitForIsrSize(3);

    await t.test('clients read the same content as from the released version', async () => {
      // A new leader exposes its records once the followers have fetched.
      await retryUntilPasses(async () => assert.deepEqual(await cluster.read(), content));
    });

    await t.test('a new producer aborts the open transaction and commits its own', async () => {
      const producer = producerOf(cluster, ANNA, 'open');
      await producer.begin();
      for (let partition = 0; partition < LEDGER.numPartitions; partition++)
        await producer.send({ topic: LEDGER.name, partition, key: 'new', value: 'new' });
      await producer.commit();
      // The 'blocked' record was committed after the open transaction began, so it becomes visible once that
      // transaction is aborted.
      const expected = keysOf(content.committed).map((keys) => [...keys, 'blocked', 'new']);
      await retryUntilPasses(async () =>
        assert.deepEqual(keysOf(await cluster.records('read_committed')), expected),
      );
    });

    await t.test('passwords, tokens and DENY ACLs still apply', async () => {
      const send = (credentials: ScramCredentials) =>
        producerOf(cluster, credentials).send({ topic: LEDGER.name, value: 'x' });
      await send(token);
      await assert.rejects(send(BERT), /TOPIC_AUTHORIZATION_FAILED/);
      await assert.rejects(send({ ...ANNA, password: 'replaced' }), /SASL_AUTHENTICATION_FAILED/);
    });
  });

function producerOf(
  cluster: SecuredCluster,
  credentials: ScramCredentials,
  transactionalId?: string,
): Producer {
  const options = { bootstrap: cluster.saslBootstrap, security: scramSecurity(credentials) };
  return cluster.closeWithCluster(
    new Producer(cluster.ports, transactionalId === undefined ? options : { ...options, transactionalId }),
  );
}

function keysOf(partitions: readonly (readonly string[])[]): (string | undefined)[][] {
  return partitions.map((lines) => lines.map((line) => line.split(' ')[1]));
}
