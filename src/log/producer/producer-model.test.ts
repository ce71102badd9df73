import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rounds } from '../../../test/harness/rounds.ts';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import { Random } from '../../base/random.ts';
import type { AppendResult } from '../append/append-request.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

/** A batch that the producer retries until it is acknowledged. */
interface PendingBatch {
  readonly bytes: Buffer;
  readonly values: string[];
  baseOffset: number | null;
}

/**
 * Simulates an idempotent producer with up to five batches in flight. Like a real client, it resends every
 * batch that got no response or a retriable error. Each record must appear in the log exactly once and in
 * order.
 */
class Producer {
  readonly #harness: LogHarness;
  readonly #producerId: number;
  readonly #random: Random;
  #sequence: number;
  #unacknowledged: PendingBatch[] = [];
  /** Incremented on each reconnect. Responses to earlier attempts are dropped, as on a closed connection. */
  #attempt = 0;
  readonly values: string[] = [];

  constructor(harness: LogHarness, producerId: number, random: Random) {
    this.#harness = harness;
    this.#producerId = producerId;
    this.#random = random;
    // Sometimes start just below the point where sequences wrap around.
    this.#sequence = random.pick([0, 0, 2147483640]);
  }

  get pending(): number {
    return this.#unacknowledged.length;
  }

  send(): void {
    if (this.#unacknowledged.length >= 5) return;
    const records = this.#harness.records(1 + this.#random.below(3), 8);
    const bytes = this.#harness.batch(records, {
      producerId: this.#producerId,
      producerEpoch: 0,
      baseSequence: this.#sequence,
    });
    this.#sequence = (this.#sequence + records.length) % 2147483648;
    const sent: PendingBatch = {
      bytes,
      values: records.map((record) => record.value?.toString('hex') ?? ''),
      baseOffset: null,
    };
    this.#unacknowledged.push(sent);
    this.values.push(...sent.values);
    this.#transmit(sent);
  }

  /** Reconnects and resends all unacknowledged batches in order. */
  resend(): void {
    this.#attempt++;
    for (const sent of this.#unacknowledged) this.#transmit(sent);
  }

  #transmit(sent: PendingBatch): void {
    const attempt = this.#attempt;
    this.#harness.log().append(this.#harness.request(Buffer.from(sent.bytes)), (outcome) => {
      if (attempt === this.#attempt) this.#onResponse(sent, outcome);
    });
  }

  #onResponse(sent: PendingBatch, outcome: AppendResult): void {
    const name = errorName(outcome.errorCode);
    // Batches that follow a failed one are out of order. `resend` retries them together with it.
    if (name === 'KAFKA_STORAGE_ERROR' || name === 'OUT_OF_ORDER_SEQUENCE_NUMBER') return;
    assert.equal(name, 'NONE', outcome.errorMessage ?? '');
    assert.equal(outcome.endOffset - outcome.baseOffset, sent.values.length);
    assert.ok(
      sent.baseOffset === null || sent.baseOffset === outcome.baseOffset,
      'a retry returns the original offset',
    );
    sent.baseOffset = outcome.baseOffset;
    this.#unacknowledged = this.#unacknowledged.filter((other) => other !== sent);
  }
}

function run(seed: number): void {
  const random = new Random(seed, 5);
  const harness = new LogHarness({
    seed,
    disk: { latency: SSD_LATENCY, shortWrites: 0.05 },
    config: { segmentBytes: 2500, indexIntervalBytes: 200 },
  }).open();
  const producers = [11, 12, 13].map((id) => new Producer(harness, id, random.fork()));
  const clearFaultCallbacks: (() => void)[] = [];
  for (let step = 0; step < 150; step++) {
    const roll = random.below(100);
    if (roll < 50) random.pick(producers).send();
    else if (roll < 65) harness.clock.runFor(random.below(1000) / 1000);
    else if (roll < 78) random.pick(producers).resend();
    else if (roll < 82)
      clearFaultCallbacks.push(
        harness.disk.faults.add({ operation: 'append', code: 'ENOSPC', probability: 0.4 }),
      );
    else if (roll < 90) while (clearFaultCallbacks.length > 0) clearFaultCallbacks.pop()?.();
    else if (roll < 92) restart(harness, producers, () => harness.crash('process'));
    else if (roll < 94) {
      while (clearFaultCallbacks.length > 0) clearFaultCallbacks.pop()?.();
      restart(harness, producers, () => harness.close());
    }
    harness.log().checkInvariants();
  }
  while (clearFaultCallbacks.length > 0) clearFaultCallbacks.pop()?.();
  // Keep resending for up to two seconds, because checkpoint writes that failed for lack of space are retried
  // after one second.
  for (let round = 0; round < 40 && producers.some((producer) => producer.pending > 0); round++) {
    for (const producer of producers) producer.resend();
    harness.clock.runFor(50);
  }
  const values = readAll(harness.log()).map((record) => record.value);
  for (const producer of producers) {
    assert.equal(producer.pending, 0, 'all batches are eventually acknowledged');
    const producedValues = new Set(producer.values);
    assert.deepEqual(
      values.filter((value) => producedValues.has(value)),
      producer.values,
    );
  }
  assert.equal(
    values.length,
    producers.reduce((sum, producer) => sum + producer.values.length, 0),
  );
}

function restart(harness: LogHarness, producers: readonly Producer[], stop: () => void): void {
  // A snapshot keeps only each producer's last batch, so earlier in-flight batches could not be deduplicated
  // after the restart. Let them complete first.
  harness.waitUntilIdle(harness.log());
  stop();
  harness.open();
  for (const producer of producers) producer.resend();
}

test('idempotent producers write each record once and in order across retries, disk faults and restarts', () => {
  expectErrors('log.append_failed');
  for (let seed = 0; seed < rounds(40); seed++) {
    try {
      run(seed);
    } catch (error) {
      throw new Error(`seed ${seed}: ${(error as Error).message}`, { cause: error });
    }
  }
});

test('a retry of an in-flight batch gets the same result as the original, whether success or failure', () => {
  expectErrors('log.append_failed');
  const harness = new LogHarness({ disk: { latency: { ...SSD_LATENCY, inlineAppends: 0 } } }).open();
  const log = harness.log();
  harness.produce(log, harness.batch(1));
  const batch = harness.batch(3, { producerId: 5, producerEpoch: 0, baseSequence: 0 });
  const outcomes: AppendResult[] = [];
  const send = (): void =>
    log.append(harness.request(Buffer.from(batch)), (outcome) => outcomes.push(outcome));
  const clearFault = harness.disk.faults.add({ operation: 'append', code: 'ENOSPC', times: 1 });
  send();
  send();
  assert.equal(outcomes.length, 0);
  harness.waitUntilIdle(log);
  assert.deepEqual(
    outcomes.map((outcome) => outcome.errorCode),
    [ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.KAFKA_STORAGE_ERROR],
  );
  clearFault();
  outcomes.length = 0;
  send();
  send();
  assert.equal(outcomes.length, 0);
  harness.waitUntilIdle(log);
  send();
  assert.deepEqual(
    outcomes.map(({ errorCode, baseOffset, endOffset, duplicate }) => ({
      errorCode,
      baseOffset,
      endOffset,
      duplicate,
    })),
    [
      { errorCode: 0, baseOffset: 1, endOffset: 4, duplicate: false },
      { errorCode: 0, baseOffset: 1, endOffset: 4, duplicate: true },
      { errorCode: 0, baseOffset: 1, endOffset: 4, duplicate: true },
    ],
  );
  assert.equal(log.logEndOffset, 4);
});
