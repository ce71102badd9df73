/** The stops of a partition, and what an operator can do about them. */
import type {
  MirrorPartitionState,
  MirrorStop,
  OffsetRange,
  StopCause,
} from '../../protocol/mirrors/mirror-state.ts';

/** Every update of a partition's state repeats them in the metadata log. */
const MAX_EARLIER_RANGES = 15;

const RECOPY = 'delete the topic here to copy it afresh';
const KEEP = 'run "odradek mirror failover NAME --topic TOPIC" to keep this copy and make it writable';
const ACCEPT = 'run "odradek mirror resume NAME --topic TOPIC --accept-loss"';

const OPTIONS: Readonly<Record<StopCause, readonly string[]>> = {
  'source-truncated': [RECOPY, KEEP],
  'source-recreated': [RECOPY, KEEP],
  'source-cluster-changed': ['correct the address with "odradek mirror alter" and resume', KEEP],
  'records-expired': [RECOPY, KEEP],
  'tombstones-expired': [`raise delete.retention.ms on the source and ${RECOPY}`, KEEP],
  'source-leader-changed': [RECOPY, KEEP],
  'source-leader-returned': [RECOPY, KEEP],
  'old-message-format': [
    'upgrade message.format.version on the source and resume once the old records have been deleted',
    'exclude the topic and copy it with MirrorMaker 2',
  ],
  'destination-differs': [RECOPY, KEEP],
};

export function newStop(cause: StopCause, reason: string, loss: OffsetRange | null = null): MirrorStop {
  const purpose = cause === 'source-leader-returned' ? 'if it was not rebuilt' : 'to continue without them';
  const options = [...(loss === null ? [] : [`${ACCEPT} ${purpose}`]), ...OPTIONS[cause]];
  return { cause, message: `${reason} Either ${options.join(', or ')}.`, loss, isAccepted: false };
}

/** False once an operator has asked to check the source again. */
export function isStopped({ stop }: MirrorPartitionState): boolean {
  return stop !== null && !(stop.isAccepted && stop.loss === null);
}

/** Returns the changes with which the partition continues past the loss. */
export function acceptLoss(
  { skipped }: MirrorPartitionState,
  { cause, loss }: MirrorStop,
  nowMs: number,
): Partial<MirrorPartitionState> {
  if (loss === null) return { stop: null };
  // The operator vouches for one replica, so later leader changes are still checked.
  if (cause === 'source-leader-returned') return { stop: null, sourceLeaderEpoch: null };
  if (cause === 'tombstones-expired' || cause === 'source-leader-changed')
    return {
      stop: null,
      uncheckedEndOffset: loss.endOffset,
      acceptedMs: nowMs,
      sourceBrokerId: null,
      sourceLeaderEpoch: null,
    };
  const totalCount = (skipped?.totalCount ?? 0) + loss.endOffset - loss.startOffset;
  // The log may still end before an adjacent range.
  if (skipped?.endOffset === loss.startOffset)
    return { stop: null, skipped: { ...skipped, endOffset: loss.endOffset, totalCount } };
  const earlier =
    skipped === null
      ? []
      : [...skipped.earlier, { startOffset: skipped.startOffset, endOffset: skipped.endOffset }];
  return { stop: null, skipped: { ...loss, earlier: earlier.slice(-MAX_EARLIER_RANGES), totalCount } };
}

/** The offset at which a log that ends at `logEndOffset` continues. */
export function nextSourceOffset(
  { startOffset, skipped }: MirrorPartitionState,
  logEndOffset: number,
): number {
  const offset = Math.max(logEndOffset, startOffset ?? 0);
  return skipped !== null && offset >= skipped.startOffset ? Math.max(offset, skipped.endOffset) : offset;
}
