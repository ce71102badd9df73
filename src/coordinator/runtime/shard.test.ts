import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ErrorCode } from '../../base/errors.ts';
import { readVectors } from '../../../test/harness/data/schemas.ts';
import { Random } from '../../base/random.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import type { TimelineMap } from '../../base/timeline/timeline.ts';
import type { OffsetCommitKey, OffsetCommitValue } from '../../protocol/records/offset-commit.ts';
import { offsetCommitRecord } from '../group/group-records.ts';
import type { CoordinatorRecord } from './coordinator-record.ts';
import {
  responseResult,
  EMPTY_RESULT,
  errorResult,
  writeResult,
  nonAtomicWriteResult,
} from './coordinator-result.ts';
import type { Coordinator, ShardContext } from './coordinator.ts';
import { partitionFor } from './partition-for.ts';
import { Shard, type ShardOptions } from './shard.ts';

/** A minimal coordinator that stores numbers by name. */
class NumberCoordinator implements Coordinator {
  readonly context: ShardContext;
  readonly values: TimelineMap<string, number>;
  loaded = false;
  unloaded = false;

  constructor(context: ShardContext) {
    this.context = context;
    this.values = context.timeline.createMap();
  }

  replay({ key, value }: CoordinatorRecord): void {
    this.values.set((key as OffsetCommitKey).topic, (value as OffsetCommitValue).offset);
  }

  replayTransactionEnd(): void {}

  onLoaded(): void {
    this.loaded = true;
  }

  onUnloaded(): void {
    this.unloaded = true;
  }

  checkInvariants(): void {}
}

const NOW = { monotonicMs: 0, wallMs: 1_000 };
const timeAt = (monotonicMs: number) => ({ monotonicMs, wallMs: 1_000 + monotonicMs });

function setRecord(name: string, value: number, metadata = ''): CoordinatorRecord {
  return offsetCommitRecord(
    { groupId: 'g', topic: name, partition: 0 },
    {
      recordOffset: -1,
      committedOffset: value,
      leaderEpoch: -1,
      metadata,
      commitTimestampMs: 0,
      expireTimestampMs: -1,
      topicId: ZERO_UUID,
    },
  );
}

function createFixture(options: Partial<ShardOptions<NumberCoordinator>> = {}) {
  const shard = new Shard<NumberCoordinator>(
    {
      create: (context) => new NumberCoordinator(context),
      random: new Random(1),
      maxBatchBytes: () => 1_000,
      lingerMs: -1,
      writeTimeoutMs: 5_000,
      onWork: () => {},
      onError: (error) => {
        throw error;
      },
      ...options,
    },
    NOW,
  );
  // `put` records each outcome as `name:errorCode:response`.
  const outcomes: string[] = [];
  const put = (name: string, value: number, nowMs = 0): void =>
    shard.write(
      () => writeResult([setRecord(name, value)], value),
      timeAt(nowMs),
      (errorCode, response) => outcomes.push(`${name}:${errorCode}:${response}`),
    );
  return { shard, outcomes, put, values: () => Object.fromEntries(shard.coordinator.values.view()) };
}

/** Creates a shard that has been loaded from an empty log. */
function createActiveFixture(options: Partial<ShardOptions<NumberCoordinator>> = {}) {
  const fixture = createFixture(options);
  fixture.shard.loaded(0, 0, NOW);
  return fixture;
}

test('operations in one event loop iteration share a batch, apply immediately, and complete on commit', () => {
  const { shard, outcomes, put, values } = createActiveFixture();
  put('a', 1);
  put('b', 2);
  assert.deepEqual(values(), { a: 1, b: 2 });
  const batch = shard.takeBatch(0);
  assert.equal(batch?.records.length, 2);
  assert.equal(shard.takeBatch(0), null, 'only one batch may be in flight');
  put('c', 3);
  assert.ok(shard.appended(0));
  assert.deepEqual(outcomes, []);
  shard.committed(1, NOW);
  assert.deepEqual(outcomes, [], 'a partially committed batch must not complete');
  shard.committed(2, NOW);
  assert.deepEqual(outcomes, ['a:0:1', 'b:0:2']);
  assert.equal(shard.takeBatch(0)?.baseOffset, 2);
  shard.checkInvariants();
});

test('reads see only committed state, even after newer batches are written', () => {
  const { shard, put } = createActiveFixture();
  const read = (): Record<string, number> => {
    let seen = {};
    shard.read(
      (coordinator) => Object.fromEntries(coordinator.context.committed(coordinator.values)),
      NOW,
      (_, result) => {
        seen = result ?? {};
      },
    );
    return seen;
  };
  put('a', 1);
  assert.deepEqual(read(), {});
  shard.takeBatch(0);
  put('a', 2);
  shard.appended(0);
  assert.deepEqual(read(), {});
  shard.committed(1, NOW);
  assert.deepEqual(read(), { a: 1 });
  shard.takeBatch(0);
  shard.appended(1);
  shard.committed(2, NOW);
  assert.deepEqual(read(), { a: 2 });
});

test('a failed append rolls back its batch and all later ones, but no earlier ones', () => {
  const { shard, outcomes, put, values } = createActiveFixture();
  put('a', 1);
  shard.takeBatch(0);
  shard.appended(0);
  put('a', 2);
  shard.takeBatch(0);
  put('b', 3);
  shard.appendFailed(ErrorCode.NOT_ENOUGH_REPLICAS, NOW);
  assert.deepEqual(values(), { a: 1 });
  assert.deepEqual(outcomes, [
    `a:${ErrorCode.NOT_ENOUGH_REPLICAS}:null`,
    `b:${ErrorCode.NOT_ENOUGH_REPLICAS}:null`,
  ]);
  put('b', 4);
  assert.equal(shard.takeBatch(0)?.baseOffset, 1);
  shard.appended(1);
  shard.committed(2, NOW);
  assert.deepEqual(outcomes.slice(2), ['a:0:1', 'b:0:4']);
  assert.deepEqual(values(), { a: 1, b: 4 });
  shard.checkInvariants();
});

test('only the writers of a rejected batch get its error; other operations get a retriable one', () => {
  const { shard, outcomes, put } = createActiveFixture();
  put('fenced', 1);
  shard.write(
    () => responseResult('seen'),
    NOW,
    (errorCode) => outcomes.push(`reader:${errorCode}`),
  );
  shard.takeBatch(0);
  put('later', 2);
  shard.appendFailed(ErrorCode.INVALID_PRODUCER_EPOCH, NOW);
  assert.deepEqual(outcomes, [
    `fenced:${ErrorCode.INVALID_PRODUCER_EPOCH}:null`,
    `reader:${ErrorCode.COORDINATOR_NOT_AVAILABLE}`,
    `later:${ErrorCode.COORDINATOR_NOT_AVAILABLE}:null`,
  ]);
});

test('a record that cannot be replayed never reaches the log', () => {
  const errors: unknown[] = [];
  const { shard, outcomes, put, values } = createActiveFixture({ onError: (error) => errors.push(error) });
  put('a', 1);
  // `NumberCoordinator` cannot replay a tombstone.
  const records = [setRecord('b', 2), { ...setRecord('c', 3), value: null }];
  shard.write(
    () => writeResult(records, null),
    NOW,
    (errorCode) => outcomes.push(`bad:${errorCode}`),
  );
  assert.deepEqual(outcomes, [
    `a:${ErrorCode.COORDINATOR_NOT_AVAILABLE}:null`,
    `bad:${ErrorCode.UNKNOWN_SERVER_ERROR}`,
  ]);
  assert.equal(errors.length, 1);
  put('d', 4);
  assert.deepEqual(values(), { d: 4 });
  assert.equal(shard.takeBatch(0)?.records.length, 1);
  shard.checkInvariants();
});

test('an operation or callback that throws is reported and does not affect the others', () => {
  const errors: unknown[] = [];
  const { shard, outcomes, put } = createActiveFixture({ onError: (error) => errors.push(error) });
  const bug = (): never => assert.fail('bug');
  shard.write(bug, NOW, (errorCode) => outcomes.push(`bad:${errorCode}`));
  shard.write(() => writeResult([setRecord('a', 1)], null), NOW, bug);
  put('b', 2);
  shard.takeBatch(0);
  shard.appended(0);
  shard.committed(2, NOW);
  assert.deepEqual(outcomes, [`bad:${ErrorCode.UNKNOWN_SERVER_ERROR}`, 'b:0:2']);
  assert.equal(errors.length, 2);
});

test('an operation without records waits only until the state it read is committed', () => {
  const { shard, outcomes, put } = createActiveFixture();
  const runReadOnly = (): void =>
    shard.write(
      () => responseResult('seen'),
      NOW,
      (errorCode, response) => outcomes.push(`${errorCode}:${response}`),
    );
  runReadOnly();
  assert.deepEqual(outcomes, ['0:seen']);
  put('a', 1);
  runReadOnly();
  shard.takeBatch(0);
  shard.appended(0);
  assert.deepEqual(outcomes, ['0:seen']);
  shard.committed(1, NOW);
  assert.deepEqual(outcomes, ['0:seen', 'a:0:1', '0:seen']);
});

test('a rejected operation writes nothing and completes immediately', () => {
  const { shard, outcomes } = createActiveFixture();
  shard.write(
    () => errorResult(ErrorCode.UNKNOWN_MEMBER_ID),
    NOW,
    (errorCode) => outcomes.push(String(errorCode)),
  );
  assert.deepEqual(outcomes, [String(ErrorCode.UNKNOWN_MEMBER_ID)]);
  assert.equal(shard.takeBatch(0), null);
});

test('a full batch rolls over to a new one, and records too large for any batch are rejected', () => {
  const { shard, outcomes, put } = createActiveFixture();
  for (let i = 0; i < 20; i++) put(`n${i}`, i);
  const sizes: number[] = [];
  let endOffset = 0;
  for (let batch = shard.takeBatch(0); batch !== null; batch = shard.takeBatch(0)) {
    assert.ok(batch.sizeBytes <= 1_000);
    assert.equal(batch.baseOffset, endOffset);
    endOffset = batch.endOffset;
    sizes.push(batch.records.length);
    assert.ok(shard.appended(batch.baseOffset));
  }
  assert.ok(sizes.length > 1);
  assert.equal(endOffset, 20);
  shard.write(
    () => writeResult([setRecord('x', 1, 'y'.repeat(2_000))], 1),
    NOW,
    (errorCode) => outcomes.push(String(errorCode)),
  );
  assert.deepEqual(outcomes, [String(ErrorCode.RECORD_LIST_TOO_LARGE)]);
  assert.equal(shard.coordinator.values.has('x'), false);
});

test('a string too long for its record is rejected without affecting the open batch', () => {
  const { shard, outcomes, put } = createActiveFixture({ lingerMs: 10, maxBatchBytes: () => 1_000_000 });
  put('a', 1);
  shard.write(
    () => writeResult([setRecord('x'.repeat(32_768), 2)], 2),
    NOW,
    (errorCode) => outcomes.push(String(errorCode)),
  );
  assert.deepEqual(outcomes, [String(ErrorCode.RECORD_LIST_TOO_LARGE)]);
  assert.equal(shard.takeBatch(10)?.records.length, 1);
});

test('a batch waits for the linger time, and with zero linger each operation gets its own batch', () => {
  const lingering = createActiveFixture({ lingerMs: 10 });
  lingering.put('a', 1);
  assert.equal(lingering.shard.takeBatch(9), null);
  assert.equal(lingering.shard.nextDeadlineMs(), 10);
  assert.equal(lingering.shard.takeBatch(10)?.records.length, 1);
  const immediate = createActiveFixture({ lingerMs: 0 });
  immediate.put('a', 1);
  immediate.put('b', 2);
  assert.equal(immediate.shard.takeBatch(0)?.records.length, 1);
});

test('a timed-out operation fails exactly once, and its record may still be committed', () => {
  const { shard, outcomes, put, values } = createActiveFixture();
  put('a', 1, 100);
  shard.takeBatch(100);
  shard.appended(0);
  assert.equal(shard.nextDeadlineMs(), 5_100);
  shard.tick(timeAt(5_099));
  assert.deepEqual(outcomes, []);
  shard.tick(timeAt(5_100));
  assert.deepEqual(outcomes, [`a:${ErrorCode.REQUEST_TIMED_OUT}:null`]);
  shard.committed(1, timeAt(6_000));
  assert.equal(outcomes.length, 1);
  assert.deepEqual(values(), { a: 1 });
});

test('a loading or closed shard rejects operations', () => {
  const { shard, outcomes, put } = createFixture();
  put('a', 1);
  shard.replay(setRecord('old', 9), 0, -1);
  shard.loaded(1, 1, NOW);
  assert.ok(shard.coordinator.loaded);
  put('b', 2);
  shard.close(ErrorCode.NOT_COORDINATOR);
  put('c', 3);
  assert.deepEqual(outcomes, [
    `a:${ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}:null`,
    `b:${ErrorCode.NOT_COORDINATOR}:null`,
    `c:${ErrorCode.NOT_COORDINATOR}:null`,
  ]);
  assert.ok(shard.coordinator.unloaded);
  assert.equal(shard.coordinator.values.get('old'), 9);
});

test('an append at an unexpected offset is reported as a concurrent writer', () => {
  const { shard, put } = createActiveFixture();
  put('a', 1);
  shard.takeBatch(0);
  assert.equal(shard.appended(5), false);
});

test('a timer runs its operation in the shard, and no timer fires after the shard is closed', () => {
  const { shard, outcomes } = createActiveFixture();
  const { context } = shard.coordinator;
  const timer = new CallbackTimer(() =>
    context.perform(() => {
      outcomes.push('due');
      return writeResult([setRecord('late', 1)], null);
    }),
  );
  shard.write(
    () => {
      context.schedule(timer, 50);
      return EMPTY_RESULT;
    },
    NOW,
    () => {},
  );
  assert.ok((shard.nextDeadlineMs() ?? 0) <= 50);
  shard.tick(timeAt(49));
  assert.deepEqual(outcomes, []);
  shard.tick(timeAt(50));
  assert.deepEqual(outcomes, ['due']);
  assert.equal(shard.takeBatch(50)?.records.length, 1);
  context.schedule(timer, 50);
  shard.close(ErrorCode.NOT_COORDINATOR);
  shard.tick(timeAt(500));
  assert.deepEqual(outcomes, ['due']);
});

test('partitionFor matches the Java test vectors', () => {
  const vectors = readVectors<{ s: string; absMod50: number }>('hashes.jsonl').filter(
    ({ s }) => s !== undefined,
  );
  assert.ok(vectors.length > 5);
  for (const { s, absMod50 } of vectors)
    if (absMod50 !== undefined) assert.equal(partitionFor(s, 50), absMod50);
  // This key hashes to -2147483648, which has no positive int32 counterpart.
  assert.equal(partitionFor('polygenelubricants', 50), 0);
});

test('until the loaded records are committed, reads are rejected and operations wait', () => {
  const { shard, outcomes, put } = createFixture();
  const read = (): string => {
    let result = '';
    shard.read(
      ({ context, values }) => context.committed(values).get('a') ?? null,
      NOW,
      (errorCode, value) => (result = `${errorCode}:${value}`),
    );
    return result;
  };
  const loadInProgress = `${ErrorCode.COORDINATOR_LOAD_IN_PROGRESS}:null`;
  for (let offset = 0; offset < 4; offset++) shard.replay(setRecord('a', offset + 1), offset, -1);
  shard.loaded(4, 0, NOW);
  // These records may have been acknowledged before the restart, under a high watermark that was lost.
  assert.equal(read(), loadInProgress);
  shard.write(
    ({ values }) => responseResult(values.get('a') ?? 0),
    NOW,
    (errorCode, value) => outcomes.push(`seen:${errorCode}:${value}`),
  );
  put('a', 5);
  shard.takeBatch(0);
  assert.ok(shard.appended(4));
  shard.committed(3, NOW);
  assert.equal(read(), loadInProgress);
  assert.deepEqual(outcomes, []);
  shard.committed(4, NOW);
  assert.equal(read(), '0:4');
  assert.deepEqual(outcomes, ['seen:0:4']);
  shard.committed(5, NOW);
  assert.equal(read(), '0:5');
  assert.deepEqual(outcomes, ['seen:0:4', 'a:0:5']);
  shard.checkInvariants();
});

test('the coordinator sees loaded records as committed, and they are never rolled back', () => {
  const { shard, put } = createFixture();
  const { context, values } = shard.coordinator;
  shard.replay(setRecord('a', 1), 0, -1);
  shard.replay(setRecord('a', 2), 1, -1);
  shard.loaded(2, 1, NOW);
  put('a', 3);
  assert.equal(context.committed(values).get('a'), 2);
  shard.takeBatch(0);
  shard.appendFailed(ErrorCode.NOT_ENOUGH_REPLICAS, NOW);
  assert.equal(context.committed(values).get('a'), 2);
  assert.equal(values.get('a'), 2);
  shard.committed(2, NOW);
  assert.equal(context.committed(values).get('a'), 2);
  shard.checkInvariants();
});

test('non-atomic records are split across as many batches as needed', () => {
  const { shard, outcomes, values } = createActiveFixture();
  const records = Array.from({ length: 20 }, (_, i) => setRecord('a', i, 'x'.repeat(300)));
  const put = (toWrite: readonly CoordinatorRecord[], createResult: typeof writeResult): void =>
    shard.write(
      () => createResult(toWrite, 0),
      NOW,
      (errorCode) => outcomes.push(`${toWrite.length}:${errorCode}`),
    );
  put(records, writeResult);
  assert.deepEqual(outcomes, [`20:${ErrorCode.RECORD_LIST_TOO_LARGE}`]);
  put(records, nonAtomicWriteResult);
  assert.deepEqual(values(), { a: 19 });
  let endOffset = 0;
  for (let batch = shard.takeBatch(0); batch !== null; batch = shard.takeBatch(0)) {
    assert.ok(batch.sizeBytes <= 1_000);
    assert.equal(batch.baseOffset, endOffset);
    endOffset = batch.endOffset;
    assert.ok(shard.appended(batch.baseOffset));
    shard.committed(endOffset, NOW);
    assert.equal(
      outcomes.length,
      endOffset === 20 ? 2 : 1,
      'the operation must complete when its last batch is committed',
    );
  }
  assert.deepEqual(outcomes.slice(1), ['20:0']);
  put([setRecord('b', 1), setRecord('b', 2, 'x'.repeat(2_000))], nonAtomicWriteResult);
  assert.deepEqual(outcomes.slice(2), [`2:${ErrorCode.RECORD_LIST_TOO_LARGE}`]);
  shard.checkInvariants();
});
