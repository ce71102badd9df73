/** Measures how soon the partitions of a killed broker accept writes again, compared with Apache Kafka. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Producer } from '../../src/client/producer/producer.ts';
import { decodeRecord } from '../../src/metadata/metadata-record.ts';
import { BatchView } from '../../src/records/batch.ts';
import { iterateRecords } from '../../src/records/reader.ts';
import type { ClusterNode } from '../../test/harness/cluster/cluster-node.ts';
import type { BenchCluster } from '../cluster-pair.ts';
import type { Row } from '../harness.ts';

const TOPIC = 'failover';
const PARTITIONS = 1_000;
const METADATA_LOG = '__cluster_metadata-0';
/** The value of `BrokerRegistrationChangeRecord.fenced` that fences the broker. */
const FENCED = 1;

interface Timings {
  readonly fromFencingMs: number;
  readonly fromKillMs: number;
}

/**
 * Reports the time until every partition accepts writes, measured from the fencing record and from the kill.
 */
export async function failoverRows(clusters: readonly [BenchCluster, BenchCluster]): Promise<Row[]> {
  const [odradek, kafka] = [await killLeader(clusters[0]), await killLeader(clusters[1])];
  const row = (label: string, read: (timings: Timings) => number): Row => ({
    label,
    measured: `${read(odradek).toFixed(0)} ms`,
    reference: `Apache Kafka ${read(kafka).toFixed(0)} ms`,
    ratio: `${(read(odradek) / read(kafka)).toFixed(2)}×`,
  });
  const count = PARTITIONS.toLocaleString('en');
  return [
    row(
      `${count} partitions of a killed broker accept writes, measured from fencing`,
      (item) => item.fromFencingMs,
    ),
    row('same, measured from the kill', (item) => item.fromKillMs),
  ];
}

/**
 * Kills a node that leads all partitions. Picks a node other than the active controller, so that no quorum
 * election is involved.
 */
async function killLeader(cluster: BenchCluster): Promise<Timings> {
  const { ports, bootstrap, nodes } = cluster;
  const controller = await cluster.controller();
  const victim = nodes.find((node) => node !== controller) as ClusterNode;
  const others = nodes.filter(({ id }) => id !== victim.id);
  const brokerIds = [victim.id, ...others.map(({ id }) => id)];
  const assignments = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({
    partitionIndex,
    brokerIds,
  }));
  await cluster.createTopic({ name: TOPIC, assignments });
  const producer = new Producer(ports, { bootstrap, lingerMs: 0 });
  const writeToAll = async (): Promise<void> => {
    const value = Buffer.alloc(100);
    await Promise.all(
      assignments.map((item) => producer.send({ topic: TOPIC, partition: item.partitionIndex, value })),
    );
  };
  try {
    await writeToAll();
    const killedMs = Date.now();
    await victim.process.kill();
    await writeToAll();
    const writtenMs = Date.now();
    const fencedMs = fencingTimeMs(others[0] as ClusterNode, victim.id, killedMs);
    return { fromFencingMs: writtenMs - fencedMs, fromKillMs: writtenMs - killedMs };
  } finally {
    producer.close();
    await victim.process.start();
  }
}

/** Returns the timestamp of the first metadata record since `sinceMs` that fences the broker. */
function fencingTimeMs(node: ClusterNode, brokerId: number, sinceMs: number): number {
  const directory = join(node.dataDirectory, METADATA_LOG);
  for (const name of readdirSync(directory).filter((file) => file.endsWith('.log'))) {
    const log = readFileSync(join(directory, name));
    const batch = new BatchView();
    for (let position = 0; position < log.length; position += batch.sizeBytes) {
      batch.moveTo(log, position);
      if (batch.isControl || batch.maxTimestamp < sinceMs) continue;
      for (const { value, offset, timestampMs } of iterateRecords(log, position)) {
        const record = decodeRecord(value as Buffer, offset);
        if (record.type !== 'BrokerRegistrationChangeRecord') continue;
        if (record.value.brokerId === brokerId && record.value.fenced === FENCED) return timestampMs;
      }
    }
  }
  throw new Error(`the metadata log of node ${node.id} has no record that fences broker ${brokerId}`);
}
