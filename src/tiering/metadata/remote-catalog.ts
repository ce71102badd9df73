import { intern } from '../../base/intern.ts';
import type { Uuid } from '../../base/uuid.ts';
import { ExtendedSegmentRecord } from '../../protocol/extensions/remote-segment-record.ts';
import { decodeMetadataRecord } from '../../protocol/metadata-record.ts';
import { RemoteLogSegmentMetadataUpdateRecord } from '../../protocol/records/remote-log-segment-metadata-update-record.ts';
import { RemotePartitionDeleteMetadataRecord } from '../../protocol/records/remote-partition-delete-metadata-record.ts';
import type { MessageSpec } from '../../protocol/schema.ts';
import { RemotePartition } from './remote-partition.ts';
import { type RemoteSegment, SegmentState, type TopicIdPartition } from './remote-segment.ts';

/** By record type. */
const SCHEMAS: readonly MessageSpec[] = [
  ExtendedSegmentRecord,
  RemoteLogSegmentMetadataUpdateRecord,
  RemotePartitionDeleteMetadataRecord,
];

export interface CatalogHost {
  readonly brokerId: number;
  readonly hasTopic: (topicId: Uuid) => boolean;
  /** Called when a finished segment becomes unreadable. */
  readonly onSegmentRemoved: (segment: RemoteSegment) => void;
}

/** The remote segments of the whole cluster. They change only by replaying `__remote_log_metadata`. */
export class RemoteCatalog {
  readonly #host: CatalogHost;
  readonly #topics = new Map<Uuid, Map<number, RemotePartition>>();

  constructor(host: CatalogHost) {
    this.#host = host;
  }

  get({ topicId, partition }: Omit<TopicIdPartition, 'topic'>): RemotePartition | null {
    return this.#topics.get(topicId)?.get(partition) ?? null;
  }

  getOrAdd(id: TopicIdPartition): RemotePartition {
    let remote = this.get(id);
    if (remote !== null) return remote;
    remote = new RemotePartition({
      topic: intern(id.topic),
      topicId: intern(id.topicId),
      partition: id.partition,
    });
    this.#topics.set(id.topicId, (this.#topics.get(id.topicId) ?? new Map()).set(id.partition, remote));
    return remote;
  }

  *partitions(): IterableIterator<RemotePartition> {
    for (const topic of this.#topics.values()) yield* topic.values();
  }

  /** The partitions of the topics that were deleted, or that this broker has not learned of yet. */
  *withoutTopic(): IterableIterator<RemotePartition> {
    for (const [topicId, topic] of this.#topics) if (!this.#host.hasTopic(topicId)) yield* topic.values();
  }

  onTopicDeleted(topicId: Uuid): void {
    for (const remote of this.#topics.get(topicId)?.values() ?? []) remote.wasTopicKnown = true;
  }

  remove({ topicId, partition }: TopicIdPartition): void {
    const topic = this.#topics.get(topicId);
    if (topic?.delete(partition) === true && topic.size === 0) this.#topics.delete(topicId);
  }

  /** @throws ProtocolError if the value is not a metadata record */
  replay(bytes: Buffer): void {
    const { schema, value } = decodeMetadataRecord(bytes, 0, bytes.length, (type) => SCHEMAS[type] ?? null);
    if (schema === RemotePartitionDeleteMetadataRecord) {
      const { topicIdPartition, brokerId, eventTimestampMs } = value as RemotePartitionDeleteMetadataRecord;
      const remote = this.get({ topicId: topicIdPartition.id, partition: topicIdPartition.partition });
      if (remote !== null) remote.deletion = { brokerId, timestampMs: eventTimestampMs };
      return;
    }
    const record = value as RemoteLogSegmentMetadataUpdateRecord;
    const { id, topicIdPartition } = record.remoteLogSegmentId;
    const { name: topic, id: topicId, partition } = topicIdPartition;
    const remote = this.getOrAdd({ topic, topicId, partition });
    remote.wasTopicKnown ||= record.brokerId === this.#host.brokerId;
    const state = record.remoteLogSegmentState;
    if (schema === ExtendedSegmentRecord) {
      if (state === SegmentState.COPY_STARTED)
        remote.onCopyStarted(segmentOf(value as ExtendedSegmentRecord));
    } else if (state === SegmentState.COPY_FINISHED)
      remote.onCopyFinished(id, record.customMetadata?.toString('latin1') ?? null);
    else if (state === SegmentState.DELETE_FINISHED) remote.onDeleteFinished(id);
    else if (state === SegmentState.DELETE_STARTED) {
      remote.onDeleteStarted(id);
      const pending = remote.pending.get(id);
      if (pending?.wasFinished === true) this.#host.onSegmentRemoved(pending.segment);
    }
  }
}

function segmentOf(record: ExtendedSegmentRecord): RemoteSegment {
  const { startOffset } = record;
  // Kafka omits the epochs below the log start offset, and may list epochs without records.
  const epochs = record.segmentLeaderEpochs
    .toSorted((a, b) => a.leaderEpoch - b.leaderEpoch)
    .map(({ leaderEpoch, offset }) => ({ epoch: leaderEpoch, startOffset: Math.max(offset, startOffset) }))
    .filter((entry, i, all) => entry.startOffset < (all[i + 1]?.startOffset ?? record.endOffset + 1));
  if (epochs[0]?.startOffset !== startOffset) epochs.unshift({ epoch: -1, startOffset });
  return {
    id: record.remoteLogSegmentId.id,
    startOffset,
    endOffset: record.endOffset + 1,
    maxTimestampMs: Number(record.maxTimestampMs),
    sizeBytes: record.segmentSizeInBytes,
    epochs: epochs.length === 1 ? (epochs[0]?.epoch ?? -1) : epochs.slice(),
    mayHaveAbortedTransactions: !record.txnIndexEmpty,
    txnIndexCrc: record.txnIndexCrc,
    endStateCrc: record.endStateCrc,
    customMetadata: null,
  };
}
