import type { Random } from '../../src/base/random.ts';
import { createTopics, withClient } from '../harness/brokers/metadata-fixtures.ts';
import type { CrashingBroker } from './crashing-broker.ts';
import { Writer, type WriterPlan } from './writer.ts';
import { Codec } from '../harness/data/codecs.ts';

/** Topic configs by topic name. */
const TOPICS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  plain: {},
  flushed: { 'flush.messages': '1' },
  recompressed: { 'compression.type': 'lz4' },
};

const IDEMPOTENT = { acks: -1, idempotent: true } as const;
const PLANS: readonly WriterPlan[] = [
  {
    topic: 'plain',
    partition: 0,
    ...IDEMPOTENT,
    compression: Codec.NONE,
    maxInFlight: 400,
    batchBytes: 16_384,
  },
  {
    topic: 'plain',
    partition: 1,
    acks: 1,
    idempotent: false,
    compression: Codec.NONE,
    maxInFlight: 400,
    batchBytes: 300_000,
  },
  {
    topic: 'plain',
    partition: 2,
    ...IDEMPOTENT,
    compression: Codec.ZSTD,
    maxInFlight: 400,
    batchBytes: 1_000_000,
  },
  {
    topic: 'flushed',
    partition: 0,
    ...IDEMPOTENT,
    compression: Codec.NONE,
    maxInFlight: 500,
    batchBytes: 1_000_000,
  },
  {
    topic: 'recompressed',
    partition: 0,
    acks: -1,
    idempotent: false,
    compression: Codec.GZIP,
    maxInFlight: 100,
    batchBytes: 16_384,
  },
];

/**
 * Kills the broker `kills` times while built-in producers write, and verifies the acknowledged records
 * after each restart. Returns a summary.
 */
export async function killUnderBuiltInClient(
  broker: CrashingBroker,
  kills: number,
  random: Random,
): Promise<string> {
  const { port, bootstrap } = broker.process;
  for (const [topic, configs] of Object.entries(TOPICS))
    await withClient(port, (client) => createTopics(client, [topic], configs));
  const writers = PLANS.map((plan) => new Writer(plan, bootstrap));
  const verifiedEnds = new Map<Writer, number>();
  const verifyAll = async (): Promise<void> => {
    for (const writer of writers) {
      if (writer.failure !== null)
        throw new Error(`delivery to ${writer.plan.topic} failed`, { cause: writer.failure });
      verifiedEnds.set(writer, await writer.verify(bootstrap, verifiedEnds.get(writer) ?? 0));
    }
  };
  const total = (): number => writers.reduce((sum, { acknowledgedCount }) => sum + acknowledgedCount, 0);
  for (let kill = 1; kill <= kills; kill++) {
    for (const writer of writers) writer.start();
    // Vary the upper bound, so that short uptimes are more frequent than long ones.
    await broker.killAfter(random.between(20, random.pick([100, 400, 1500])));
    // Writing is faster than verifying, so the logs would otherwise grow exponentially.
    for (const writer of writers) writer.pause();
    await verifyAll();
    if (kill % 20 === 0) console.log(`${kill} kills, ${total()} acknowledged records verified`);
  }
  await Promise.all(writers.map((writer) => writer.stop()));
  // Verify every log once more from the beginning.
  verifiedEnds.clear();
  await verifyAll();
  const records = [...verifiedEnds.values()].reduce((sum, end) => sum + end, 0);
  return `verified all ${total()} acknowledged records (${records} in the logs)`;
}
