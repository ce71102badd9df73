import type { Uuid } from '../../base/uuid.ts';
import type { FollowerPosition } from '../../replication/fetched-records.ts';
import type { SessionMember } from '../../replication/follower-session.ts';
import type { RecordSink, SourceOffsets } from '../record-source.ts';

/** A sink's position at one source leader. Every request names the epoch in which it was validated. */
export class SourcePosition implements SessionMember {
  readonly sink: RecordSink;
  readonly topic: string;
  readonly partition: number;
  readonly topicId: Uuid;
  readonly leaderId: number;
  readonly leaderEpoch: number;
  /** False until it is validated, and while the sink is busy. */
  isReady = false;
  /** The last offsets that the sink was given, and when they were requested. */
  offsets: SourceOffsets = { logStartOffset: 0, highWatermark: 0 };
  offsetsMs = 0;
  /** The number of the first request of an unbroken series that has fetched the partition. */
  firstRequest = Infinity;

  constructor(sink: RecordSink, topicId: Uuid, leaderId: number, leaderEpoch: number) {
    this.sink = sink;
    this.topic = sink.topic;
    this.partition = sink.partition;
    this.topicId = topicId;
    this.leaderId = leaderId;
    this.leaderEpoch = leaderEpoch;
  }

  get fetchOffset(): number {
    return this.sink.fetchOffset;
  }

  get position(): FollowerPosition {
    return { fetchOffset: this.fetchOffset, lastFetchedEpoch: -1, logStartOffset: -1 };
  }
}
