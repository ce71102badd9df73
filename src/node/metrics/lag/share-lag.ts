import type { Steps } from '../../../base/steps.ts';
import type { HighWatermarkQuery, ShareServices } from '../../../broker/share/share-services.ts';
import { shareLag } from '../../../broker/share/share-lag.ts';
import type { TopicsImage } from '../../../metadata/topics/topics-image.ts';

const PARTITIONS_PER_STEP = 256;

export interface ShareLag {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
  readonly startOffset: number;
  /** Null if the leader did not report its high watermark. */
  lag: number | null;
}

/**
 * Computes the lag of the share partitions whose state this broker stores. Unlike a partition leader, the
 * share coordinator also knows the groups that have no consumers.
 */
export function* sampleShareLag(share: ShareServices, topics: TopicsImage): Steps<ShareLag[]> {
  const rows: ShareLag[] = [];
  const queries: HighWatermarkQuery[] = [];
  for (const { key, startOffset, deliveryCompleteCount } of share.coordinator.states()) {
    const { groupId, topicId, partition } = key;
    const topic = topics.byId(topicId)?.name;
    if (topic === undefined || startOffset < 0) continue;
    const row: ShareLag = { groupId, topic, partition, startOffset, lag: null };
    const onResult = (highWatermark: number, logStartOffset: number): void => {
      row.lag = shareLag({ startOffset, deliveryCompleteCount }, highWatermark, logStartOffset);
    };
    queries.push({ topic, partition, onResult });
    if (rows.push(row) % PARTITIONS_PER_STEP === 0) yield;
  }
  yield* share.findHighWatermarks(queries);
  return rows;
}
