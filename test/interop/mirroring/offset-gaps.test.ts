// Reads across the offsets that a mirror lacks, because the source had compacted or deleted them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { eventually } from '../../harness/wait.ts';
import { catchUp, odradek, produce, type Reachable, readTopic, startOdradek, WAIT } from './clusters.ts';
import { linesOf, providePythonReaders, provideReaders, readLines } from './readers/readers.ts';
import { mirrorWithLoss } from './source-load.ts';

const TOPIC = 'gaps';
const DEFAULT_FETCH_BYTES = 1_048_576;
/** Less than a batch. */
const SMALL_FETCH_BYTES = 150;
/** An empty batch, but not the batch after it. */
const TINY_FETCH_BYTES = 100;
/** The start of the log, and the middle of a gap. */
const FIRST_OFFSETS = [0, 5];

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
  const readers = { ...(await provideReaders(tools)), ...(await providePythonReaders()) };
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
    ['expired', unexpired, TINY_FETCH_BYTES],
    ['expired', unexpired, DEFAULT_FETCH_BYTES],
  ] as const;

  for (const [name, reader] of Object.entries(readers))
    for (const [topic, all, fetchBytes] of cases)
      await t.test(`${name}, ${topic}, ${fetchBytes} bytes`, async () => {
        for (const firstOffset of FIRST_OFFSETS) {
          const records = all.filter(({ offset }) => offset >= firstOffset);
          const read = { bootstrap: destination.bootstrap, topic, firstOffset, fetchBytes, records };
          assert.deepEqual(await readLines(reader, read), linesOf(records));
        }
      });
});
