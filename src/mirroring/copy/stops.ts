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

/** What to do instead of deleting the topic. */
const REMEDIES: Readonly<Partial<Record<StopCause, string>>> = {
  'source-cluster-changed': 'correct the address with "odradek mirror alter" and resume',
  'tombstones-expired': `raise delete.retention.ms on the source and ${RECOPY}`,
  'old-message-format':
    'upgrade message.format.version on the source and resume once the old records have been deleted',
};

export function newStop(cause: StopCause, reason: string, loss: OffsetRange | null = null): MirrorStop {
  return { cause, message: reason, loss, isAccepted: false };
}

/** Appends the operator's options to the message of a new stop. */
export function withOptions(stop: MirrorStop, mirror: string, topic: string): MirrorStop {
  const { cause, loss } = stop;
  const target = `${mirror} --topic ${topic}`;
  const purpose = cause === 'source-leader-returned' ? 'if it was not rebuilt' : 'to continue without them';
  const options = [
    ...(loss === null ? [] : [`run "odradek mirror resume ${target} --accept-loss" ${purpose}`]),
    REMEDIES[cause] ?? RECOPY,
    cause === 'old-message-format'
      ? 'exclude the topic and copy it with MirrorMaker 2'
      : `run "odradek mirror failover ${target}" to keep this copy and make it writable`,
  ];
  return { ...stop, message: `${stop.message} Either ${options.join(', or ')}.` };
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
