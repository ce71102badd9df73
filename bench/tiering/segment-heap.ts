/** Measures a broker that replays the metadata of many remote segments. Their objects do not exist. */
import { Random } from '../../src/base/random.ts';
import { randomUuid, type Uuid } from '../../src/base/uuid.ts';
import { metadataPartitionFor } from '../../src/broker/tiering/metadata-partitions.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../../src/metadata/topics/internal-topics.ts';
import { segmentRecord } from '../../src/tiering/metadata/metadata-records.ts';
import { type RemoteSegment, SegmentState } from '../../src/tiering/metadata/remote-segment.ts';
import type { BrokerProcess } from '../../test/harness/brokers/broker-process.ts';
import { realPorts } from '../../test/harness/clients/real-ports.ts';
import { fetchMetrics, parseMetrics, seriesOf } from '../../test/harness/metrics-page.ts';
import { eventually } from '../../test/harness/wait.ts';
import { freePort, ROOT, type Row, withDirectory } from '../harness.ts';
import { heapBytes, probedProgram } from '../heap.ts';
import { createTopic } from '../topics.ts';
import type { TieringPlan } from './plan.ts';
import { TieredBroker } from './tiered-broker.ts';

const TOPIC = 'archive';
const PARTITIONS = 100;
const METADATA_PARTITIONS = 50;
const SEGMENT_BYTES = 2 ** 30;
/** Offsets then exceed 31 bits, beyond which V8 allocates each number separately. */
const RECORDS_PER_SEGMENT = 10_000_000;
const MAX_BYTES_PER_SEGMENT = 300;
const SEGMENTS_METRIC = 'kafka_server_brokertopicmetrics_remotelogmetadatacount';

export async function segmentHeapRows({ segmentCount, settings }: TieringPlan): Promise<Row[]> {
  const { bytes, seconds } = await withDirectory(async (directory) => {
    const withBroker = TieredBroker.scope(probedProgram(ROOT), {
      'odradek.remote.storage': directory,
      'odradek.admin.port': String(await freePort()),
      'rlmm.config.remote.log.metadata.topic.num.partitions': String(METADATA_PARTITIONS),
      'remote.log.manager.task.interval.ms': '2000',
      ...settings,
    });
    return await withBroker((broker) => measureReplay(broker, segmentCount));
  });
  const segments = `${segmentCount.toLocaleString('en')} remote segments`;
  const maxBytes = MAX_BYTES_PER_SEGMENT * segmentCount;
  return [
    {
      label: `heap for ${segments}`,
      measured: `${(bytes / 1e6).toFixed(0)} MB`,
      reference: `target ≤ ${maxBytes / 1e6} MB`,
      ratio: bytes <= maxBytes ? 'met' : 'MISSED',
    },
    {
      label: `replay of ${segments} after startup`,
      measured: `${seconds.toFixed(1)} s`,
      reference: '',
      ratio: '',
    },
  ];
}

async function measureReplay(
  broker: TieredBroker,
  count: number,
): Promise<{ bytes: number; seconds: number }> {
  const { process } = broker.node;
  const topicId = await createTopic(process, TOPIC, PARTITIONS, {
    'remote.storage.enable': 'true',
    'retention.ms': '-1',
  });
  // An upload makes the broker create the metadata topic.
  await broker.createRemoteTopic(4 << 20);
  await restartAndReplay(process, 0);
  const bytesBefore = await heapBytes(broker.node);
  await produceMetadata(process.bootstrap, topicId, count);
  const seconds = await restartAndReplay(process, count);
  return { bytes: (await heapBytes(broker.node)) - bytesBefore, seconds };
}

/** Returns the seconds from the first response until the broker reports `count` segments. */
async function restartAndReplay(process: BrokerProcess, count: number): Promise<number> {
  await process.stop();
  await process.start();
  const startMs = performance.now();
  await eventually(
    `the broker has replayed ${count} segments`,
    async () => seriesOf(parseMetrics(await fetchMetrics(process)), SEGMENTS_METRIC)[TOPIC] === count,
    { timeoutMs: 30_000, intervalMs: 200 },
  );
  return (performance.now() - startMs) / 1000;
}

async function produceMetadata(bootstrap: string, topicId: Uuid, count: number): Promise<void> {
  const { ports, close } = realPorts();
  const producer = new Producer(ports, { bootstrap: [bootstrap] });
  const random = new Random(1);
  const origin = { brokerId: 1, eventTimestampMs: Date.now() };
  try {
    for (let index = 0; index < PARTITIONS; index++) {
      // An empty log would wait for the objects, in order to continue after them.
      await producer.send({ topic: TOPIC, partition: index, value: 'first' });
      const id = { topic: TOPIC, topicId, partition: index };
      const partition = metadataPartitionFor(id, METADATA_PARTITIONS);
      const values = Array.from({ length: count / PARTITIONS }, (_, i) => segmentAt(i, random)).flatMap(
        (segment) =>
          [SegmentState.COPY_STARTED, SegmentState.COPY_FINISHED].map((state) =>
            segmentRecord(id, segment, state, origin),
          ),
      );
      await Promise.all(
        values.map((value) => producer.send({ topic: REMOTE_LOG_METADATA_TOPIC, partition, value })),
      );
    }
  } finally {
    producer.close();
    await close();
  }
}

function segmentAt(index: number, random: Random): RemoteSegment {
  return {
    id: randomUuid(random),
    startOffset: index * RECORDS_PER_SEGMENT,
    endOffset: (index + 1) * RECORDS_PER_SEGMENT,
    maxTimestampMs: Date.now(),
    sizeBytes: SEGMENT_BYTES,
    epochs: 0,
    mayHaveAbortedTransactions: false,
    txnIndexCrc: 0,
    endStateCrc: 0,
    customMetadata: null,
  };
}
