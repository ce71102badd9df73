import assert from 'node:assert/strict';
import { ErrorCode, errorName } from '../../../base/errors.ts';
import { Random } from '../../../base/random.ts';
import { encodeCoordinatorRecord } from '../../runtime/coordinator-record.ts';
import type { CoordinatorResult } from '../../runtime/coordinator-result.ts';
import { Shard } from '../../runtime/shard.ts';
import type { ShardBatch } from '../../runtime/shard-batch.ts';
import { TRANSACTION_RECORD_TYPES } from '../transaction-records.ts';
import {
  type EndedTransaction,
  type ProducerIdResult,
  type ProducerIdentity,
  TransactionShard,
} from '../transaction-shard.ts';
import { STATE_NAMES } from '../transaction.ts';

const DAY_MS = 86_400_000;
export const TIMEOUT_MS = 60_000;

/** Runs a transaction coordinator shard on an in-memory log with a manual clock. */
export class TransactionHarness {
  version = 2;
  nowMs = 1_000;
  /** If false, batches are appended but not committed. */
  autoCommit = true;
  /** Marker writes that the coordinator has requested and `writeMarkers` has not completed yet. */
  readonly markers: EndedTransaction[] = [];
  readonly #log: { readonly baseOffset: number; readonly records: ShardBatch['records'] }[] = [];
  #endOffset = 0;
  #nextProducerId = 100;
  #shard = this.#load();

  /** Runs an operation and returns its response, or null if it has not completed yet. */
  run<R>(operation: (shard: TransactionShard) => CoordinatorResult<R>): R | null {
    let result: R | null = null;
    this.#shard.write(operation, this.#now, (errorCode, response) => {
      // While commits are disabled, an operation can complete only by timing out.
      assert.equal(errorName(errorCode), this.autoCommit ? 'NONE' : 'REQUEST_TIMED_OUT');
      result = response;
    });
    this.#settle();
    return result;
  }

  /** Runs InitProducerId and returns `id/epoch`, the error name, or `pending`. */
  init(id: string, expected: ProducerIdentity | null = null, timeoutMs = TIMEOUT_MS): string {
    const attempt = (newProducerId: number | null): ProducerIdResult | null =>
      this.run((shard) => shard.initProducerId({ transactionalId: id, timeoutMs, expected, newProducerId }));
    const first = attempt(null);
    return formatResult(
      first?.errorCode === ErrorCode.UNKNOWN_PRODUCER_ID ? attempt(this.#nextProducerId++) : first,
    );
  }

  /** Runs AddPartitionsToTxn and returns the error name, which is also `NONE` while the write is pending. */
  add(id: string, producer: ProducerIdentity, topics: Readonly<Record<string, readonly number[]>>): string {
    const partitions = new Map(
      Object.entries(topics).map(([topic, partitionIds]) => [topic, new Set(partitionIds)]),
    );
    return errorName(
      this.run((shard) => shard.addPartitions(id, producer, partitions, this.version)) ?? ErrorCode.NONE,
    );
  }

  /** Runs EndTxn and returns its result in the same form as `init`. */
  end(id: string, producer: ProducerIdentity, isCommitted: boolean, version = this.version): string {
    const attempt = (newProducerId: number | null): ProducerIdResult | null =>
      this.run((shard) => shard.endTransaction(id, producer, isCommitted, version, newProducerId));
    const first = attempt(null);
    return formatResult(
      first?.errorCode === ErrorCode.UNKNOWN_PRODUCER_ID ? attempt(this.#nextProducerId++) : first,
    );
  }

  /** Completes all pending marker writes. */
  writeMarkers(): void {
    for (const ended of this.markers.splice(0)) this.run((shard) => shard.onMarkersWritten(ended));
  }

  /** Returns the committed state formatted as `State id/epoch`, or `unknown` if there is none. */
  stateOf(id: string): string {
    let text = 'unknown';
    this.#shard.read(
      (shard) => shard.committedTransaction(id),
      this.#now,
      (_errorCode, transaction) => {
        if (transaction)
          text = `${STATE_NAMES[transaction.state]} ${transaction.producerId}/${transaction.producerEpoch}`;
      },
    );
    return text;
  }

  /** Commits everything that has been appended. */
  commit(): void {
    this.#shard.committed(this.#endOffset, this.#now);
  }

  advance(durationMs: number): void {
    const endMs = this.nowMs + durationMs;
    for (;;) {
      const deadlineMs = this.#shard.nextDeadlineMs();
      if (deadlineMs === null || deadlineMs > endMs) break;
      this.nowMs = Math.max(this.nowMs, Math.ceil(deadlineMs));
      this.#shard.tick(this.#now);
      this.#settle();
    }
    this.nowMs = endMs;
  }

  /** Closes the shard and loads a new one from the log. */
  failOver(): void {
    this.#shard.close(ErrorCode.NOT_COORDINATOR);
    this.markers.length = 0;
    this.#shard = this.#load();
    this.#settle();
  }

  get #now() {
    return { monotonicMs: this.nowMs, wallMs: 1_700_000_000_000 + this.nowMs };
  }

  #settle(): void {
    for (let batch = this.#shard.takeBatch(this.nowMs); batch !== null;) {
      this.#log.push({ baseOffset: batch.baseOffset, records: [...batch.records] });
      this.#endOffset = batch.endOffset;
      assert.ok(this.#shard.appended(batch.baseOffset));
      if (this.autoCommit) this.commit();
      batch = this.#shard.takeBatch(this.nowMs);
    }
    this.#shard.checkInvariants();
  }

  #load(): Shard<TransactionShard> {
    const shard = new Shard<TransactionShard>(
      {
        create: (context) =>
          new TransactionShard(
            context,
            { abortIntervalMs: 10_000, expiryIntervalMs: 3_600_000, idExpirationMs: 7 * DAY_MS },
            {
              version: () => this.version,
              hasOtherReplicas: () => false,
              writeMarkers: (ended) => this.markers.push(ended),
              stopMarkers: () => this.markers.splice(0),
            },
          ),
        random: new Random(1),
        // The default `max.message.bytes`.
        maxBatchBytes: () => 1_048_588,
        lingerMs: -1,
        writeTimeoutMs: 5_000,
        onWork: () => {},
        onError: (error) => {
          throw error;
        },
      },
      this.#now,
    );
    for (const { baseOffset, records } of this.#log) {
      records.forEach(({ key, value }, i) => {
        const record = TRANSACTION_RECORD_TYPES.decode(key, value);
        assert.ok(record !== null);
        assert.deepEqual(
          encodeCoordinatorRecord(record),
          { key, value },
          'a record must round-trip through its encoding',
        );
        shard.replay(record, baseOffset + i, -1);
      });
    }
    shard.loaded(this.#endOffset, this.#endOffset, this.#now);
    return shard;
  }
}

function formatResult(result: ProducerIdResult | null): string {
  if (result === null) return 'pending';
  const { errorCode, producerId, producerEpoch } = result;
  return errorCode === ErrorCode.NONE ? `${producerId}/${producerEpoch}` : errorName(errorCode);
}
