import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ControllerHarness } from '../../controller/testing/controller-harness.ts';
import { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import { NO_PARTITION_CHANGE, RECOVERED, RECOVERING } from '../../metadata/topics/partition-registration.ts';
import { ClusterCounts } from './cluster-counts.ts';

const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAZw';
const DIRECTORY_ID = 'AAAAAAAAAAAAAAAAAAAAaA';

function topicRecords(): MetadataRecord[] {
  const partition = {
    partitionId: 0,
    topicId: TOPIC_ID,
    replicas: [1, 2, 3],
    isr: [1, 2],
    removingReplicas: [],
    addingReplicas: [],
    leader: 1,
    leaderRecoveryState: RECOVERED,
    leaderEpoch: 0,
    partitionEpoch: 0,
    directories: [DIRECTORY_ID, DIRECTORY_ID, DIRECTORY_ID],
    eligibleLeaderReplicas: null,
    lastKnownElr: null,
  };
  return [
    metadataRecord('TopicRecord', { name: 't', topicId: TOPIC_ID }),
    metadataRecord('PartitionRecord', partition, 2),
  ];
}

function partitionChange(change: {
  readonly leader?: number;
  readonly isr?: number[];
  readonly leaderRecoveryState?: number;
}): MetadataRecord {
  const value = { ...NO_PARTITION_CHANGE, ...change, partitionId: 0, topicId: TOPIC_ID };
  return metadataRecord('PartitionChangeRecord', value, 2);
}

test('clean and unclean leader elections are counted', () => {
  const counts = new ClusterCounts();
  let image = MetadataImage.EMPTY;
  const publish = (...records: MetadataRecord[]) => {
    const delta = new MetadataDelta(image);
    for (const record of records) delta.replay(record);
    image = delta.apply({ offset: image.provenance.offset + 1, epoch: 1, timestampMs: 0 });
    counts.onMetadata(delta, image);
    const { offlinePartitions, preferredReplicaImbalance, leaderElections, uncleanLeaderElections } = counts;
    return { offlinePartitions, preferredReplicaImbalance, leaderElections, uncleanLeaderElections };
  };
  const none = {
    offlinePartitions: 0,
    preferredReplicaImbalance: 0,
    leaderElections: 0,
    uncleanLeaderElections: 0,
  };
  const moved = { ...none, preferredReplicaImbalance: 1 };
  assert.deepEqual(publish(...topicRecords()), none, 'the initial leader is not an election');
  assert.deepEqual(publish(partitionChange({ isr: [1] })), none);
  assert.deepEqual(publish(partitionChange({ leader: 2, isr: [2] })), { ...moved, leaderElections: 1 });
  assert.deepEqual(publish(partitionChange({ leader: -1 })), {
    ...moved,
    offlinePartitions: 1,
    leaderElections: 1,
  });
  assert.deepEqual(publish(partitionChange({ leader: 2 })), { ...moved, leaderElections: 2 });
  assert.deepEqual(publish(partitionChange({ leader: 3, isr: [3], leaderRecoveryState: RECOVERING })), {
    ...moved,
    leaderElections: 3,
    uncleanLeaderElections: 1,
  });
});

test('a partition is offline while the broker that retains its leadership is fenced', () => {
  const harness = new ControllerHarness();
  harness.startBroker(1);
  const counts = new ClusterCounts();
  const delta = new MetadataDelta(harness.controller.image);
  for (const record of topicRecords()) delta.replay(record);
  counts.onMetadata(delta, delta.apply(harness.controller.image.provenance));
  assert.equal(counts.offlinePartitions, 0);
  harness.heartbeat(1, { wantShutDown: true });
  counts.onMetadata(new MetadataDelta(harness.controller.image), harness.controller.image);
  assert.equal(counts.offlinePartitions, 1);
});
