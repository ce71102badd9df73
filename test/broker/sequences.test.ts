/** Sequence number validation for idempotent, non-transactional producers. */
import assert from 'node:assert/strict';
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { BrokerHarness, batchOf } from './helpers/broker-harness.ts';
import { testInEnvs } from './helpers/test-env.ts';

const { NONE, INVALID_PRODUCER_EPOCH, OUT_OF_ORDER_SEQUENCE_NUMBER } = ErrorCode;
const MAX_SEQUENCE = 0x7fffffff;

/**
 * Cases that run in order. The columns are name, producer ID, epoch, base sequence, record count, expected
 * error and expected offset. A name that ends in "again" marks a retry, which must not grow the log.
 */
const CASES: readonly (readonly [string, number, number, number, number, ErrorCode, number])[] = [
  ['a new producer starts at sequence 0', 1, 0, 0, 2, NONE, 0],
  ['the second batch', 1, 0, 2, 1, NONE, 2],
  ['the second batch again', 1, 0, 2, 1, NONE, 2],
  ['the first batch again', 1, 0, 0, 2, NONE, 0],
  ['the first batch with a different record count', 1, 0, 0, 1, OUT_OF_ORDER_SEQUENCE_NUMBER, -1],
  ['the first two batches combined', 1, 0, 0, 3, OUT_OF_ORDER_SEQUENCE_NUMBER, -1],
  ['a gap of one', 1, 0, 4, 1, OUT_OF_ORDER_SEQUENCE_NUMBER, -1],
  ['a sequence from the middle of a batch', 1, 0, 1, 1, OUT_OF_ORDER_SEQUENCE_NUMBER, -1],
  ['sequence 3', 1, 0, 3, 1, NONE, 3],
  ['sequence 4', 1, 0, 4, 1, NONE, 4],
  ['sequence 5', 1, 0, 5, 1, NONE, 5],
  ['the first batch, now fifth from last, again', 1, 0, 0, 2, NONE, 0],
  ['sequence 6', 1, 0, 6, 1, NONE, 6],
  ['the first batch, now sixth from last, again', 1, 0, 0, 2, OUT_OF_ORDER_SEQUENCE_NUMBER, -1],
  ['the second batch, still cached, again', 1, 0, 2, 1, NONE, 2],
  ['a new epoch that does not start at sequence 0', 1, 1, 7, 1, OUT_OF_ORDER_SEQUENCE_NUMBER, -1],
  ['a new epoch', 1, 1, 0, 1, NONE, 7],
  ['the old epoch', 1, 0, 7, 1, INVALID_PRODUCER_EPOCH, -1],
  ['a duplicate from the old epoch', 1, 0, 6, 1, INVALID_PRODUCER_EPOCH, -1],
  ['the next batch of the new epoch', 1, 1, 1, 1, NONE, 8],
  ['an epoch bump that skips an epoch', 1, 3, 0, 1, NONE, 9],
  ['the skipped epoch', 1, 2, 0, 1, INVALID_PRODUCER_EPOCH, -1],
  ['an unknown producer may start at any sequence', 2, 0, MAX_SEQUENCE - 1, 1, NONE, 10],
  ['a batch in which the sequence wraps around', 2, 0, MAX_SEQUENCE, 3, NONE, 11],
  ['the batch after the wraparound', 2, 0, 2, 1, NONE, 14],
  ['the wrapping batch again', 2, 0, MAX_SEQUENCE, 3, NONE, 11],
  ['only the first record of the wrapping batch', 2, 0, MAX_SEQUENCE, 1, OUT_OF_ORDER_SEQUENCE_NUMBER, -1],
  ['another producer has independent state', 3, 7, 0, 1, NONE, 15],
  ['no producer ID', -1, -1, -1, 1, NONE, 16],
];

testInEnvs('producer sequences are validated as in Kafka, before and after a restart', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  for (const [name, producerId, producerEpoch, baseSequence, count, code, offset] of CASES) {
    const before = env.segmentBytes('t-0');
    const values = Array.from({ length: count }, () => 'v');
    const records = batchOf(values, { producerId, producerEpoch, baseSequence }, env.wallMs());
    const result = await harness.produce('t', records);
    assert.equal(errorName(result.errorCode), errorName(code), name);
    assert.equal(result.baseOffset, offset, name);
    // The log must grow only for a new batch. A retry of the last batch also ends at the log end offset, so
    // retries are recognized by their case name.
    const endsAtLogEnd = code === NONE && offset === (await harness.readAll('t')).length - count;
    const addedBytes = env.segmentBytes('t-0').length - before.length;
    assert.equal(
      addedBytes > 0,
      endsAtLogEnd && !name.endsWith('again'),
      `${name}: the log grew by ${addedBytes} bytes`,
    );
  }
  await harness.restart();
  // Returns the error, the base offset, and whether the log grew.
  const send = async (producerId: number, producerEpoch: number, baseSequence: number) => {
    const before = env.segmentBytes('t-0').length;
    const records = batchOf(['v'], { producerId, producerEpoch, baseSequence }, env.wallMs());
    const { errorCode, baseOffset } = await harness.produce('t', records);
    return [errorName(errorCode), baseOffset, env.segmentBytes('t-0').length > before];
  };
  assert.deepEqual(await send(1, 3, 0), ['NONE', 9, false]);
  assert.deepEqual(await send(1, 2, 0), ['INVALID_PRODUCER_EPOCH', -1, false]);
  assert.deepEqual(await send(2, 0, 2), ['NONE', 14, false]);
  assert.deepEqual(await send(2, 0, 4), ['OUT_OF_ORDER_SEQUENCE_NUMBER', -1, false]);
  assert.deepEqual(await send(2, 0, 3), ['NONE', 17, true]);
});
