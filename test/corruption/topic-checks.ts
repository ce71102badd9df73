import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC, isCrcValid } from '../../src/records/batch.ts';
import { buildBatch } from '../../src/records/builder.ts';
import {
  type BrokerHarness,
  compute,
  type FetchOptions,
  recordsIn,
} from '../broker/helpers/broker-harness.ts';
import type { Outcome } from './dataset.ts';

/** Limit on the fetches used to read a topic, so that a read that makes no progress fails. */
const MAX_FETCHES = 100;
/** Maximum retries while a partition has no leader. */
const MAX_TRIES = 5;
const RETRY_MS = 100;
/** Key of the records written after the broker has started on the corrupt directory. */
const POST_RECOVERY_KEY = Buffer.from('afterwards');
/** Errors for a partition that the broker does not serve. */
const NOT_SERVED_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);

/**
 * Called for each batch with a valid CRC, except those written by `assertWritable`. The batch starts at
 * `position` in the fetched bytes. `aborted` lists the response's aborted transactions.
 */
export type OnBatch = (
  view: BatchView,
  bytes: Buffer,
  position: number,
  aborted: readonly { readonly producerId: number; readonly firstOffset: number }[],
) => void;

/**
 * Reads partition 0 of a topic from start to end like a consumer.
 * @returns `incomplete` if the broker does not serve the records, `detectable` if a response is visibly
 * invalid, and otherwise `complete`. The caller must check for missing records.
 * @throws AssertionError if the end is not reached within `MAX_FETCHES`
 */
export async function readTopic(
  harness: BrokerHarness,
  topic: string,
  options: FetchOptions,
  onBatch: OnBatch,
): Promise<Outcome> {
  let first = await harness.fetch(topic, 0, options);
  // A lazy log is recovered on first access, and clients retry until that completes.
  for (let tries = 0; first.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER && tries < MAX_TRIES; tries++) {
    await harness.env.advance(RETRY_MS);
    first = await harness.fetch(topic, 0, options);
  }
  if (NOT_SERVED_ERRORS.has(first.errorCode)) return 'incomplete';
  // The log start offset has moved past a lost first segment.
  if (first.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return 'incomplete';
  let nextOffset = Math.max(0, Number(first.logStartOffset));
  const view = new BatchView();
  for (let fetches = 0; fetches < MAX_FETCHES; fetches++) {
    const data = await harness.fetch(topic, nextOffset, options);
    const { errorCode, records } = data;
    const end = options.isolationLevel === 1 ? data.lastStableOffset : data.highWatermark;
    if (NOT_SERVED_ERRORS.has(errorCode) || errorCode === ErrorCode.CORRUPT_MESSAGE) return 'incomplete';
    if (errorCode !== ErrorCode.NONE) return 'detectable';
    if (records === null || records.length === 0) return nextOffset < end ? 'detectable' : 'complete';
    let position = 0;
    for (; position + BATCH_HEADER_BYTES <= records.length; position += view.sizeBytes) {
      view.moveTo(records, position);
      if (view.sizeBytes < BATCH_HEADER_BYTES || position + view.sizeBytes > records.length) break;
      if (view.magic !== CURRENT_MAGIC || !isCrcValid(compute, records, position, view.sizeBytes))
        return 'detectable';
      if (!records.subarray(position, position + view.sizeBytes).includes(POST_RECOVERY_KEY))
        onBatch(view, records, position, data.abortedTransactions ?? []);
      nextOffset = Math.max(nextOffset, view.endOffset);
      // An offset this large can only come from a corrupt base offset.
      if (nextOffset > Number.MAX_SAFE_INTEGER / 2) return 'detectable';
    }
    // The response does not contain a complete batch.
    if (position === 0) return 'detectable';
  }
  return assert.fail(`reading ${topic} did not reach the end of the log`);
}

/**
 * Checks that the log still accepts a record and returns it at the acknowledged offset. Passes if the broker
 * does not serve the partition.
 */
export async function assertWritable(harness: BrokerHarness, topic: string): Promise<void> {
  const timestampMs = harness.env.wallMs();
  const records = [{ key: POST_RECOVERY_KEY, value: Buffer.from(`at ${timestampMs}`), timestampMs }];
  const { errorCode, baseOffset } = await harness.produce(topic, buildBatch({ records }, compute));
  if (NOT_SERVED_ERRORS.has(errorCode)) return;
  assert.equal(errorCode, ErrorCode.NONE, `${topic} rejected a write after recovery`);
  const data = await harness.fetch(topic, Number(baseOffset));
  const [record] = recordsIn(data.records, Number(baseOffset));
  assert.deepEqual(
    record?.key,
    POST_RECOVERY_KEY,
    `the record written to ${topic} at offset ${baseOffset} is missing`,
  );
}
