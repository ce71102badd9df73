// Three combined nodes keep the metadata log and all replicas on small volumes, which fill up together.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { expectErrors } from '../../harness/error-guard.ts';
import { mountSmallDisk } from '../../harness/faults/mounts.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

expectErrors(/ENOSPC/);

const IDS = [1, 2, 3];
const VOLUME_MEGABYTES = 16;
const WAIT = { timeoutMs: 45_000, intervalMs: 200 };

/** Returns null if the volumes cannot be mounted. */
async function startOnSmallVolumes(t: TestContext) {
  const parent = temporaryDirectory('full-volumes');
  const cluster = await NodeCluster.prepare(t, {
    nodes: IDS.map((id) => ({ id, roles: 'broker,controller', program: ODRADEK_NODE })),
    voters: 'configured',
    directory: parent.path,
    // A full volume must not wait for the delay.
    settings: { 'min.insync.replicas': '2', 'log.segment.delete.delay.ms': '3600000' },
  });
  const unmounts = cluster.nodes.map((node) => mountSmallDisk(t, node.dataDirectory, VOLUME_MEGABYTES));
  const { ports, close } = realPorts();
  const options = { bootstrap: cluster.bootstrap.split(',') };
  const admin = new Admin(ports, options);
  const [flood, producer] = [new Producer(ports, options), new Producer(ports, options)];
  t.after(async () => {
    for (const client of [admin, flood, producer]) client.close();
    await close();
    for (const unmount of unmounts) unmount?.();
    parent.remove();
  });
  if (unmounts.includes(null)) return null;
  await cluster.format();
  await cluster.start();
  const assignments = IDS.map((_, i) => ({
    partitionIndex: i,
    brokerIds: [...IDS.slice(i), ...IDS.slice(0, i)],
  }));
  await admin.createTopics(['big', 'kept'].map((name) => ({ name, assignments })));
  return { cluster, admin, flood, producer };
}

test('three nodes whose volumes all fill keep their quorum, and deleting a topic restores writes', async (t) => {
  const started = await startOnSmallVolumes(t);
  if (started === null) return;
  const { cluster, admin, flood, producer } = started;
  const writeKept = async (value: string): Promise<number[]> => {
    const sent = await Promise.all(
      IDS.map((_, partition) => producer.send({ topic: 'kept', partition, value })),
    );
    return sent.map(({ offset }) => offset);
  };
  assert.deepEqual(await writeKept('before'), [0, 0, 0]);

  const value = Buffer.alloc(16_000);
  for (let i = 0; i < VOLUME_MEGABYTES * 100; i++)
    flood.produce({ topic: 'big', partition: i % 3, value }, () => {});
  await eventually(
    'every node rejects produce requests',
    () => cluster.nodes.every(({ process }) => process.lines.some(isEvent('log_dir.full'))),
    WAIT,
  );
  flood.close();

  // Another program takes the rest, and the nodes must then restart and elect a controller.
  assert.ok(cluster.nodes.every(({ process }) => process.running));
  await cluster.kill();
  const fillers = cluster.nodes.map(({ dataDirectory }) => join(dataDirectory, 'filler'));
  for (const path of fillers)
    assert.throws(() => writeFileSync(path, Buffer.alloc(VOLUME_MEGABYTES << 20)), { code: 'ENOSPC' });
  await cluster.start();

  const [deletion] = await admin.deleteTopics(['big']);
  assert.equal(deletion?.error, null);
  assert.deepEqual(await writeKept('x'.repeat(1_000_000)), [1, 1, 1]);
  await eventually(
    'every replica is in sync',
    async () => (await admin.describeTopics(['kept']))[0]?.partitions.every(({ isr }) => isr.length === 3),
    WAIT,
  );
  assert.ok(cluster.nodes.every(({ process }) => process.running));
});
