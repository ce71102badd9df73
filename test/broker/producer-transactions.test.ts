// Transactions through the built-in producer, under both transaction protocol versions.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Admin } from '../../src/client/admin/admin.ts';
import type { ClientError } from '../../src/client/client-error.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { updateFeatures } from '../../src/client/admin/update-features.ts';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { GroupMember } from '../../src/client/consumer/group-member.ts';
import { Producer, type ProducerOptions } from '../../src/client/producer/producer.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../src/records/batch.ts';
import type { Broker } from '../../src/node/broker.ts';
import { type TestEnv, testInEnvs, createVirtualEnv } from './helpers/test-env.ts';

/** The finalized `transaction.version` level that selects each protocol. */
const LEVELS = { 'transaction V1': 1, 'transaction V2': 2 };
// The default of max.message.bytes.
const MAX_BATCH_BYTES = 1_048_588;

/** A single broker, its clients, and a read_committed view of its topics. */
class TransactionFixture {
  readonly env: TestEnv;
  readonly broker: Broker;
  /** The finalized `transaction.version` level. */
  readonly level: number;
  readonly #clients: { close(): void }[] = [];

  private constructor(env: TestEnv, broker: Broker, level: number) {
    this.level = level;
    this.env = env;
    this.broker = broker;
  }

  static async open(env: TestEnv, level: number): Promise<TransactionFixture> {
    const fixture = new TransactionFixture(
      env,
      await env.start({ 'group.initial.rebalance.delay.ms': '0' }),
      level,
    );
    const admin = fixture.#track(new Admin(env.clientPorts, fixture.options));
    // A new cluster starts at level 2.
    if (level !== 2) {
      const levels = new Map([['transaction.version', level]]);
      await env.wait(updateFeatures(admin, levels, { downgrade: true, validateOnly: false }));
    }
    await env.wait(
      admin.createTopics([
        { name: 'a', numPartitions: 3 },
        { name: 'b', numPartitions: 1 },
      ]),
    );
    return fixture;
  }

  get options() {
    return { bootstrap: this.env.bootstrap(this.broker), retryBackoffMs: 10 };
  }

  producer(transactionalId: string, overrides: Partial<ProducerOptions> = {}): Producer {
    return this.#track(
      new Producer(this.env.clientPorts, { ...this.options, transactionalId, lingerMs: 0, ...overrides }),
    );
  }

  member(groupId: string): GroupMember {
    return this.#track(new GroupMember(this.env.clientPorts, { ...this.options, groupId, topics: ['a'] }));
  }

  async committedOffsets(groupId: string): Promise<string[]> {
    const groups = new GroupAdmin(this.env.clientPorts, this.options);
    const offsets = await this.env.wait(groups.committedOffsets(groupId));
    groups.close();
    return offsets.map(({ topic, partition, offset }) => `${topic}-${partition} ${offset}`);
  }

  /**
   * Reads a partition with read_committed until it has at least `count` values, or gives up after 200
   * fetches.
   */
  async read(topic: string, partition: number, count: number): Promise<Buffer[]> {
    const isolationLevel = 'read_committed';
    const consumer = new Consumer(this.env.clientPorts, { ...this.options, isolationLevel, maxWaitMs: 50 });
    consumer.assign([{ topic, partition, offset: 'earliest' }]);
    const values: Buffer[] = [];
    // Stop only after an empty fetch, so that unexpected extra records are detected.
    for (let attempt = 0; attempt < 200; attempt++) {
      const fetched = await this.env.wait(consumer.fetch(100));
      if (fetched.length === 0 && values.length >= count) break;
      for (const { records } of fetched)
        for (const { value } of records) values.push(value ?? Buffer.alloc(0));
    }
    consumer.close();
    return values;
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  #track<T extends { close(): void }>(client: T): T {
    this.#clients.push(client);
    return client;
  }
}

function testInProtocols(title: string, run: (fixture: TransactionFixture) => Promise<void>): void {
  for (const [name, level] of Object.entries(LEVELS))
    testInEnvs(`${title}, ${name}`, async (env) => {
      const fixture = await TransactionFixture.open(env, level);
      try {
        await run(fixture);
      } finally {
        fixture.close();
      }
    });
}

/** Returns the producer epochs of the data batches. */
function epochsIn(bytes: Buffer): Set<number> {
  const view = new BatchView();
  const epochs = new Set<number>();
  for (let position = 0; position + BATCH_HEADER_BYTES <= bytes.length; position += view.sizeBytes) {
    view.moveTo(bytes, position);
    // Stop at any zero padding after the last batch.
    if (view.baseOffset === 0 && position > 0) break;
    if (!view.isControl) epochs.add(view.producerEpoch);
  }
  return epochs;
}

const toStrings = (values: readonly Buffer[]) => values.map(String);

testInProtocols('transactions are atomic for all record sizes', async (fixture) => {
  const { env } = fixture;
  const producer = fixture.producer('sizes');
  const sizes = [1, 127, 128, 16_383, 16_384, 131_071, 131_072, 500_000, MAX_BATCH_BYTES - 100];
  const expected: Buffer[] = [];
  for (const [round, size] of sizes.entries()) {
    await env.wait(producer.begin());
    const value = Buffer.alloc(size, round + 1);
    const sent = [producer.send({ topic: 'a', partition: 0, value }), producer.send({ topic: 'b', value })];
    if (round % 3 === 1) {
      await env.wait(Promise.all(sent));
      await env.wait(producer.abort());
    } else {
      // Commit without first waiting for the sends.
      await env.wait(producer.commit());
      await Promise.all(sent);
      expected.push(value);
    }
  }
  for (const topic of ['a', 'b']) {
    const values = await fixture.read(topic, 0, expected.length);
    assert.deepEqual(
      values.map(({ length }) => length),
      expected.map(({ length }) => length),
    );
    assert.ok(values.every((value, i) => value.equals(expected[i] as Buffer)));
    const epochs = epochsIn(env.segmentBytes(`${topic}-0`));
    assert.equal(
      epochs.size,
      fixture.level === 2 ? sizes.length : 1,
      'only V2 bumps the epoch per transaction',
    );
  }
});

testInProtocols('an abort fails unsent records and leaves the producer usable', async (fixture) => {
  const { env } = fixture;
  const producer = fixture.producer('dropping', { lingerMs: 60_000 });
  await env.wait(producer.begin());
  const early = producer.send({ topic: 'a', partition: 0, value: 'early' }).catch((error: unknown) => error);
  await env.wait(producer.abort());
  assert.equal(((await early) as ClientError).reason, 'TRANSACTION_FAILED');
  // An empty transaction needs no EndTxn.
  await env.wait(producer.begin());
  await env.wait(producer.commit());
  await env.wait(producer.begin());
  void producer.send({ topic: 'a', partition: 0, value: 'kept' });
  await env.wait(producer.commit());
  assert.deepEqual(toStrings(await fixture.read('a', 0, 1)), ['kept']);
});

testInProtocols('after a record is rejected, the transaction can only be aborted', async (fixture) => {
  const { env } = fixture;
  const producer = fixture.producer('rejected');
  await env.wait(producer.begin());
  const sent = ['fits', Buffer.alloc(MAX_BATCH_BYTES + 1), 'late'].map((value, partition) =>
    producer.send({ topic: 'a', partition, value }).catch((error: unknown) => error),
  );
  await assert.rejects(env.wait(producer.commit()), {
    reason: 'TRANSACTION_FAILED',
    message: /^the transaction of rejected must be aborted: produce to a-1: MESSAGE_TOO_LARGE/,
  });
  await Promise.all(sent);
  await assert.rejects(env.wait(producer.send({ topic: 'a', value: 'x' })), {
    reason: 'TRANSACTION_FAILED',
  });
  await assert.rejects(producer.begin(), { reason: 'TRANSACTION_STATE' });
  await env.wait(producer.abort());
  await env.wait(producer.begin());
  for (const partition of [0, 1, 2]) void producer.send({ topic: 'a', partition, value: 'next' });
  await env.wait(producer.commit());
  for (const partition of [0, 1, 2])
    assert.deepEqual(toStrings(await fixture.read('a', partition, 1)), ['next']);
});

testInProtocols('a second producer fences the first and aborts its transaction', async (fixture) => {
  const { env } = fixture;
  const first = fixture.producer('one-only');
  await env.wait(first.begin());
  await env.wait(first.send({ topic: 'a', partition: 0, value: 'first' }));
  const second = fixture.producer('one-only');
  await env.wait(second.begin());
  await env.wait(second.send({ topic: 'a', partition: 0, value: 'second' }));
  await assert.rejects(env.wait(first.commit()), {
    reason: 'PRODUCER_FENCED',
    message: /^another producer has taken over transactional id one-only, or /,
  });
  const send = () => first.send({ topic: 'a', value: 'x' });
  for (const call of [send, () => first.abort(), () => first.begin()])
    await assert.rejects(env.wait<unknown>(call()), { reason: 'PRODUCER_FENCED' });
  await env.wait(second.commit());
  assert.deepEqual(toStrings(await fixture.read('a', 0, 1)), ['second']);
});

testInProtocols('group offsets are committed atomically with the transaction', async (fixture) => {
  const { env } = fixture;
  const producer = fixture.producer('copier');
  const member = fixture.member('copiers');
  await env.wait(member.join());
  const offsets = (offset: number) => [0, 2].map((partition) => ({ topic: 'a', partition, offset }));
  await env.wait(producer.begin());
  await env.wait(producer.sendOffsets(offsets(5), member.metadata));
  await env.wait(producer.commit());
  await env.wait(producer.begin());
  await env.wait(producer.sendOffsets(offsets(9), member.metadata));
  await env.wait(producer.send({ topic: 'b', value: 'copy' }));
  await env.wait(producer.abort());
  assert.deepEqual(await fixture.committedOffsets('copiers'), ['a-0 5', 'a-2 5']);
  // A member with the wrong generation must not commit offsets.
  await env.wait(producer.begin());
  const wrongGeneration = { ...member.metadata, generationId: 99 };
  await assert.rejects(env.wait(producer.sendOffsets(offsets(10), wrongGeneration)), /ILLEGAL_GENERATION/);
  await assert.rejects(env.wait(producer.commit()), { reason: 'TRANSACTION_FAILED' });
  await env.wait(producer.abort());
  assert.deepEqual(await fixture.committedOffsets('copiers'), ['a-0 5', 'a-2 5']);
});

testInEnvs('out-of-order calls and an excessive transaction timeout are rejected', async (env) => {
  const fixture = await TransactionFixture.open(env, 2);
  const producer = fixture.producer('order');
  const misuse = { reason: 'TRANSACTION_STATE' };
  await assert.rejects(env.wait(producer.send({ topic: 'a', value: 'x' })), misuse);
  for (const call of [() => producer.commit(), () => producer.abort()]) await assert.rejects(call(), misuse);
  const long = fixture.producer('long', { transactionTimeoutMs: 900_001 });
  await assert.rejects(env.wait(long.begin()), /900001 ms exceeds the broker's transaction.max.timeout.ms/);
  const plain = new Producer(env.clientPorts, fixture.options);
  await assert.rejects(plain.begin(), misuse);
  plain.close();
  fixture.close();
});

test('a transaction continues after its coordinator is killed and restarted', async () => {
  for (const level of Object.values(LEVELS)) {
    const env = createVirtualEnv();
    try {
      const fixture = await TransactionFixture.open(env, level);
      const producer = fixture.producer('survivor', { requestTimeoutMs: 1_000 });
      const expected: string[] = [];
      for (let round = 0; round < 12; round++) {
        await env.wait(producer.begin());
        const values = Array.from({ length: 20 }, (_, i) => `${round}/${i}`);
        const sent = values.map((value) => producer.send({ topic: 'a', partition: 0, value }));
        const isAborted = round % 4 === 3;
        // The delay grows with each round, so that the kill hits different stages of the transaction.
        const ended = Promise.all(sent).then(() => (isAborted ? producer.abort() : producer.commit()));
        await env.advance(round * 0.4);
        env.kill();
        await env.start({ 'group.initial.rebalance.delay.ms': '0' });
        await env.wait(ended);
        if (!isAborted) expected.push(...values);
      }
      assert.deepEqual(toStrings(await fixture.read('a', 0, expected.length)), expected);
      fixture.close();
    } finally {
      await env.end();
    }
  }
});
