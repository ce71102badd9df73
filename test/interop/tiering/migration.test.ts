// Migrates a tiered cluster from Apache Kafka to Odradek and back, one node at a time and under load. Kafka's
// plugin uses a directory, which Odradek reaches through rclone's S3 server.
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { alterReassignments } from '../../../src/client/admin/reassignments.ts';
import { OffsetSpec } from '../../../src/client/list-offsets.ts';
import { rollingRestartWith } from '../../chaos/upgrade.ts';
import {
  kafkaProgram,
  type NodeProgram,
  ODRADEK_NODE,
  smallJvmFlags,
} from '../../harness/cluster/node-program.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { startS3Server } from '../../harness/tiering/s3-servers.ts';
import { s3BrokerSettings } from '../../harness/tiering/s3-settings.ts';
import { pluginSettings, tieredKafkaOrSkip } from '../../harness/tiering/tiered-kafka.ts';
import type { ConsumedRecord } from '../../migration/transaction-load.ts';
import { assertSameRecords, TieredCluster, TOPIC, WAIT } from './tiered-cluster.ts';

const HEAP_MEGABYTES = 400;
const SKIP_UPLOADED = 'follower.fetch.last.tiered.offset.enable';
/** Nodes 1 and 3 run different implementations from the first restart of a migration until the last. */
const HANDOVERS = [
  { partition: 0, from: 1, to: 3 },
  { partition: 1, from: 3, to: 1 },
] as const;
const BYSTANDER = 2;

test('a tiered cluster migrates from Apache Kafka to Odradek and back', async (t) => {
  const tools = await tieredKafkaOrSkip(t);
  const kcat = toolOrSkip(t, 'kcat');
  const store = await startS3Server(t, 'rclone');
  if (tools === null || kcat === null || store === null) return;
  const directory = temporaryDirectory('tiered-migration');
  t.after(directory.remove);
  const kafka = kafkaProgram(tools, smallJvmFlags(HEAP_MEGABYTES));
  const kafkaSettings = await pluginSettings(tools, join(store.directory, store.bucket));
  const odradekSettings = {
    ...Object.fromEntries(Object.keys(kafkaSettings).map((name) => [name, null])),
    ...s3BrokerSettings(store),
  };
  const cluster = await TieredCluster.start(t, {
    directory: directory.path,
    program: kafka,
    settings: { ...kafkaSettings, [SKIP_UPLOADED]: 'true' },
    segmentBytes: 1 << 20,
    producers: 2,
    maxRecordsPerTransaction: 80,
  });
  const { testbed } = cluster;
  const reads: { partition: number; records: ConsumedRecord[] }[] = [];
  const waitForUploads = () => Promise.all([0, 1, 2].map((partition) => waitForUpload(cluster, partition)));
  await waitForUploads();

  for (const [program, settings] of [
    [ODRADEK_NODE, odradekSettings],
    [kafka, {}],
  ] as const) {
    // Each implementation bootstraps an empty follower once with KIP-1023 and once without.
    for (const node of testbed.cluster.nodes)
      node.configure({ ...settings, [SKIP_UPLOADED]: String(node.id === 3) });
    let replacedCount = 0;
    expectNewFollower(cluster, program);
    await rollingRestartWith(testbed, program, cluster.load.history, async () => {
      if (++replacedCount === 1) {
        for (const handover of HANDOVERS) {
          const { partition } = handover;
          expectNewFollower(cluster, testbed.cluster.node(handover.to).program);
          const localStart = await handOverToEmptyReplica(cluster, handover);
          await waitForUpload(cluster, partition);
          const records = await cluster.readWithKcat(kcat, partition);
          assert.ok(records.some(({ offset }) => offset >= localStart));
          reads.push({ partition, records });
        }
      }
      cluster.load.allowAborts(true);
      await testbed.electPreferredLeaders();
      await waitForUploads();
      expectNewFollower(cluster, program);
      cluster.logProgress(`${replacedCount} nodes switched to ${program.name}`);
    });
  }

  const committed = await cluster.finish();
  for (const { partition, records } of reads)
    assertSameRecords(records, committed[partition]?.slice(0, records.length) ?? []);
  cluster.logProgress('all records verified');
});

/**
 * A Kafka follower that skips to a remote segment's end deletes the producer snapshot that it has just
 * downloaded (`truncateFullyAndReloadSnapshots`). If a transaction across that offset aborts, the follower's
 * transaction index omits its earlier records. So no transaction aborts while a Kafka follower catches up.
 */
function expectNewFollower({ load }: TieredCluster, program: NodeProgram): void {
  load.allowAborts(program === ODRADEK_NODE);
}

/** Waits until the leader's current records are only in remote storage, and returns their end offset. */
async function waitForUpload(cluster: TieredCluster, partition: number): Promise<number> {
  const { end } = await cluster.offsets(partition);
  await cluster.waitUntil(
    `the local log of partition ${partition} starts after ${end}`,
    async () => (await cluster.offsets(partition)).localStart > end,
  );
  return end;
}

/**
 * Deletes the replica of node `to`, recreates it from the log and the uploads of node `from`, and makes it
 * the leader. Returns an offset below which the new replica has never had a local record.
 */
async function handOverToEmptyReplica(
  cluster: TieredCluster,
  { partition, from, to }: (typeof HANDOVERS)[number],
): Promise<number> {
  const { testbed } = cluster;
  const name = `${TOPIC}-${partition}`;
  const earliest = () =>
    testbed.withAdmin((admin) =>
      admin.listOffsets([{ topic: TOPIC, partition, timestampMs: OffsetSpec.EARLIEST }]),
    );
  const before = await earliest();
  await reassign(cluster, partition, [from, BYSTANDER]);
  await cluster.waitUntil(`node ${to} has deleted ${name}`, () => !testbed.hasReplica(to, name));
  const uploadedEnd = await waitForUpload(cluster, partition);
  await reassign(cluster, partition, [to, from, BYSTANDER]);
  const baseOffsets = globSync('*.log', { cwd: join(testbed.dataDirectoryOf(to), name) }).map((file) =>
    Number.parseInt(file, 10),
  );
  assert.ok(
    baseOffsets.length > 0 && baseOffsets.every((offset) => offset > uploadedEnd),
    baseOffsets.join(),
  );
  // The leader epoch of offset 0 can only have come from the other implementation's objects.
  assert.deepEqual(await earliest(), before);
  return uploadedEnd;
}

/** Resolves when all of `replicas` are in sync and the first one leads. */
async function reassign(
  cluster: TieredCluster,
  partition: number,
  replicas: readonly number[],
): Promise<void> {
  const { testbed } = cluster;
  const [result] = await testbed.withAdmin((admin) =>
    alterReassignments(admin, [{ topic: TOPIC, partition, replicas }]),
  );
  assert.ifError(result?.error);
  for (const { id, process } of testbed.cluster.nodes)
    await cluster.waitUntil(`node ${id} lists the replicas ${replicas.join()}`, async () => {
      const [topic] = await testbed.withAdmin((admin) => admin.describeTopics([TOPIC]), [process.bootstrap]);
      return topic?.partitions[partition]?.replicas.join() === replicas.join();
    });
  await testbed.waitUntilInSync(WAIT.timeoutMs);
  await testbed.electPreferredLeaders();
}
