import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { TimelineMap } from '../../base/timeline/timeline.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import { GROUP_RECORD_TYPES, offsetCommitRecord } from '../../coordinator/group/group-records.ts';
import { appendErrorToResponseError } from '../../coordinator/runtime/append-error.ts';
import type { Coordinator, ShardContext } from '../../coordinator/runtime/coordinator.ts';
import {
  type CoordinatorRecord,
  encodeCoordinatorRecord,
} from '../../coordinator/runtime/coordinator-record.ts';
import { writeResult } from '../../coordinator/runtime/coordinator-result.ts';
import { TOPIC_ID } from '../../log/testing/log-harness.ts';
import { GROUP_METADATA_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type { OffsetCommitKey, OffsetCommitValue } from '../../protocol/records/offset-commit.ts';
import { CoordinatorHost } from './coordinator-host.ts';
import { InternalPartition } from './testing/internal-partition.ts';

/** A minimal coordinator that stores one offset per topic. */
class OffsetCoordinator implements Coordinator {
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

function offsetRecord(topic: string, offset: number): CoordinatorRecord {
  const value = { committedOffset: offset, leaderEpoch: -1, metadata: '', commitTimestampMs: 0 };
  return offsetCommitRecord(
    { groupId: 'g', topic, partition: 0 },
    { ...value, recordOffset: -1, expireTimestampMs: -1, topicId: TOPIC_ID },
  );
}

/** Hosts an `OffsetCoordinator` on the internal partition. */
class HostFixture extends InternalPartition {
  readonly host: CoordinatorHost<OffsetCoordinator>;
  readonly outcomes: string[] = [];

  constructor() {
    super();
    const { compute, random } = this.harness;
    this.host = new CoordinatorHost<OffsetCoordinator>({
      ...this.services,
      topic: GROUP_METADATA_TOPIC,
      types: GROUP_RECORD_TYPES,
      create: (context) => new OffsetCoordinator(context),
      lingerMs: 0,
      writeTimeoutMs: 5_000,
      loadBufferBytes: 1_000,
      compression: 0,
      compute,
      random,
    });
    this.publishTopic();
  }

  run(durationMs = 100): void {
    this.harness.clock.runFor(durationMs);
    this.host.checkInvariants();
  }

  commit(topic: string, offset: number): void {
    this.host.write(
      0,
      () => writeResult([offsetRecord(topic, offset)], offset),
      (errorCode, response) => this.outcomes.push(`${topic}: ${response ?? errorName(errorCode)}`),
    );
  }

  /** Returns the committed offsets as clients see them, or the error name. */
  read(): unknown {
    let result: unknown = null;
    this.host.read(
      0,
      ({ context, values }) => Object.fromEntries(context.committed(values)),
      (errorCode, offsets) => {
        result = offsets ?? errorName(errorCode);
      },
    );
    return result;
  }
}

test('a write that is unreplicated when leadership is lost is not acknowledged, but survives re-election', () => {
  const fixture = new HostFixture();
  fixture.electLeader(1);
  fixture.run();
  fixture.commit('a', 1);
  fixture.run();
  fixture.catchUpFollower();
  fixture.run();
  assert.deepEqual(fixture.outcomes, ['a: 1']);
  fixture.commit('a', 2);
  fixture.run();
  assert.equal(fixture.partition.log?.logEndOffset, 2, 'the record is in the log');
  assert.deepEqual(fixture.read(), { a: 1 });
  fixture.electLeader(2);
  fixture.run();
  assert.deepEqual(fixture.outcomes.splice(0), ['a: 1', 'a: NOT_COORDINATOR']);
  assert.equal(fixture.read(), 'NOT_COORDINATOR');

  // The new leader's log may contain writes that clients have seen, so it must not serve older state.
  fixture.electLeader(1);
  fixture.run();
  assert.equal(fixture.read(), 'COORDINATOR_LOAD_IN_PROGRESS');
  fixture.commit('b', 3);
  fixture.run();
  assert.deepEqual(fixture.outcomes, []);
  fixture.catchUpFollower();
  fixture.run();
  assert.deepEqual(fixture.outcomes, ['b: 3']);
  assert.deepEqual(fixture.read(), { a: 2, b: 3 });
});

test('a coordinator is loaded when leadership starts later than the metadata change', () => {
  const fixture = new HostFixture();
  fixture.electLeader(2);
  const [follower] = fixture.replicaHost.followers;
  assert.ok(follower);
  const records = fixture.harness.batch([
    { ...encodeCoordinatorRecord(offsetRecord('a', 1)), timestampMs: 0 },
  ]);
  const fetched = { highWatermark: 1, logStartOffset: 0, divergingEpoch: null, records };
  follower.processResponse(fetched, 0, () => undefined);
  fixture.electLeader(1);
  assert.equal(fixture.partition.isLeader, false, 'the follower append is still in flight');
  assert.equal(fixture.read(), 'NOT_COORDINATOR');
  fixture.run();
  assert.equal(fixture.partition.isLeader, true);
  fixture.catchUpFollower();
  fixture.run();
  assert.deepEqual(fixture.read(), { a: 1 });
});

test('writes are rejected while the ISR is smaller than min.insync.replicas', () => {
  const fixture = new HostFixture();
  fixture.electLeader(1, [1]);
  fixture.run();
  fixture.commit('a', 1);
  fixture.run();
  assert.deepEqual(fixture.outcomes, ['a: NOT_ENOUGH_REPLICAS']);
  assert.equal(
    appendErrorToResponseError(ErrorCode.NOT_ENOUGH_REPLICAS),
    ErrorCode.COORDINATOR_NOT_AVAILABLE,
  );
  assert.deepEqual(fixture.read(), {}, 'the rejected write is rolled back');
});

test('a coordinator whose timer throws is reloaded from its log', () => {
  expectErrors('coordinator.failed');
  const fixture = new HostFixture();
  fixture.electLeader(1);
  fixture.run();
  fixture.commit('a', 1);
  fixture.run();
  fixture.catchUpFollower();
  fixture.run();
  for (const { context } of fixture.host.active())
    context.schedule(new CallbackTimer(() => assert.fail('injected bug')), 10);
  fixture.run();
  assert.equal(fixture.read(), 'NOT_COORDINATOR');
  fixture.run(2_000);
  assert.deepEqual(fixture.read(), { a: 1 });
});

test('writes fail once the metadata has a later leader epoch, even before the replica resigns', () => {
  const fixture = new HostFixture();
  fixture.electLeader(1);
  fixture.run();
  fixture.publishTopic(2);
  fixture.commit('a', 1);
  assert.deepEqual(fixture.outcomes, ['a: NOT_COORDINATOR']);
});
