// Reads across the offsets that a mirror lacks, because the source had compacted or deleted them.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { provideGoClient, providePython } from '../../harness/registry-clients/install.ts';
import { run } from '../../harness/run.ts';
import { eventually } from '../../harness/wait.ts';
import {
  catchUp,
  odradek,
  produce,
  type Reachable,
  type ReadRecord,
  readTopic,
  startOdradek,
  WAIT,
} from './clusters.ts';
import { mirrorWithLoss } from './source-load.ts';

const READERS = join(import.meta.dirname, 'readers');
const TOPIC = 'gaps';
const DEFAULT_FETCH_BYTES = 1_048_576;
/** Less than a batch. kafkajs and kafka-go would stall if an empty batch preceded it. */
const SMALL_FETCH_BYTES = 150;
/** The start of the log, and the middle of a gap. */
const FIRST_OFFSETS = [0, 5];

interface Read extends Reachable {
  readonly topic: string;
  readonly firstOffset: number;
  readonly fetchBytes: number;
  readonly records: readonly ReadRecord[];
}

/** Returns a command line that prints the offset and value of each record. */
type Reader = (read: Read) => readonly [string, ...string[]];

async function provideReaders(tools: KafkaTools): Promise<Record<string, Reader>> {
  const go = await provideGoClient(join(READERS, 'go'));
  const python = await providePython(['kafka-python==3.0.13', 'aiokafka==0.15.0']);
  const driver =
    (...command: [string, ...string[]]): Reader =>
    ({ bootstrap, topic, firstOffset, records, fetchBytes }) => [
      ...command,
      ...[bootstrap, topic, firstOffset, records.at(-1)?.offset, fetchBytes].map(String),
    ];
  return {
    librdkafka: ({ bootstrap, topic, firstOffset, fetchBytes }) => [
      'kcat',
      `-b${bootstrap}`,
      `-t${topic}`,
      `-o${firstOffset}`,
      `-Xmax.partition.fetch.bytes=${fetchBytes}`,
      '-Ceqf%o %s\n',
    ],
    kafkajs: driver(process.execPath, join(READERS, 'read.ts'), 'kafkajs'),
    platformatic: driver(process.execPath, join(READERS, 'read.ts'), 'platformatic'),
    'kafka-python': driver(python, join(READERS, 'read.py'), 'kafka-python'),
    aiokafka: driver(python, join(READERS, 'read.py'), 'aiokafka'),
    'franz-go': driver(go, 'franz-go'),
    sarama: driver(go, 'sarama'),
    'kafka-go': driver(go, 'kafka-go'),
    Java: ({ bootstrap, topic, firstOffset, records, fetchBytes }) => [
      tools.java,
      ...tools.javaArguments('org.apache.kafka.tools.consumer.ConsoleConsumer', [
        `--bootstrap-server=${bootstrap}`,
        `--topic=${topic}`,
        '--partition=0',
        `--offset=${firstOffset}`,
        `--max-messages=${records.length}`,
        `--command-property=max.partition.fetch.bytes=${fetchBytes}`,
        '--formatter-property=print.offset=true',
      ]),
    ],
  };
}

/** Leaves a gap of three offsets before each of the first five records. */
async function createGaps(source: Reachable): Promise<void> {
  await odradek(source, `topics create ${TOPIC} -p 1 -c cleanup.policy=compact`);
  for (let i = 0; i < 6; i++) {
    await produce(source, TOPIC, ['hot:a', 'hot:b', 'hot:c']);
    await produce(source, TOPIC, [`kept-${i}:${String(i).repeat(200)}`]);
  }
  await odradek(source, `topics alter ${TOPIC} -c segment.ms=1`);
  let rollCount = 0;
  const isCompacted = async () => {
    await produce(source, TOPIC, [`roll-${rollCount++}:x`]);
    return (await readTopic(source, TOPIC)).filter(({ key }) => key === 'hot').length === 1;
  };
  await eventually('the source has compacted its log', isCompacted, WAIT);
}

test('third-party consumers read across the offset gaps of a mirror', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null || ['kcat', 'go', 'python3'].some((tool) => toolOrSkip(t, tool) === null)) return;
  const readers = await provideReaders(tools);
  const source = await startOdradek(t);
  // Keeps the log as the mirror wrote it.
  const destination = await startOdradek(t, [1], { 'log.cleaner.enable': 'false' });
  const unexpired = await mirrorWithLoss(source, destination);
  await createGaps(source);
  await odradek(
    destination,
    `mirror create prod --source ${source.bootstrap} --topic-config segment.ms=3600000`,
  );
  await catchUp(destination);
  const compacted = await readTopic(source, TOPIC);
  const cases = [
    [TOPIC, compacted, SMALL_FETCH_BYTES],
    [TOPIC, compacted, DEFAULT_FETCH_BYTES],
    ['expired', unexpired, DEFAULT_FETCH_BYTES],
  ] as const;

  for (const [name, reader] of Object.entries(readers))
    for (const [topic, all, fetchBytes] of cases)
      await t.test(`${name}, ${topic}, ${fetchBytes} bytes`, async () => {
        for (const firstOffset of FIRST_OFFSETS) {
          const records = all.filter(({ offset }) => offset >= firstOffset);
          const [command, ...args] = reader({
            bootstrap: destination.bootstrap,
            topic,
            firstOffset,
            fetchBytes,
            records,
          });
          const { stdout } = await run(command, args, { timeoutMs: 10_000 });
          const expected = records.map(({ offset, payload }) => `${offset} ${payload}\n`);
          assert.equal(stdout.replaceAll(/^Offset:(\d+)\t/gm, '$1 '), expected.join(''));
        }
      });
});
