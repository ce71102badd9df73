// Several cleaners compact the topics that transactional producers are writing, one topic per codec.
import assert from 'node:assert/strict';
import process from 'node:process';
import { Random } from '../../src/base/random.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { BrokerHarness } from '../broker/helpers/broker-harness.ts';
import { testInEnvs } from '../broker/helpers/test-env.ts';
import { Codec } from '../harness/data/codecs.ts';
import { IS_FULL, SEED } from '../harness/rounds.ts';
import { threadsOf } from '../harness/system/threads.ts';

/** A marker is removed by the third pass over it, at the earliest. */
const MIN_PASSES = IS_FULL ? 40 : 4;
const KEYS = 200;
const TRANSACTION_RECORDS = 60;
const LAST_KEY = 'last';
const SETTINGS = {
  'log.cleaner.threads': '3',
  'log.cleaner.backoff.ms': '10',
  // Each cleaner reads 4 KiB at a time, so a pass takes many jobs and reuses its output buffer.
  'log.cleaner.io.buffer.size': String(3 * 2 * 4096),
  'transaction.state.log.num.partitions': '1',
};
const TOPIC_CONFIGS = {
  'cleanup.policy': 'compact',
  'delete.retention.ms': '0',
  'min.cleanable.dirty.ratio': '0',
  'segment.ms': '20',
};

/** The offset and value of each key that is not deleted. */
type Table = Map<string, string>;

interface TableUpdate {
  readonly key: Buffer | string | null;
  readonly value: Buffer | string | null;
  readonly offset: number;
}

testInEnvs(
  'compaction during transactional load retains the latest committed value of each key',
  async (env) => {
    const harness = await BrokerHarness.open(env, SETTINGS);
    const topics = Object.keys(Codec);
    const expected = await Promise.all(
      Object.entries(Codec).map(([topic, codec]) => writeTable(harness, topic, codec)),
    );
    // Idle threads exit, so another pass runs right before the check.
    await harness.broker.maintenance.compact('NONE');
    if (env.name === 'addon')
      assert.ok(threadsOf(process.pid).some(({ name }) => name === 'odradek-cleaner'));
    // A running cleaner could remove a tombstone after the consumer has read the value that it deletes.
    await harness.restart({ ...SETTINGS, 'log.cleaner.enable': 'false' });
    assert.deepEqual(await Promise.all(topics.map((topic) => readTable(harness, topic))), expected);
  },
  IS_FULL ? ['addon', 'portable'] : ['addon'],
);

/** Commits and aborts transactions until `MIN_PASSES` passes have removed records from the topic. */
async function writeTable(
  harness: BrokerHarness,
  topic: string,
  compression: CompressionCodec,
): Promise<Table> {
  const { env, broker } = harness;
  await harness.createTopic(topic, 1, TOPIC_CONFIGS);
  const options = { bootstrap: env.bootstrap(broker), retryBackoffMs: 10, batchBytes: 1024, compression };
  const producer = new Producer(env.clientPorts, { ...options, transactionalId: topic });
  const random = new Random(SEED + compression);
  const table: Table = new Map();
  const transact = async (keys: readonly string[], isAborted: boolean): Promise<void> => {
    await producer.begin();
    const records = await Promise.all(
      keys.map(async (key) => {
        const value =
          key !== LAST_KEY && random.chance(0.1) ? null : random.bytes(random.below(40)).toString('hex');
        const { offset } = await producer.send({ topic, partition: 0, key, value });
        return { key, value, offset };
      }),
    );
    await (isAborted ? producer.abort() : producer.commit());
    if (!isAborted) for (const record of records) applyRecord(table, record);
  };
  const passCount = (): number =>
    env.lines.filter(
      ({ fields }) =>
        fields['event'] === 'cleaner.completed' &&
        fields['partition'] === `${topic}-0` &&
        fields['recordsWritten'] !== fields['recordsRead'],
    ).length;
  try {
    // The key range moves, so that later writes cannot hide the loss of a record.
    for (let firstKey = 0; passCount() < MIN_PASSES; firstKey += 10) {
      const keys = Array.from({ length: TRANSACTION_RECORDS }, () => `key-${firstKey + random.below(KEYS)}`);
      await transact(keys, random.chance(0.3));
    }
    await transact([LAST_KEY], false);
  } finally {
    producer.close();
  }
  return table;
}

async function readTable({ env, broker }: BrokerHarness, topic: string): Promise<Table> {
  const consumer = new Consumer(env.clientPorts, {
    bootstrap: env.bootstrap(broker),
    isolationLevel: 'read_committed',
    maxWaitMs: 20,
  });
  consumer.assign([{ topic, partition: 0, offset: 'earliest' }]);
  const table: Table = new Map();
  try {
    while (!table.has(LAST_KEY))
      for (const { records } of await consumer.fetch(100))
        for (const record of records) applyRecord(table, record);
  } finally {
    consumer.close();
  }
  return table;
}

function applyRecord(table: Table, { key, value, offset }: TableUpdate): void {
  if (value === null) table.delete(String(key));
  else table.set(String(key), `${offset}: ${String(value)}`);
}
