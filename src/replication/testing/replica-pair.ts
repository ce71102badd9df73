import assert from 'node:assert/strict';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { LogConfig } from '../../log/log-config.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { LogHarness, readAll } from '../../log/testing/log-harness.ts';
import { BATCH_HEADER_BYTES } from '../../records/batch.ts';
import type { FollowerPosition } from '../fetched-records.ts';
import { Follower } from '../follower.ts';
import type { PartitionRead } from '../partition-read.ts';
import { Partition } from '../partition.ts';
import { FakeReplicaHost } from './fake-replica-host.ts';

export const LEADER_EPOCH = 1000;
export const FETCH_OPTIONS = {
  minOneBatch: true,
  isolation: 'log-end',
  currentLeaderEpoch: LEADER_EPOCH,
} as const;

export function createHarness(config: Partial<LogConfig> = {}): LogHarness {
  return new LogHarness({
    config: { segmentBytes: 71_000, indexIntervalBytes: 200, ...config },
    disk: { latency: SSD_LATENCY },
  }).open();
}

/** A leader log and a follower log that can be written independently. */
export class ReplicaPair {
  readonly harness: LogHarness;
  readonly leaderLog: PartitionLog;
  readonly followerLog: PartitionLog;
  readonly host = new FakeReplicaHost();
  /** Whether a repair may reject a leader's batch, which it first fetches several times. */
  allowsRejectedBatches = false;

  constructor(harness = createHarness(), leader = 'leader', follower = 'follower') {
    this.harness = harness;
    this.leaderLog = harness.log(leader);
    this.followerLog = harness.log(follower);
  }

  write(to: 'both' | 'leader' | 'follower', leaderEpoch: number, sizeBytes: number): void {
    const batch = this.harness.batchOf(sizeBytes, { key: 'k' });
    if (to !== 'follower') this.harness.produce(this.leaderLog, Buffer.from(batch), { leaderEpoch });
    if (to !== 'leader') this.harness.produce(this.followerLog, Buffer.from(batch), { leaderEpoch });
  }

  becomeLeader(minInsyncReplicas = 1, isr = [1]): Partition {
    const partition = new Partition({
      topic: this.leaderLog.topic,
      partition: 0,
      topicId: this.leaderLog.topicId,
      localId: 1,
      minInsyncReplicas,
      host: this.host,
    });
    partition.attach(this.leaderLog);
    const assignment = { leaderEpoch: LEADER_EPOCH, partitionEpoch: 0, replicas: [1, 2], isr };
    partition.assign({ leaderId: 1, ...assignment });
    return partition;
  }

  becomeFollower(): Follower {
    return new Follower(this.followerLog, { leaderId: 1, leaderEpoch: LEADER_EPOCH, beganInSync: false });
  }

  lookUpEpochs(follower: Follower): void {
    for (
      let epoch = follower.epochToConfirm;
      follower.isReady && epoch !== null;
      epoch = follower.epochToConfirm
    )
      follower.processEpochEnd(this.leaderLog.endOffsetForEpoch(epoch) ?? { epoch: -1, endOffset: -1 });
  }

  #prepare(follower: Follower): void {
    if (follower.isReady) return;
    let outcome: ErrorCode | null = null;
    follower.prepare((errorCode) => (outcome = errorCode));
    assert.ok(this.harness.clock.runUntilTrue(() => outcome !== null));
    assert.equal(outcome, ErrorCode.NONE);
  }

  /** Corrupts the batch at `corruptOffset`, if any, and runs a repair up to its first fetch. */
  startRepair(corruptOffset?: number): Follower {
    const { followerLog, leaderLog } = this;
    const follower = this.becomeFollower();
    leaderLog.assignEpoch(LEADER_EPOCH, leaderLog.logEndOffset);
    const batchBytes = followerLog.sizeBytes / followerLog.logEndOffset;
    if (corruptOffset !== undefined)
      followerLog.segments[0]?.file.write(
        corruptOffset * batchBytes + BATCH_HEADER_BYTES,
        Buffer.alloc(8, 0xee),
      );
    follower.setRepairTask({
      verifiedOffset: 0,
      isComplete: false,
      mayLackRecords: false,
      replacedBatches: 0,
      unrecoverableRanges: new Map(),
      onComplete: () => undefined,
    });
    for (let steps = 0; !follower.isReady || follower.epochToConfirm !== null; steps++) {
      assert.ok(steps < 20, 'the follower never fetches');
      this.#prepare(follower);
      this.lookUpEpochs(follower);
    }
    return follower;
  }

  /** Fetches until the follower has caught up, and returns the number of fetches. */
  catchUp(leader: Partition, maxBytes = 700, follower = this.becomeFollower()): number {
    for (let fetches = 1; ; fetches++) {
      assert.ok(fetches < 500, 'the follower did not catch up');
      if (this.fetch(leader, follower, maxBytes)) return fetches;
    }
  }

  /** Returns whether the follower had caught up already. */
  fetch(leader: Partition, follower: Follower, maxBytes = 700): boolean {
    do {
      this.#prepare(follower);
      this.lookUpEpochs(follower);
      if (follower.needsTailCheck) this.checkTail(leader, follower, maxBytes);
    } while (follower.needsTailCheck || !follower.isReady);
    const { result, records } = fetchFrom(leader, follower.position, maxBytes);
    let outcome: ErrorCode | null = null;
    const done = (errorCode: ErrorCode): void => {
      outcome = errorCode;
    };
    if (result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      const { logStartOffset: startOffset, logEndOffset: endOffset } = this.leaderLog;
      follower.handleOffsetOutOfRange({ startOffset, startEpoch: -1, endOffset }, done);
    } else {
      assert.equal(errorName(result.errorCode), 'NONE');
      const isCaughtUp =
        records.length === 0 && result.divergingEpoch === null && this.followerLog.unconfirmedOffset === null;
      follower.processResponse({ ...result, records }, 0, done);
      if (isCaughtUp) return true;
    }
    assert.ok(this.harness.clock.runUntilTrue(() => outcome !== null));
    if (!this.allowsRejectedBatches || outcome !== ErrorCode.CORRUPT_MESSAGE)
      assert.equal(errorName(outcome ?? ErrorCode.NONE), 'NONE');
    this.followerLog.checkInvariants();
    return false;
  }

  checkTail(leader: Partition, follower: Follower, limitBytes = 700): void {
    const end = this.leaderLog.endOffsetForEpoch(follower.position.lastFetchedEpoch);
    let outcome: ErrorCode | null = null;
    follower.checkTail(
      end ?? { epoch: -1, endOffset: -1 },
      (fetchOffset, maxBytes, done) => {
        const position = { ...follower.position, fetchOffset, lastFetchedEpoch: -1 };
        const { result, records } = fetchFrom(leader, position, Math.min(maxBytes, limitBytes));
        done({ ...result, records, logStartOffset: this.leaderLog.logStartOffset });
      },
      (errorCode) => (outcome = errorCode),
    );
    assert.ok(this.harness.clock.runUntilTrue(() => outcome !== null));
    assert.ok(
      outcome === ErrorCode.NONE || (outcome === ErrorCode.REPLICA_NOT_AVAILABLE && follower.needsTailCheck),
    );
  }
}

function fetchFrom(
  leader: Partition,
  { fetchOffset, lastFetchedEpoch, logStartOffset }: FollowerPosition,
  maxBytes: number,
): { result: PartitionRead; records: Buffer } {
  const result = {} as PartitionRead;
  const follower = { replicaId: 2, brokerEpoch: 12, fetchOffset, logStartOffset };
  leader.read(fetchOffset, { ...FETCH_OPTIONS, maxBytes, lastFetchedEpoch, follower }, result);
  const records = Buffer.alloc(result.lengthBytes);
  result.range?.read(records, 0, 0, records.length);
  result.range?.release();
  return { result, records };
}

/** Returns each record together with its epoch from the leader epoch cache. */
export function contentOf(log: PartitionLog): unknown[] {
  return readAll(log).map((record, i) => [record, log.epochOfOffset(log.logStartOffset + i)]);
}
