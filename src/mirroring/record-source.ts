/** How the leader of a mirrored partition obtains batches from a cluster or a bucket. */
import type { Uuid } from '../base/uuid.ts';
import type { StopCause } from '../protocol/mirrors/mirror-state.ts';

export interface SourceOffsets {
  readonly logStartOffset: number;
  readonly highWatermark: number;
  /** Only for a cluster: the replica that was read. */
  readonly leader?: { readonly leaderId: number; readonly leaderEpoch: number };
  /** Only for a bucket: no record was removed after this time. */
  readonly compactedMs?: number;
}

/**
 * A partition while it copies. `interrupt`, `stop` and `reportMissing` end that, and the partition adds a new
 * sink when it is ready to continue. A sink ignores all calls once it has ended.
 */
export interface RecordSink {
  readonly topic: string;
  readonly partition: number;
  /** `ZERO_UUID` if the source has no topic IDs. */
  readonly sourceTopicId: Uuid;
  readonly isEnded: boolean;
  /** The next batch must contain or follow this offset. Valid after `begin`, and changed only by `write`. */
  readonly fetchOffset: number;
  /** The end of the copied batches and the source epoch of the last one, if there is one and it is known. */
  readonly lastCopied: { readonly endOffset: number; readonly sourceEpoch: number } | null;
  /** Call first, once `lastCopied` is known to be in the source's log. `done` is always called. */
  begin(offsets: SourceOffsets, done: () => void): void;
  /**
   * Appends some or all of the batches at `fetchOffset`; the last may be partial. The sink modifies `records`
   * and owns them until it calls `done`, which it always does, possibly synchronously. An offset gap counts
   * as compaction. Call without records if only the offsets have changed.
   * @param onReleased called when `records` may be reused, since `done` also waits for replication
   */
  write(records: Buffer, offsets: SourceOffsets, done: () => void, onReleased?: () => void): void;
  /** The source no longer has the offsets from `fetchOffset` up to `endOffset`. `why` is a sentence. */
  reportMissing(endOffset: number, why?: string): void;
  /** Retries after a backoff. */
  interrupt(reason: string): void;
  /** Waits for an operator. `reason` is a sentence, to which the options are added. */
  stop(cause: StopCause, reason: string): void;
}

/** Serves all of a mirror's partitions that one broker leads. It never writes to the source. */
export interface RecordSource {
  add(sink: RecordSink): void;
  /** Called when the sink ends, possibly from within one of its methods. */
  remove(sink: RecordSink): void;
  /** The latest wall-clock time at which the sink's last `SourceOffsets` were known to be current, or 0. */
  confirmedMs(sink: RecordSink): number;
  close(): void;
}

/** Limits the bytes that one broker reads for a mirror. */
export interface SourceThrottle {
  /** The size that one read should not exceed. */
  readonly maxReadBytes: number;
  /** How long the next read must wait. */
  delayMs(): number;
  record(bytes: number): void;
}
