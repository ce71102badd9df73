// Produces the same valid and invalid batches to Apache Kafka and Odradek, then compares the responses and
// the log end offsets, except for the cases in DEVIATIONS.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { ErrorCode, errorName } from '../../../src/base/errors.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { PRODUCE } from '../../../src/client/apis.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { OffsetSpec } from '../../../src/client/list-offsets.ts';
import type { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { type ProduceCase, produceCases } from '../../harness/tables/produce-cases.ts';
import { RawConnection } from '../../harness/clients/raw-connection.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const SETTINGS = { 'message.max.bytes': '10000' };

/** Topic configs by topic name. */
const TOPICS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  plain: {},
  compacted: { 'cleanup.policy': 'compact' },
  'append-time': { 'message.timestamp.type': 'LogAppendTime' },
  recompressed: { 'compression.type': 'gzip' },
};

/** Known differences from Kafka and their reasons, keyed by a prefix of the case name. */
const DEVIATIONS: Readonly<Record<string, string>> = {
  'attributes: codec 5': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports the invalid codec',
  'attributes: codec 7': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports the invalid codec',
  'attributes: gzip': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'attributes: snappy': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'attributes: lz4': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'attributes: zstd': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'gzip: a trailing member header': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'gzip: a corrupt trailing member': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'gzip: a wrong checksum': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'gzip: truncated': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'gzip: no trailer': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'snappy stream and': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'raw snappy stream and': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'snappy: truncated': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'raw snappy: truncated': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'lz4: a skippable frame before': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'lz4: no end mark': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'lz4: truncated': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'zstd stream and': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'zstd: truncated': 'Kafka returns UNKNOWN_SERVER_ERROR; Odradek reports corruption',
  'timestamps: -2': 'Kafka returns UNKNOWN_SERVER_ERROR when it has to rebuild the batch',
  'producer 5, epoch -1': 'Kafka accepts a producer ID without an epoch, which no client sends',
  'producer -5': 'Kafka accepts a negative producer ID, which no client sends',
};

/** Errors returned until the broker has learned that it leads the partition. */
const NO_LEADER_ERRORS: readonly number[] = [
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
];

interface ProduceOutcome {
  readonly error: string;
  /** Number of per-record errors in the response. */
  readonly recordErrorCount: number;
  /** Whether the response contains a log append time. */
  readonly hasLogAppendTime: boolean;
  /** Number of records appended to the log. */
  readonly appended: number;
}

test('Odradek responds to valid and invalid batches the same way as Apache Kafka, except for the listed deviations', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const directory = temporaryDirectory('differences');
  t.after(directory.remove);
  const { ports, close } = realPorts();
  t.after(close);
  const cases = produceCases(ports.compute, Date.now());
  const kafka = await prepareKafka(tools, directory.path, SETTINGS);
  const expected = await collectOutcomes(kafka.process, ports, cases);
  const odradek = await prepareOdradek(join(directory.path, 'odradek'), SETTINGS);
  const actual = await collectOutcomes(odradek.process, ports, cases);
  assert.equal(expected.size, cases.length * Object.keys(TOPICS).length);

  let matchCount = 0;
  const unexpected: string[] = [];
  const used = new Set<string>();
  for (const [name, outcome] of expected) {
    const actualOutcome = actual.get(name);
    const deviation = Object.keys(DEVIATIONS).find((prefix) => name.split(' | ')[1]?.startsWith(prefix));
    const matches = JSON.stringify(outcome) === JSON.stringify(actualOutcome);
    if (matches) matchCount++;
    else if (deviation !== undefined) used.add(deviation);
    else
      unexpected.push(
        `${name}\n    Kafka   ${JSON.stringify(outcome)}\n    Odradek ${JSON.stringify(actualOutcome)}`,
      );
  }
  t.diagnostic(`${matchCount} of ${expected.size} responses match`);
  assert.deepEqual(unexpected, [], unexpected.join('\n'));
  assert.deepEqual(
    Object.keys(DEVIATIONS).filter((name) => !used.has(name)),
    [],
    'these cases now match Kafka; remove them from DEVIATIONS',
  );
});

/** Starts the broker, produces every case to every topic and stops it. */
async function collectOutcomes(
  broker: BrokerProcess,
  ports: ClientPorts,
  cases: readonly ProduceCase[],
): Promise<Map<string, ProduceOutcome>> {
  const outcomes = new Map<string, ProduceOutcome>();
  const admin = new Admin(ports, { bootstrap: [broker.bootstrap] });
  await broker.start();
  try {
    const topics = Object.entries(TOPICS).map(([name, configs]) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
      configs,
    }));
    for (const { error } of await admin.createTopics(topics)) assert.equal(error, null);
    for (const topic of Object.keys(TOPICS)) {
      const connection = await RawConnection.open(broker.port);
      let endOffset = 0;
      for (const { name, bytes } of cases) {
        const outcome = await eventually('the topic has a leader', () => produce(connection, topic, bytes), {
          timeoutMs: 10_000,
        });
        const [found] = await admin.listOffsets([{ topic, partition: 0, timestampMs: OffsetSpec.LATEST }]);
        const newEndOffset = found?.offset ?? -1;
        outcomes.set(`${topic} | ${name}`, { ...outcome, appended: newEndOffset - endOffset });
        endOffset = newEndOffset;
      }
      connection.close();
    }
  } finally {
    admin.close();
    await broker.dispose();
  }
  return outcomes;
}

/** Produces `records` to partition 0 and returns the outcome, or null if the partition has no leader yet. */
async function produce(
  connection: RawConnection,
  topic: string,
  records: Buffer,
): Promise<Omit<ProduceOutcome, 'appended'> | null> {
  const request = {
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
  };
  connection.write(Buffer.concat(PRODUCE.encode(9, 1, 'raw', request) as Buffer[]));
  const frame = await connection.readFrame(60_000);
  const response = PRODUCE.decode(9, frame, 0, frame.length).responses[0]?.partitionResponses[0];
  if (response === undefined || NO_LEADER_ERRORS.includes(response.errorCode)) return null;
  return {
    error: errorName(response.errorCode ?? -1),
    recordErrorCount: response.recordErrors.length ?? -1,
    hasLogAppendTime: (response.logAppendTimeMs ?? -1) >= 0,
  };
}
