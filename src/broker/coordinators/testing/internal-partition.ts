import assert from 'node:assert/strict';
import type { DiskLatency } from '../../../../sim/virtual/disk.ts';
import { errorName } from '../../../base/errors.ts';
import { nullLogger } from '../../../base/logger.ts';
import { TimerWheel } from '../../../base/timer-wheel.ts';
import { createMemoryBudget } from '../../../base/memory-budget.ts';
import { LogHarness, TOPIC_ID } from '../../../log/testing/log-harness.ts';
import { GROUP_METADATA_TOPIC } from '../../../metadata/topics/internal-topics.ts';
import { MetadataDelta } from '../../../metadata/metadata-delta.ts';
import { MetadataImage } from '../../../metadata/metadata-image.ts';
import { metadataRecord } from '../../../metadata/metadata-record.ts';
import { Partition } from '../../../replication/partition.ts';
import type { PartitionRead } from '../../../replication/partition-read.ts';
import { FakeReplicaHost } from '../../../replication/testing/fake-replica-host.ts';
import { MetadataCache } from '../../cluster/metadata-cache.ts';
import type { Partitions } from '../../replicas/partitions.ts';
import { WakeQueue } from '../../replicas/wake-queue.ts';
import type { GroupCoordinatorServices } from '../group-coordinator.ts';

/** Makes every write complete asynchronously. */
const ASYNC_LATENCY: DiskLatency = {
  appendMs: [1, 2],
  flushMs: [1, 5],
  flushDirectoryMs: [1, 2],
  inlineAppends: 0,
};

/**
 * Test fixture: broker 1's replica of the only `__consumer_offsets` partition. Broker 2 has the other
 * replica.
 */
export class InternalPartition {
  readonly harness = new LogHarness({ disk: { latency: ASYNC_LATENCY } }).open();
  readonly replicaHost = new FakeReplicaHost();
  readonly partition: Partition;
  readonly services: GroupCoordinatorServices;
  readonly #metadataCache = new MetadataCache();
  #epoch = 0;

  constructor() {
    const { clock } = this.harness;
    this.partition = new Partition({
      topic: GROUP_METADATA_TOPIC,
      partition: 0,
      topicId: TOPIC_ID,
      localId: 1,
      minInsyncReplicas: 2,
      host: this.replicaHost,
    });
    this.partition.attach(this.harness.log(GROUP_METADATA_TOPIC));
    const wakeQueue: WakeQueue = new WakeQueue(
      () =>
        clock.defer(() => {
          wakeQueue.startIteration();
          wakeQueue.run();
        }),
      () => false,
    );
    this.services = {
      clock,
      wakeQueue,
      metadataCache: this.#metadataCache,
      // Partitions has private fields, which a stub cannot declare.
      partitions: { find: () => this.partition } as unknown as Partitions,
      memory: createMemoryBudget(),
      timerWheel: new TimerWheel(clock),
      logger: nullLogger,
    };
  }

  /** Makes `leaderId` the leader in a new epoch. */
  electLeader(leaderId: number, isr = [1, 2]): void {
    this.#epoch++;
    const epochs = { leaderEpoch: this.#epoch, partitionEpoch: this.#epoch };
    this.partition.assign({ leaderId, ...epochs, replicas: [1, 2], isr });
    this.#metadataCache.notifyWaiters();
  }

  /** Simulates a fetch from broker 2 at the log end offset. */
  catchUpFollower(): void {
    const fetchOffset = this.partition.log?.logEndOffset ?? 0;
    const follower = { replicaId: 2, brokerEpoch: 12, fetchOffset, logStartOffset: 0 };
    const options = { maxBytes: 0, minOneBatch: false, currentLeaderEpoch: -1, lastFetchedEpoch: -1 };
    const read = {} as PartitionRead;
    this.partition.read(fetchOffset, { ...options, isolation: 'log-end', follower }, read);
    assert.equal(errorName(read.errorCode), 'NONE');
  }

  /** Adds the topic to the metadata. */
  publishTopic(leaderEpoch = 0): void {
    const delta = new MetadataDelta(MetadataImage.EMPTY);
    delta.replay(metadataRecord('TopicRecord', { name: GROUP_METADATA_TOPIC, topicId: TOPIC_ID }));
    const partition = {
      partitionId: 0,
      topicId: TOPIC_ID,
      replicas: [1, 2],
      isr: [1, 2],
      removingReplicas: [],
      addingReplicas: [],
      leader: 2,
      leaderRecoveryState: 0,
      leaderEpoch,
      partitionEpoch: 0,
      directories: [TOPIC_ID, TOPIC_ID],
      eligibleLeaderReplicas: null,
      lastKnownElr: null,
    };
    delta.replay(metadataRecord('PartitionRecord', partition, 2));
    this.#metadataCache.onMetadata(delta, delta.apply({ offset: 1, epoch: 1, timestampMs: 0 }));
  }
}
