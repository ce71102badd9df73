// Repairs replicas whose cleaners run at different times, and compares what each then serves with a model.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../src/base/random.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { alterReassignments } from '../../src/client/admin/reassignments.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import type { Producer } from '../../src/client/producer/producer.ts';
import { BatchField, BatchView } from '../../src/records/batch.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { rounds, SEED } from '../harness/rounds.ts';
import { startCompactedTopic } from './compacted-topic.ts';

expectErrors('replica.corrupt', 'cleaner.uncleanable', 'log.records_missing_at_end');

const BROKER_IDS = [1, 2, 3];
const T0 = { topic: 't', partition: 0 };
const STEPS = 90;

type Write = { offset: number; key: string; value: string | null };
type Transaction = { producer: Producer; writes: Write[] | null };

/** The latest value of each key that is not deleted. */
function stateOf(writes: readonly Write[]): Record<string, string | null> {
  const latest = new Map(
    writes.toSorted((a, b) => a.offset - b.offset).map(({ key, value }) => [key, value]),
  );
  return Object.fromEntries([...latest].filter(([key, value]) => key !== 'filler' && value !== null));
}

class History {
  readonly committed: Write[] = [];
  readonly #topic: Awaited<ReturnType<typeof startCompactedTopic>>;
  readonly #random: Random;
  readonly #transactions: Transaction[];

  constructor(topic: Awaited<ReturnType<typeof startCompactedTopic>>, random: Random) {
    this.#topic = topic;
    this.#random = random;
    this.#transactions = ['a', 'b'].map((transactionalId) => ({
      producer: topic.cluster.producer({ transactionalId, transactionTimeoutMs: 900_000 }),
      writes: null,
    }));
  }

  async play(): Promise<void> {
    const random = this.#random;
    const { compact, setCleaner } = this.#topic;
    await setCleaner(random.pick(BROKER_IDS), 'paused');
    for (let step = 0; step < STEPS; step++) {
      const id = random.pick(BROKER_IDS);
      const roll = random.below(100);
      if (roll < 50) await this.#write(step);
      else if (roll < 64) await this.#end(random.pick(this.#transactions));
      else if (roll < 76) await compact();
      else if (roll < 79) await setCleaner(id, random.pick(['running', 'paused'] as const));
      else if (roll < 81) await this.#restart(id);
      else await this.#corrupt(id);
    }
    for (const transaction of this.#transactions) await this.#end(transaction);
    for (const id of BROKER_IDS) await setCleaner(id, 'running');
    for (let i = 0; i < 4; i++) await compact();
  }

  async #write(step: number): Promise<void> {
    const random = this.#random;
    const { cluster, send } = this.#topic;
    // Old keys fall out of use, so that no later write hides a wrong value.
    const key = `key-${Math.floor(step / 8) + random.below(2)}`;
    // The larger values cross index entries.
    const value = random.chance(0.3) ? null : String(step).padEnd(random.chance(0.1) ? 5000 : 0);
    const transaction = this.#transactions[random.below(3)];
    if (transaction?.writes === null) {
      await cluster.wait(transaction.producer.begin());
      transaction.writes = [];
    }
    const { offset } = await send(key, value, transaction?.producer);
    (transaction?.writes ?? this.committed).push({ offset, key, value });
  }

  async #end(transaction: Transaction): Promise<void> {
    const { producer, writes } = transaction;
    if (writes === null) return;
    const isCommit = this.#random.chance(0.5);
    await this.#topic.cluster.wait(isCommit ? producer.commit() : producer.abort());
    if (isCommit) this.committed.push(...writes);
    transaction.writes = null;
  }

  async #restart(id: number): Promise<void> {
    const { cluster, waitForFullIsr } = this.#topic;
    const how = this.#random.pick(['process', 'power', 'shutdown'] as const);
    if (how === 'shutdown') await cluster.stopNode(id);
    else cluster.node(id).kill(how);
    await cluster.startNode(id);
    await cluster.runFor(4000);
    await waitForFullIsr();
  }

  async #corrupt(id: number): Promise<void> {
    const random = this.#random;
    const { cluster, logOf, waitForFullIsr } = this.#topic;
    await cluster.runFor(600);
    const log = logOf(id);
    const batches = log.segments.flatMap((segment) => {
      const bytes = cluster.disk(id).readFile(segment.file.path);
      const found = [];
      for (
        const view = new BatchView().moveTo(bytes, 0);
        view.start < bytes.length;
        view.start += view.sizeBytes
      )
        if (!bytes.subarray(view.start, view.start + view.sizeBytes).includes('filler') || random.chance(0.1))
          found.push({ segment, position: view.start });
      return found;
    });
    if (batches.length === 0) return;
    const { segment, position } = random.pick(batches);
    const field = random.pick([BatchField.crc, BatchField.batchLength]);
    segment.file.write(position + field, Buffer.of(0x70, 1, 2, 3));
    log.corruption.report(segment.baseOffset, 'test');
    // A running pass of the cleaner may replace the segment instead of the repair.
    await cluster.waitUntil('a swap', () => !log.segments.includes(segment));
    if (random.chance(0.3)) await this.#restart(id);
    await cluster.runFor(2000);
    await waitForFullIsr();
    await cluster.waitUntil('the repair', () => logOf(id).corruption.markedOffset === null);
  }

  /** Makes the broker the leader, and reads the committed records. */
  async consumeFrom(id: number): Promise<Write[]> {
    const { cluster, send } = this.#topic;
    const replicas = [id, ...BROKER_IDS.filter((other) => other !== id)];
    await cluster.wait(alterReassignments(cluster.admin, [{ ...T0, replicas }]));
    await cluster.wait(electLeaders(cluster.admin, 'preferred', [T0]));
    await cluster.waitUntil('the election', () => cluster.partition('t').leader === id);
    const { offset: lastOffset } = await send('filler', 'value');
    const options = { ...cluster.clientOptions, isolationLevel: 'read_committed' } as const;
    const consumer = new Consumer(cluster.clientPorts, options);
    consumer.assign([{ ...T0, offset: 0 }]);
    const writes: Write[] = [];
    for (let fetches = 0; writes.at(-1)?.offset !== lastOffset; fetches++) {
      assert.ok(fetches < 200, `broker ${id} serves nothing after offset ${writes.at(-1)?.offset}`);
      for (const { records } of await cluster.wait(consumer.fetch(1000)))
        for (const { offset, key, value } of records)
          writes.push({ offset, key: String(key), value: value?.toString() ?? null });
    }
    return writes;
  }
}

for (let round = 0; round < rounds(12); round++)
  test(`every replica of a compacted topic has the committed state after repairs (history ${round})`, async () => {
    const random = new Random(SEED, round);
    const topic = await startCompactedTopic({ 'segment.ms': random.pick(['200', '1500']) });
    const history = new History(topic, random);
    await history.play();
    for (const id of BROKER_IDS) {
      const writes = await history.consumeFrom(id);
      assert.deepEqual(stateOf(writes), stateOf(history.committed), `broker ${id}`);
      assert.deepEqual(
        writes.filter(({ value }) => value === null),
        [],
        `tombstones on broker ${id}`,
      );
    }
  });
