import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode, errorName } from '../../../base/errors.ts';
import { LogHarness } from '../../../log/testing/log-harness.ts';
import type { PartitionRead } from '../../../replication/partition-read.ts';
import { Partition } from '../../../replication/partition.ts';
import { FakeReplicaHost } from '../../../replication/testing/fake-replica-host.ts';
import { PartitionVerification } from '../../coordinators/partition-verification.ts';
import { VerificationResult } from './produce-verification.ts';

/** A leader whose log has open transactions of producers 7 and 8 with epoch 0. */
function leaderWithOpenTransaction(isr: number[]) {
  const harness = new LogHarness().open();
  const log = harness.log();
  const host = new FakeReplicaHost();
  const batch = (producerId: number, producerEpoch: number) =>
    harness.batch(1, { producerId, producerEpoch, baseSequence: 0, transactional: true });
  for (const id of [7, 8]) harness.produce(log, batch(id, 0));
  const { topic, topicId } = log;
  const partition = new Partition({ topic, topicId, partition: 0, localId: 1, minInsyncReplicas: 1, host });
  partition.attach(log);
  partition.assign({ leaderId: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1, 2, 3], isr });
  return {
    host,
    fetch(replicaId: number) {
      const follower = {
        replicaId,
        brokerEpoch: host.eligibleEpoch(replicaId),
        fetchOffset: 2,
        logStartOffset: 0,
      };
      const epochs = { currentLeaderEpoch: -1, lastFetchedEpoch: -1 };
      partition.read(
        2,
        { ...epochs, maxBytes: 1, minOneBatch: true, isolation: 'log-end', follower },
        {} as PartitionRead,
      );
    },
    /** Produces with epoch 1, which the coordinator accepts. */
    produce(producerId = 7) {
      const verification = new PartitionVerification(partition, { producerId, producerEpoch: 1 }, true);
      const result = new VerificationResult(new Map([[partition, verification]]), () => ErrorCode.NONE, 12);
      const { guard } = verification;
      return errorName(
        result.errorFor(partition) || harness.append(log, batch(producerId, 1), { guard }).errorCode,
      );
    },
  };
}

test('a missing marker is a retriable error until the whole ISR confirms the leader', () => {
  const leader = leaderWithOpenTransaction([1, 2, 3]);
  assert.equal(leader.produce(), 'NOT_LEADER_OR_FOLLOWER');
  leader.host.timeMs = 10;
  for (const id of [2, 3]) leader.fetch(id);
  assert.equal(leader.produce(), 'NOT_LEADER_OR_FOLLOWER', 'these fetches may predate a freeze');
  leader.host.timeMs = 2000;
  leader.fetch(2);
  assert.equal(leader.produce(), 'NOT_LEADER_OR_FOLLOWER', 'broker 3 may have taken over');
  leader.fetch(3);
  assert.equal(leader.produce(), 'INVALID_TXN_STATE');
  assert.equal(leader.produce(8), 'NOT_LEADER_OR_FOLLOWER', 'each transaction needs a new confirmation');
});

test('the only in-sync replica reports a hanging transaction at once', () => {
  assert.equal(leaderWithOpenTransaction([1]).produce(), 'INVALID_TXN_STATE');
});
