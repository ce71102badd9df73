import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { TimelineMap } from '../../base/timeline.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import { GROUP_RECORD_TYPES, offsetCommitRecord } from '../../coordinator/group/group-records.ts';
import { appendErrorToAnswer } from '../../coordinator/runtime/append-error.ts';
import type { Coordinator, ShardContext } from '../../coordinator/runtime/coordinator.ts';
import {
  type CoordinatorRecord,
  encodeCoordinatorRecord,
} from '../../coordinator/runtime/coordinator-record.ts';
import { written } from '../../coordinator/runtime/coordinator-result.ts';
import { TOPIC_ID } from '../../log/log-harness.test.ts';
import { GROUP_METADATA_TOPIC } from '../../metadata/internal-topics.ts';
import type { OffsetCommitKey, OffsetCommitValue } from '../../protocol/records/offset-commit.ts';
import { CoordinatorHost } from './coordinator-host.ts';
import { InternalPartition } from './internal-partition.test.ts';

/** A minimal coordinator that stores one offset per topic. */
class Offsets implements Coordinator {
  readonly context: ShardContext;
  readonly values: TimelineMap<string, number>;

  constructor(context: ShardContext) {
    this.context = context;
    this.values = context.timeline.createMap();
  }

  replay({ key, value }: CoordinatorRecord): void {
    this.values.set((key as OffsetCommitKey).topic, (value as OffsetCommitValue).offset);
  }

  replayTransactionEnd(): void {}
  onLoaded(): void {}
  onUnloaded(): void {}
  checkInvariants(): void {}
}

function offsetOf(topic: string, offset: number): CoordinatorRecord {
  const value = { committedOffset: offset, leaderEpoch: -1, metadata: '', commitTimestampMs: 0 };
  return offsetCommitRecord(
    { groupId: 'g', topic, partition: 0 },
    { ...value, recordOffset: -1, expireTimestampMs: -1, topicId: TOPIC_ID },
  );
}

/** Hosts an `Offsets` coordinator on the internal partition. */
class Bench extends InternalPartition {
  readonly host: CoordinatorHost<Offsets>;
  readonly outcomes: string[] = [];

  constructor() {
    super();
    const { compute, random } = this.harness;
    this.host = new CoordinatorHost<Offsets>({
      ...this.services,
      topic: GROUP_METADATA_TOPIC,
      types: GROUP_RECORD_TYPES,
      create: (context) => new Offsets(context),
      lingerMs: 0,
      writeTimeoutMs: 5_000,
      loadBufferBytes: 1_000,
      compression: 0,
      compute,
      random,
    });
    this.publish();
  }

  run(forMs = 100): void {
    this.harness.clock.runFor(forMs);
    this.host.checkInvariants();
  }

  commit(topic: string, offset: number): void {
    this.host.write(
      0,
      () => written([offsetOf(topic, offset)], offset),
      (errorCode, response) => this.outcomes.push(`${topic}: ${response ?? errorName(errorCode)}`),
    );
  }

  /** Returns the committed offsets as clients see them, or the error name. */
  read(): unknown {
    let told: unknown = null;
    this.host.read(
      0,
      ({ context, values }) => Object.fromEntries(context.committed(values)),
      (errorCode, found) => {
        told = found ?? errorName(errorCode);
      },
    );
    return told;
  }
}

test('a write that is unreplicated when leadership is lost is not acknowledged, but survives re-election', () => {
  const bench = new Bench();
  bench.lead(1);
  bench.run();
  bench.commit('a', 1);
  bench.run();
  bench.copied();
  bench.run();
  assert.deepEqual(bench.outcomes, ['a: 1']);
  bench.commit('a', 2);
  bench.run();
  assert.equal(bench.partition.log?.logEndOffset, 2, 'the record is in the log');
  assert.deepEqual(bench.read(), { a: 1 });
  bench.lead(2);
  bench.run();
  assert.deepEqual(bench.outcomes.splice(0), ['a: 1', 'a: NOT_COORDINATOR']);
  assert.equal(bench.read(), 'NOT_COORDINATOR');

  // The new leader's log may contain writes that clients have seen, so it must not serve older state.
  bench.lead(1);
  bench.run();
  assert.equal(bench.read(), 'COORDINATOR_LOAD_IN_PROGRESS');
  bench.commit('b', 3);
  bench.run();
  assert.deepEqual(bench.outcomes, []);
  bench.copied();
  bench.run();
  assert.deepEqual(bench.outcomes, ['b: 3']);
  assert.deepEqual(bench.read(), { a: 2, b: 3 });
});

test('a coordinator is loaded when leadership starts later than the metadata change', () => {
  const bench = new Bench();
  bench.lead(2);
  const [follower] = bench.rules.followers;
  assert.ok(follower);
  const records = bench.harness.batch([{ ...encodeCoordinatorRecord(offsetOf('a', 1)), timestampMs: 0 }]);
  const fetched = { highWatermark: 1, logStartOffset: 0, divergingEpoch: null, records };
  follower.take(fetched, 0, () => undefined);
  bench.lead(1);
  assert.equal(bench.partition.isLeader, false, 'the follower append is still in flight');
  assert.equal(bench.read(), 'NOT_COORDINATOR');
  bench.run();
  assert.equal(bench.partition.isLeader, true);
  bench.copied();
  bench.run();
  assert.deepEqual(bench.read(), { a: 1 });
});

test('writes are rejected while the ISR is smaller than min.insync.replicas', () => {
  const bench = new Bench();
  bench.lead(1, [1]);
  bench.run();
  bench.commit('a', 1);
  bench.run();
  assert.deepEqual(bench.outcomes, ['a: NOT_ENOUGH_REPLICAS']);
  assert.equal(appendErrorToAnswer(ErrorCode.NOT_ENOUGH_REPLICAS), ErrorCode.COORDINATOR_NOT_AVAILABLE);
  assert.deepEqual(bench.read(), {}, 'the rejected write is rolled back');
});

test('a coordinator whose timer throws is reloaded from its log', () => {
  expectErrors('coordinator.failed');
  const bench = new Bench();
  bench.lead(1);
  bench.run();
  bench.commit('a', 1);
  bench.run();
  bench.copied();
  bench.run();
  for (const { context } of bench.host.active())
    context.schedule(new CallbackTimer(() => assert.fail('injected bug')), 10);
  bench.run();
  assert.equal(bench.read(), 'NOT_COORDINATOR');
  bench.run(2_000);
  assert.deepEqual(bench.read(), { a: 1 });
});
