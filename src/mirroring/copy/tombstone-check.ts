/** Decides whether the source may have removed the tombstone or the marker of a record that was copied. */
import type { MirrorPartitionState, MirrorStop } from '../../protocol/mirrors/mirror-state.ts';
import type { SourceOffsets } from '../record-source.ts';
import type { MirrorReplica } from './mirror-replica.ts';
import { newStop } from './stops.ts';
import type { SyncPoint } from './sync-tracker.ts';

const SEVERAL_BROKERS = -1;
/** A timestamp that is further in the future says nothing about the age of the records. */
const MAX_CLOCK_SKEW_MS = 60_000;

export type InitialLeader = Pick<MirrorPartitionState, 'sourceBrokerId' | 'sourceLeaderEpoch'>;

export function isSameLeader(a: InitialLeader, b: InitialLeader): boolean {
  return a.sourceBrokerId === b.sourceBrokerId && a.sourceLeaderEpoch === b.sourceLeaderEpoch;
}

/** What an initial copy must store before it appends the records that came with these offsets. */
export function initialLeader({ state, topic }: MirrorReplica, { leader }: SourceOffsets): InitialLeader {
  if (leader === undefined || topic.sourceDeleteRetentionMs === null) return state;
  const { leaderId, leaderEpoch } = leader;
  if (leaderId !== (state.sourceBrokerId ?? leaderId))
    return { sourceBrokerId: SEVERAL_BROKERS, sourceLeaderEpoch: null };
  // If another broker has led in between, this one's replica may have been rebuilt from it.
  if (leaderEpoch > (state.sourceLeaderEpoch ?? leaderEpoch) + 1) return state;
  return { sourceBrokerId: leaderId, sourceLeaderEpoch: leaderEpoch };
}

/** @param sparseEndOffset the fetched batches lack records below this offset; negative if they lack none */
export function checkTombstones(
  replica: MirrorReplica,
  synced: SyncPoint | null,
  offsets: SourceOffsets,
  sparseEndOffset: number,
): MirrorStop | null {
  const { host, log, state, topic } = replica;
  const retentionMs = topic.sourceDeleteRetentionMs;
  if (retentionMs === null || sparseEndOffset <= state.uncheckedEndOffset || replica.isEmpty) return null;
  const horizonMs = (offsets.compactedMs ?? host.clock.wallMs()) - retentionMs;
  const retention = `delete.retention.ms (${retentionMs})`;
  const stop = (condition: string, hint = ''): MirrorStop => {
    const reason =
      `The source has compacted records after offset ${log.logEndOffset - 1} ${condition}, so tombstones ` +
      `and transaction markers may be gone.${hint}`;
    const loss = { startOffset: log.logEndOffset, endOffset: offsets.highWatermark };
    // Without its marker, a transaction would share the outcome of the producer's next one.
    return newStop('tombstones-expired', reason, log.openTransactionCount > 0 ? null : loss);
  };
  if (Math.max(synced?.timeMs ?? 0, state.startedMs ?? 0) < horizonMs)
    return stop(`while this copy was more than ${retention} behind`);
  // Replicas compact independently: another one may have removed a record and its tombstone long ago.
  if (synced !== null || !hasChangedLeader(replica, offsets) || !mayEndBefore(replica, horizonMs))
    return null;
  return stop(
    `and changed its leader during the initial copy of records older than ${retention}`,
    state.sourceBrokerId === SEVERAL_BROKERS
      ? ''
      : ` Resuming this topic by name works while source broker ${state.sourceBrokerId} leads, but is ` +
          'unsafe if its replica was rebuilt.',
  );
}

function hasChangedLeader(replica: MirrorReplica, offsets: SourceOffsets): boolean {
  const { leader } = offsets;
  return leader !== undefined && initialLeader(replica, offsets).sourceLeaderEpoch !== leader.leaderEpoch;
}

function mayEndBefore({ log, host }: MirrorReplica, timeMs: number): boolean {
  const newestMs = log.segments.findLast(({ sizeBytes }) => sizeBytes > 0)?.maxTimestampMs ?? -1;
  return newestMs < timeMs || newestMs > host.clock.wallMs() + MAX_CLOCK_SKEW_MS;
}
