import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import { AbortedTransactionFilter } from '../../src/client/reader/aborted-transaction-filter.ts';
import { buildControlBatch } from '../../src/records/control-records.ts';
import {
  batchOf,
  type BrokerHarness,
  compute,
  recordsIn,
  valuesOf,
} from '../broker/helpers/broker-harness.ts';
import { readTopic } from './topic-checks.ts';
import { type Dataset, type Outcome, START_MS } from './dataset.ts';

const READ_COMMITTED = 1;
/** Transactions per half. */
const TRANSACTIONS = 5;

/**
 * Overlapping transactions of two producers. A read_committed consumer must never see an aborted record,
 * whichever file is corrupt.
 */
export class Transactions implements Dataset {
  readonly topic = 'transactional';
  readonly isCompacted = false;
  /** Values of the committed transactions. */
  readonly #committed = new Set<string>();

  async write(harness: BrokerHarness, half: number): Promise<void> {
    if (half === 0)
      await harness.createTopic(this.topic, 1, { 'segment.ms': '3000', 'index.interval.bytes': '150' });
    for (let i = half * TRANSACTIONS; i < (half + 1) * TRANSACTIONS; i++) {
      const timestampMs = START_MS + i * 1000;
      const value = `${typeOf(i)} ${i} xxxxxxxx`;
      const producer = { producerId: producerOf(i), producerEpoch: 0, baseSequence: Math.floor(i / 2) };
      await this.#append(harness, batchOf([value], { ...producer, transactional: true }, timestampMs));
      // Each marker follows the start of the other producer's next transaction, so one transaction stays open
      // across the restart.
      if (i > 0) await this.#appendMarker(harness, i - 1, timestampMs);
      if (typeOf(i) === 'COMMIT') this.#committed.add(value);
    }
    if (half === 1)
      await this.#appendMarker(harness, 2 * TRANSACTIONS - 1, START_MS + 2 * TRANSACTIONS * 1000);
  }

  #appendMarker(harness: BrokerHarness, i: number, timestampMs: number): Promise<void> {
    const records = [{ type: typeOf(i), coordinatorEpoch: 0 }];
    const marker = { records, timestampMs, producerId: producerOf(i), producerEpoch: 0 };
    return this.#append(harness, buildControlBatch(marker, compute));
  }

  /** Appends directly to the partition, as a coordinator does. */
  async #append(harness: BrokerHarness, buffer: Buffer): Promise<void> {
    const partition = harness.broker.partition(this.topic, 0);
    assert.ok(partition !== null);
    const nowMs = harness.env.wallMs();
    const appendOptions = { origin: 'coordinator', produceVersion: 0, nowMs, acks: 1 } as const;
    await harness.env.wait(
      new Promise<void>((resolve) => {
        const code = partition.append(
          { buffer, start: 0, end: buffer.length, ...appendOptions },
          (outcome) => {
            assert.equal(outcome.errorCode, ErrorCode.NONE);
            resolve();
          },
        );
        assert.equal(code, ErrorCode.NONE);
      }),
    );
  }

  async check(harness: BrokerHarness, allowsBadHeader: boolean): Promise<Outcome> {
    // Batches are matched to transactions by offset, which a corrupt header invalidates.
    if (allowsBadHeader) return 'detectable';
    const seen = new Set<string>();
    let currentResponse: unknown = null;
    let filter = new AbortedTransactionFilter([]);
    const outcome = await readTopic(
      harness,
      this.topic,
      { isolationLevel: READ_COMMITTED },
      (view, bytes, position, aborted) => {
        // Each response has its own list of aborted transactions.
        if (currentResponse !== bytes) filter = new AbortedTransactionFilter(aborted);
        currentResponse = bytes;
        if (filter.shouldSkip(view) || view.isControl) return;
        for (const value of valuesOf(recordsIn(bytes.subarray(position, position + view.sizeBytes)))) {
          assert.ok(
            this.#committed.has(value),
            `the uncommitted value ${value} was returned to a read_committed consumer`,
          );
          seen.add(value);
        }
      },
    );
    return outcome === 'complete' && seen.size < this.#committed.size ? 'incomplete' : outcome;
  }
}

function typeOf(i: number): 'COMMIT' | 'ABORT' {
  return i % 3 === 0 ? 'COMMIT' : 'ABORT';
}

function producerOf(i: number): number {
  return 60 + (i % 2);
}
