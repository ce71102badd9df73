// Three nodes on small volumes replicate ten times as much data as a volume holds, while brokers and
// SeaweedFS are killed and frozen. The cache of remote data shares the volume with the logs.
import assert from 'node:assert/strict';
import { statfsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { signalAll } from '../../harness/brokers/worker-processes.ts';
import type { ClusterNode } from '../../harness/cluster/cluster-node.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { expectErrors } from '../../harness/error-guard.ts';
import { mountSmallDisk } from '../../harness/faults/mounts.ts';
import { processTree } from '../../harness/gateway/processes.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { type S3Server, startS3Server } from '../../harness/tiering/s3-servers.ts';
import { s3BrokerSettings } from '../../harness/tiering/s3-settings.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';
import { assertSameRecords, NODE_IDS, TieredCluster, TOPIC, WAIT } from './tiered-cluster.ts';

expectErrors('log_dir.full', 'log.append_failed', /ENOSPC/);

const VOLUME_MEGABYTES = 64;
const VOLUME_BYTES = VOLUME_MEGABYTES << 20;
/** The broker's headroom, and space that is too small for the largest batch. */
const FULL_VOLUME_FREE_BYTES = 2 << 20;
const INGESTED_VOLUMES = 10;
const PART_BYTES = 5 << 20;
/** Takes a multipart upload. */
const SEGMENT_BYTES = 6 << 20;

type Fault = (cluster: TieredCluster, store: S3Server) => Promise<void>;

const FAULTS: Readonly<Record<string, Fault>> = {
  'a broker was killed during an upload': async (cluster, store) => {
    const { process } = await uploadingNode(cluster, store);
    await process.kill();
    // It returns to a log that the leaders have only in remote storage.
    await ingest(cluster, 1);
    await process.start();
  },
  'the store was frozen until a volume was full': async (cluster, store) => {
    await uploadingNode(cluster, store);
    store.freeze();
    await fillVolume(cluster);
    store.thaw();
  },
  'a broker was frozen during an upload': async (cluster, store) => {
    const pids = processTree((await uploadingNode(cluster, store)).process.pid);
    signalAll(pids, 'SIGSTOP');
    await ingest(cluster, 1).finally(() => signalAll(pids, 'SIGCONT'));
  },
  'the store was down until a volume was full, and a broker restarted without it': async (cluster, store) => {
    const { process } = await uploadingNode(cluster, store);
    await store.kill();
    await fillVolume(cluster);
    await process.kill();
    await process.start();
    await store.restart();
  },
  'all brokers were killed': async ({ testbed }) => {
    await testbed.cluster.kill();
    await testbed.cluster.start();
  },
};

test('three nodes ingest ten times their capacity while brokers and the store fail', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  const kcat = toolOrSkip(t, 'kcat');
  const store = await startS3Server(t, 'seaweedfs');
  if (tools === null || kcat === null || store === null) return;
  const directory = temporaryDirectory('tiered-capacity');
  const unmounts = NODE_IDS.map((id) =>
    mountSmallDisk(t, join(directory.path, String(id), 'disk'), VOLUME_MEGABYTES),
  );
  t.after(() => {
    for (const unmount of unmounts) unmount?.();
    directory.remove();
  });
  if (unmounts.includes(null)) return;
  const cluster = await TieredCluster.start(t, {
    directory: directory.path,
    program: ODRADEK_NODE,
    settings: {
      ...s3BrokerSettings(store),
      'odradek.remote.cache.bytes': String(VOLUME_BYTES / 4),
      'rsm.config.storage.s3.multipart.upload.part.size': String(PART_BYTES),
    },
    segmentBytes: SEGMENT_BYTES,
    producers: 6,
    maxRecordsPerTransaction: 600,
  });
  const { testbed } = cluster;
  // An open transaction holds back uploads, so the other producers must not fill the volumes meanwhile.
  cluster.load.window.size = 12;

  for (const [description, inject] of Object.entries(FAULTS)) {
    await ingest(cluster, 1);
    await inject(cluster, store);
    await testbed.waitUntilInSync(WAIT.timeoutMs);
    await testbed.electPreferredLeaders();
    cluster.logProgress(description);
  }
  while (cluster.load.committedBytes < INGESTED_VOLUMES * VOLUME_BYTES) await ingest(cluster, 0.1);
  cluster.logProgress('ingested');

  for (const [partition, committed] of (await cluster.finish()).entries()) {
    assertSameRecords(await cluster.readWithKcat(kcat, partition), committed);
    assertSameRecords(await cluster.readWithJava(tools, partition, committed.length), committed);
  }
  cluster.logProgress(`read ${(await store.keys()).length} objects`);

  const [deletion] = await testbed.withAdmin((admin) => admin.deleteTopics([TOPIC]));
  assert.ifError(deletion?.error);
  await retryUntilPasses(async () => {
    const remaining = { objects: await store.keys(), uploads: await store.partialUploads() };
    assert.deepEqual(remaining, { objects: [], uploads: [] });
  });
  cluster.logProgress('the bucket is empty');
});

/** Waits until the producers have committed this many more times the size of a volume. */
async function ingest(cluster: TieredCluster, volumes: number): Promise<void> {
  const targetBytes = cluster.load.committedBytes + Math.round(volumes * VOLUME_BYTES);
  await cluster.waitUntil(
    `${targetBytes} bytes are committed`,
    () => cluster.load.committedBytes >= targetBytes,
  );
}

async function fillVolume(cluster: TieredCluster): Promise<void> {
  const isFull = (id: number): boolean => {
    const { bavail, bsize } = statfsSync(cluster.testbed.dataDirectoryOf(id));
    return bavail * bsize < FULL_VOLUME_FREE_BYTES;
  };
  await cluster.waitUntil('a volume is full', () => NODE_IDS.some(isFull));
}

/** Waits until a new multipart upload is in flight, and returns the leader of its partition. */
async function uploadingNode(cluster: TieredCluster, store: S3Server): Promise<ClusterNode> {
  const [topic] = await cluster.testbed.withAdmin((admin) => admin.describeTopics([TOPIC]));
  const earlier = await store.partialUploads();
  const key = await eventually(
    'a multipart upload starts',
    async () => (await store.partialUploads()).find((candidate) => !earlier.includes(candidate)),
    { ...WAIT, intervalMs: 10 },
  );
  return cluster.testbed.cluster.node(topic?.partitions[Number(key.split('/')[1])]?.leader ?? -1);
}
