// Third-party consumers read a topic that was compacted while it rolled. KafkaJS stops at a response that has
// only empty batches, and kafka-go panics on two in a row.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Kafka, logLevel, type Message } from 'kafkajs';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { KAFKAJS_RETRY } from '../../harness/clients/transactional-clients.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { eventually } from '../../harness/wait.ts';
import { odradek, produce, type Reachable, readTopic, startOdradek } from '../mirroring/clusters.ts';
import { linesOf, provideReaders, readLines } from '../mirroring/readers/readers.ts';

/** More than half a segment, so that the cleaner forms one group for each of these records. */
const HOT_VALUE = `v${'h'.repeat(600_000)}`;
/** Makes a pass last long enough for the log to roll. */
const SETTINGS = { 'log.cleaner.io.max.bytes.per.second': '8000000' };
/** The default, and room for little more than an empty batch. */
const FETCH_BYTES = [1_048_576, 100];

/** Leaves runs of batches that compaction will empty, between records that it will keep. */
async function write(cluster: Reachable, topic: string, usesTransactions: boolean): Promise<void> {
  const kafka = new Kafka({ brokers: [cluster.bootstrap], logLevel: logLevel.NOTHING, retry: KAFKAJS_RETRY });
  let producerCount = 0;
  // The header of a producer's last batch outlives its records.
  const sendOnce = async (message: Message, outcome?: 'commit' | 'abort'): Promise<void> => {
    const transactional = outcome === undefined ? {} : { transactionalId: `${topic}-${producerCount++}` };
    const producer = kafka.producer({ idempotent: true, retry: KAFKAJS_RETRY, ...transactional });
    await producer.connect();
    const transaction = outcome === undefined ? null : await producer.transaction();
    await (transaction ?? producer).send({ topic, messages: [message] });
    if (outcome !== undefined) await transaction?.[outcome]();
    await producer.disconnect();
  };
  for (const round of [0, 1]) {
    await sendOnce({ key: `first-${round}`, value: 'v' }, usesTransactions ? 'commit' : undefined);
    await produce(cluster, topic, Array<string>(4).fill(`hot:${HOT_VALUE}`));
    if (usesTransactions) {
      await sendOnce({ key: `first-${round}`, value: 'v-aborted' }, 'abort');
      await sendOnce({ key: 'hot', value: 'v' }, 'commit');
    }
    await produce(cluster, topic, [`second-${round}:v`]);
    for (let i = 0; i < 3; i++) await sendOnce({ key: 'hot', value: 'v' });
  }
  await produce(cluster, topic, ['hot:v-last']);
}

async function compactWhileRolling(cluster: Reachable, topic: string): Promise<void> {
  await odradek(cluster, `topics alter ${topic} -c cleanup.policy=compact -c segment.ms=1 --force`);
  let tickCount = 0;
  const isCompacted = async (): Promise<boolean> => {
    await produce(cluster, topic, [`tick-${tickCount++}:v`]);
    const records = await readTopic(cluster, topic, 'read_uncommitted');
    return records.filter(({ key }) => key === 'hot').length === 1;
  };
  await eventually('the log is compacted', isCompacted, { timeoutMs: 60_000, intervalMs: 20 });
}

test('third-party consumers read a topic that was compacted while it rolled', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null || ['kcat', 'go'].some((tool) => toolOrSkip(t, tool) === null)) return;
  const readers = await provideReaders(tools);
  const cluster = await startOdradek(t, [1], SETTINGS);
  for (const topic of ['plain', 'transactional']) {
    await odradek(cluster, `topics create ${topic} -p 1 -c segment.bytes=1048576`);
    await write(cluster, topic, topic === 'transactional');
    await compactWhileRolling(cluster, topic);
    const records = await readTopic(cluster, topic);
    assert.deepEqual(
      records.filter(({ key }) => !key?.startsWith('tick')).map(({ key, payload }) => `${key}:${payload}`),
      ['first-0:v', 'second-0:v', 'first-1:v', 'second-1:v', 'hot:v-last'],
    );
    for (const [name, reader] of Object.entries(readers))
      await t.test(`${name}, ${topic}`, async () => {
        for (const fetchBytes of FETCH_BYTES) {
          const read = { bootstrap: cluster.bootstrap, topic, firstOffset: 0, fetchBytes, records };
          // kafka-go also delivers transaction markers, whose values begin with a zero byte.
          const lines = (await readLines(reader, read)).filter((line) => !line.includes('\0'));
          assert.deepEqual(lines, linesOf(records), `${fetchBytes} bytes`);
        }
      });
  }
});
