import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import type { AppendResult } from './append-request.ts';
import { LogHarness, readAll, TOPIC_ID, valuesOf } from '../testing/log-harness.ts';
import type { PartitionLog } from '../partition-log.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

/** A disk on which no append completes synchronously. */
const SLOW_DISK = { latency: { ...SSD_LATENCY, inlineAppends: 0 } };

/** Starts an append. `outcome` is set when it completes. */
function send(harness: LogHarness, log: PartitionLog, batch: Buffer): { outcome: AppendResult | null } {
  const sent: { outcome: AppendResult | null } = { outcome: null };
  log.append(harness.request(batch), (outcome) => {
    assert.equal(sent.outcome, null, 'the callback must run only once');
    sent.outcome = outcome;
  });
  return sent;
}

function isComplete(sent: { outcome: AppendResult | null }): boolean {
  return sent.outcome !== null;
}

/** Returns a counter of the writes to the active segment's file. */
function countWrites(log: PartitionLog): () => number {
  const file = log.segments.at(-1)?.file;
  assert.ok(file !== undefined);
  let writes = 0;
  const append = file.append.bind(file);
  file.append = (parts, done) => {
    writes++;
    append(parts, done);
  };
  return () => writes;
}

suite('append pipeline', () => {
  test('an append is neither acknowledged nor readable before it is written', () => {
    const harness = new LogHarness({ disk: SLOW_DISK }).open();
    const log = harness.log();
    const batch = harness.batch(2);
    const sent = send(harness, log, batch);
    assert.ok(!isComplete(sent));
    assert.equal(log.logEndOffset, 0);
    assert.equal(log.read(0, { maxBytes: 100, upperBoundOffset: 10, minOneBatch: true }).range, null);
    assert.equal(
      errorName(log.read(1, { maxBytes: 100, upperBoundOffset: 10, minOneBatch: true }).errorCode),
      'OFFSET_OUT_OF_RANGE',
    );
    harness.waitUntilIdle(log);
    assert.equal(sent.outcome?.endOffset, 2);
    assert.equal(readAll(log).length, 2);
  });

  test('the append listener runs once per write group, before the append callbacks', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    const events: string[] = [];
    log.setListener({ onAppended: () => events.push(`appended ${log.logEndOffset}`) });
    harness.manager?.cork();
    for (let i = 0; i < 3; i++)
      log.append(harness.request(harness.batch(1)), (outcome) =>
        events.push(`completed ${outcome.endOffset}`),
      );
    assert.deepEqual(events, []);
    harness.manager?.uncork();
    assert.deepEqual(events, ['appended 3', 'completed 1', 'completed 2', 'completed 3']);
  });

  test('appends made while corked or during a slow write are combined into one write', () => {
    const harness = new LogHarness({ disk: SLOW_DISK }).open();
    const log = harness.log();
    harness.produce(log, harness.batch(1));
    const writes = countWrites(log);
    harness.manager?.cork();
    harness.manager?.cork();
    const sent = Array.from({ length: 10 }, () => send(harness, log, harness.batch(1)));
    harness.manager?.uncork();
    assert.equal(writes(), 0);
    harness.manager?.uncork();
    assert.equal(writes(), 1);
    for (let i = 0; i < 10; i++) sent.push(send(harness, log, harness.batch(1)));
    harness.waitUntilIdle(log);
    assert.equal(writes(), 2);
    assert.deepEqual(
      sent.map((append) => append.outcome?.baseOffset),
      Array.from({ length: 20 }, (_, i) => i + 1),
    );
  });

  test('appends wait until partition.metadata is durable, and fail if there is no space for it', () => {
    const harness = new LogHarness({ disk: SLOW_DISK }).open();
    const log = harness.log();
    const sent = send(harness, log, harness.batch(1));
    const hasMetadataFile = (): boolean => harness.disk.exists(`${log.path}/partition.metadata`);
    assert.ok(harness.clock.runUntilTrue(hasMetadataFile));
    assert.equal(log.segments[0]?.file.sizeBytes, 0);
    assert.ok(harness.clock.runUntilTrue(() => isComplete(sent)));
    const clearFault = harness.disk.faults.add({ operation: 'rename', code: 'ENOSPC' });
    const other = harness.log('t', 1);
    assert.equal(harness.append(other, harness.batch(1)).errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    clearFault();
    harness.produce(other, harness.batch(1));
    assert.ok(harness.disk.exists(`${other.path}/partition.metadata`));
  });

  test('a log that adopts a topic ID writes no records until the ID is durable', () => {
    const harness = new LogHarness({ disk: SLOW_DISK }).open();
    harness.flush(harness.log());
    harness.crash('process');
    harness.open();
    const log = harness.log();
    // The crash left the empty log without partition.metadata.
    assert.equal(log.topicId, ZERO_UUID);
    log.adoptTopicId(TOPIC_ID);
    harness.flush(log);
    assert.ok(
      !harness.disk.exists(`${log.path}/partition.metadata`),
      'flushing an empty log does not wait for partition.metadata',
    );
    send(harness, log, harness.batch(1));
    assert.ok(harness.clock.runUntilTrue(() => (log.segments[0]?.file.sizeBytes ?? 0) > 0));
    assert.ok(harness.disk.exists(`${log.path}/partition.metadata`));
  });

  test('an append callback can start another append', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    let remaining = 2000;
    const again = (outcome: AppendResult): void => {
      assert.equal(outcome.errorCode, ErrorCode.NONE);
      if (--remaining > 0) log.append(harness.request(harness.batch(1)), again);
    };
    log.append(harness.request(harness.batch(1)), again);
    assert.equal(remaining, 0);
    assert.equal(log.logEndOffset, 2000);
  });

  test('decompressing a batch blocks only its own log', () => {
    const harness = new LogHarness().open();
    const log = harness.log('slow');
    const other = harness.log('other');
    const compressed = harness.compressedBatch(3);
    harness.compute.paused = true;
    const first = send(harness, log, compressed);
    const second = send(harness, log, harness.batch(2));
    const otherAppend = send(harness, other, harness.batch(1));
    assert.deepEqual([first.outcome, second.outcome], [null, null]);
    assert.equal(otherAppend.outcome?.errorCode, ErrorCode.NONE);
    harness.compute.runPending();
    assert.deepEqual([first.outcome?.baseOffset, second.outcome?.baseOffset], [0, 3]);
  });

  test('a truncation waits for a replicated append whose checksums are being verified', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    const events: string[] = [];
    harness.compute.paused = true;
    const request = harness.request(harness.batch(2, { partitionLeaderEpoch: 0 }), { origin: 'replica' });
    log.append(request, ({ endOffset }) => events.push(`appended ${endOffset}`));
    log.truncateTo(0, () => events.push('truncated'));
    assert.equal(events.length, 0);
    harness.compute.runPending();
    assert.ok(harness.clock.runUntilTrue(() => events.length === 2));
    assert.deepEqual([events, log.logEndOffset], [['appended 2', 'truncated'], 0]);
  });

  test('a replicated append fails if the log goes offline while its checksums are being verified', () => {
    expectErrors('log.offline');
    const harness = new LogHarness().open();
    const log = harness.log();
    const errors: string[] = [];
    harness.compute.paused = true;
    const request = harness.request(harness.batch(2, { partitionLeaderEpoch: 0 }), { origin: 'replica' });
    log.append(request, ({ errorCode }) => errors.push(errorName(errorCode)));
    log.takeOffline(new Error('injected'));
    assert.equal(errors.length, 0);
    harness.compute.runPending();
    assert.deepEqual([errors, log.segments[0]?.file.sizeBytes], [['KAFKA_STORAGE_ERROR'], 0]);
  });

  test('a prioritized replicated append does not wait for the I/O threads', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    harness.compute.paused = true;
    harness.produce(log, harness.batch(2, { partitionLeaderEpoch: 0 }), {
      origin: 'replica',
      isPrioritized: true,
    });
  });

  test('a failed write rolls back all later reservations, and their offsets are reused', () => {
    expectErrors('log.append_failed');
    const harness = new LogHarness({ disk: SLOW_DISK }).open();
    const log = harness.log();
    harness.produce(log, harness.batch(2));
    const pathPrefix = log.segments[0]?.file.path ?? '';
    const clearFault = harness.disk.faults.add({ operation: 'append', pathPrefix, code: 'ENOSPC', times: 1 });
    const sent = Array.from({ length: 5 }, () => send(harness, log, harness.batch(2)));
    harness.waitUntilIdle(log);
    clearFault();
    for (const append of sent) assert.equal(errorName(append.outcome?.errorCode ?? 0), 'KAFKA_STORAGE_ERROR');
    assert.equal(log.logEndOffset, 2);
    log.checkInvariants();
    const batch = harness.batch(3);
    assert.equal(harness.produce(log, batch).baseOffset, 2);
    assert.deepEqual(
      readAll(log, 2).map((record) => record.value),
      valuesOf(batch),
    );
  });

  test('on a full disk, appends fail and reads work; appends resume once there is space', () => {
    expectErrors('log.append_failed');
    const harness = new LogHarness().open();
    const log = harness.log();
    harness.produce(log, harness.batch(5));
    harness.disk.capacityBytes = 0;
    assert.equal(errorName(harness.append(log, harness.batch(1)).errorCode), 'KAFKA_STORAGE_ERROR');
    assert.equal(readAll(log).length, 5);
    assert.equal(log.offline, false);
    harness.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
    assert.equal(harness.produce(log, harness.batch(1)).baseOffset, 5);
  });

  test('a log goes offline if it cannot be truncated after a failed write', () => {
    expectErrors('log.offline');
    const harness = new LogHarness({ disk: { ...SLOW_DISK, shortWrites: 1 } }).open();
    const log = harness.log();
    const other = harness.log('other');
    const { faults } = harness.disk;
    const { file } = log.segments[0] ?? assert.fail();
    faults.add({ operation: 'rollback', pathPrefix: file.path });
    faults.add({ operation: 'append', pathPrefix: file.path, times: 1 });
    const first = send(harness, log, harness.batch(2));
    const second = send(harness, log, harness.batch(2));
    harness.clock.runFor(100);
    assert.equal(errorName(first.outcome?.errorCode ?? 0), 'KAFKA_STORAGE_ERROR');
    assert.equal(errorName(second.outcome?.errorCode ?? 0), 'KAFKA_STORAGE_ERROR');
    assert.equal(log.offline, true);
    assert.equal(
      errorName(log.read(0, { maxBytes: 1, upperBoundOffset: 1, minOneBatch: true }).errorCode),
      'KAFKA_STORAGE_ERROR',
    );
    assert.equal(errorName(harness.append(log, harness.batch(1)).errorCode), 'KAFKA_STORAGE_ERROR');
    harness.produce(other, harness.batch(1));
  });

  test('a duplicate batch returns the offsets of the original', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    const batch = harness.batch(3, { producerId: 8, producerEpoch: 0, baseSequence: 0 });
    const first = harness.produce(log, batch);
    harness.produce(log, harness.batch(1));
    const again = harness.produce(log, batch);
    assert.deepEqual(
      [again.baseOffset, again.endOffset, again.duplicate],
      [first.baseOffset, first.endOffset, true],
    );
    assert.equal(again.logAppendTimeMs, harness.clock.wallMs());
    assert.equal(log.logEndOffset, 4);
  });
});

suite('internal appends', () => {
  test('a Raft append can contain several batches, including control batches', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    const bytes = Buffer.concat([harness.batch(2), harness.batch(1, { control: true }), harness.batch(3)]);
    const outcome = harness.produce(log, bytes, { origin: 'raft', leaderEpoch: 4 });
    assert.deepEqual([outcome.baseOffset, outcome.endOffset], [0, 6]);
    assert.deepEqual(
      readAll(log).map((record) => [record.offset, record.epoch]),
      [0, 1, 2, 3, 4, 5].map((offset) => [offset, 4]),
    );
    assert.equal(log.latestEpoch, 4);
  });

  test('coordinator and client appends to a LogAppendTime topic both report the append time', () => {
    const harness = new LogHarness({ config: { messageTimestampType: 'LogAppendTime' } }).open();
    const log = harness.log();
    const batch = harness.batch([{ key: null, value: null, timestampMs: 5 }]);
    const outcome = harness.produce(log, batch, { origin: 'coordinator' });
    assert.equal(outcome.logAppendTimeMs, harness.clock.wallMs());
    const client = harness.produce(log, batch);
    assert.equal(client.logAppendTimeMs, harness.clock.wallMs());
  });
});

suite('follower appends and exception handling', () => {
  const FETCHED = { origin: 'replica', leaderEpoch: 4 } as const;

  /** Fills a leader log and returns its contents. */
  function leaderBytes(harness: LogHarness): Buffer {
    const leader = harness.log('leader');
    for (let i = 0; i < 5; i++) harness.produce(leader, harness.batch(2), { leaderEpoch: i });
    const read = leader.read(0, { maxBytes: 1 << 20, upperBoundOffset: 10, minOneBatch: true });
    const bytes = Buffer.alloc(read.lengthBytes);
    read.range?.read(bytes, 0, 0, bytes.length);
    read.range?.release();
    return bytes;
  }

  test("a follower keeps the leader's offsets and epochs, and ignores a partial batch at the end", () => {
    const harness = new LogHarness().open();
    const bytes = leaderBytes(harness);
    const replica = harness.log('replica');
    const part = bytes.subarray(0, Math.floor(bytes.length / 2));
    const first = harness.produce(replica, part, FETCHED);
    assert.equal(first.endOffset, 4);
    const rest = harness.produce(replica, bytes.subarray(replica.sizeBytes), FETCHED);
    assert.equal(rest.endOffset, 10);
    assert.deepEqual(readAll(replica), readAll(harness.log('leader')));
    for (let offset = 0; offset < 10; offset++)
      assert.equal(replica.epochOfOffset(offset), Math.floor(offset / 2));
    const partialOnly = harness.produce(replica, bytes.subarray(0, 30), FETCHED);
    assert.equal(partialOnly.endOffset, 10);
  });

  test('a follower rejects batches that are below its log end offset or corrupt', () => {
    const harness = new LogHarness().open();
    const bytes = leaderBytes(harness);
    const replica = harness.log('replica');
    harness.produce(replica, bytes, FETCHED);
    assert.equal(errorName(harness.append(replica, bytes, FETCHED).errorCode), 'OFFSET_OUT_OF_RANGE');
    const fresh = harness.log('fresh');
    const corrupt = Buffer.from(bytes);
    corrupt[bytes.length - 1] = (corrupt[bytes.length - 1] as number) ^ 1;
    assert.equal(errorName(harness.append(fresh, corrupt, FETCHED).errorCode), 'CORRUPT_MESSAGE');
    assert.equal(fresh.logEndOffset, 0);
  });

  test('a follower preserves offset gaps left by compaction', () => {
    const harness = new LogHarness({ config: { segmentBytes: 2000 } }).open();
    const replica = harness.log('replica');
    for (let i = 1; i < 30; i++) {
      const batch = harness.batch(2, { baseOffset: i * 100, partitionLeaderEpoch: 3 });
      assert.equal(harness.produce(replica, batch, FETCHED).endOffset, i * 100 + 2);
    }
    assert.ok(replica.segmentCount > 1);
    assert.equal(readAll(replica, 150)[0]?.offset, 200);
    assert.equal(readAll(replica, 0).length, 58);
    // Each batch holds offsets n * 100 and n * 100 + 1. A read inside a gap starts at the next batch.
    for (const from of [0, 101, 102, 999, 2500, 2901]) {
      assert.equal(
        readAll(replica, from)[0]?.offset,
        from <= 100 ? 100 : from % 100 < 2 ? from : Math.ceil(from / 100) * 100,
      );
    }
  });

  test('an exception in an append callback does not block later appends', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    assert.throws(
      () =>
        log.append(harness.request(harness.batch(1)), () => {
          throw new Error('a bug');
        }),
      /a bug/,
    );
    const sent = send(harness, log, harness.batch(2));
    assert.equal(sent.outcome?.baseOffset, 1);
    assert.equal(log.offline, false);
  });

  test('an exception while publishing a batch fails the append and takes the log offline', () => {
    expectErrors('log.offline');
    const harness = new LogHarness().open();
    const log = harness.log();
    harness.produce(log, harness.batch(1));
    const segment = log.segments.at(-1);
    assert.ok(segment !== undefined);
    segment.add = () => {
      throw new Error('a bug');
    };
    const sent: { outcome: AppendResult | null } = { outcome: null };
    assert.throws(
      () => log.append(harness.request(harness.batch(1)), (outcome) => (sent.outcome = outcome)),
      /a bug/,
    );
    assert.equal(sent.outcome?.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    assert.equal(log.offline, true);
    assert.equal(log.logEndOffset, 1);
    const later = send(harness, log, harness.batch(1));
    assert.equal(later.outcome?.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
  });
});
