import type { Steps } from '../../../base/steps.ts';
import type { MirroringStatus } from '../../../mirroring/mirroring-status.ts';
import type { MirrorProgress, MirrorSyncStatus } from '../../../protocol/mirrors/mirror-status.ts';

const PARTITIONS_PER_STEP = 256;

export type TopicLag = Pick<MirrorProgress, 'mirror' | 'lagRecords' | 'lagMs'>;

interface PartitionCounts {
  readonly byState: Record<MirrorProgress['state'], number>;
  unknownLag: number;
}

/** Covers the partitions that this broker leads and the mirrors that it synchronizes. */
export interface MirrorSample extends Pick<MirroringStatus, 'copiedBytes'> {
  readonly wallMs: number;
  readonly topics: ReadonlyMap<string, TopicLag>;
  /** By mirror. */
  readonly partitions: ReadonlyMap<string, PartitionCounts>;
  readonly syncs: readonly MirrorSyncStatus[];
}

/** Returns null if this broker has no part in any mirror. */
export function* sampleMirrors(status: MirroringStatus, wallMs: number): Steps<MirrorSample | null> {
  const syncs = [...status.syncs()];
  const topics = new Map<string, TopicLag>();
  const partitions = new Map<string, PartitionCounts>();
  let visited = 0;
  for (const { mirror, topic, state, lagRecords, lagMs } of status.progress()) {
    const counts = partitions.get(mirror) ?? noPartitions();
    partitions.set(mirror, counts);
    counts.byState[state]++;
    if (lagRecords === null) counts.unknownLag++;
    const others = topics.get(topic) ?? { lagRecords: 0, lagMs: 0 };
    topics.set(topic, {
      mirror,
      lagRecords: lagRecords === null || others.lagRecords === null ? null : others.lagRecords + lagRecords,
      lagMs: Math.max(others.lagMs, lagMs),
    });
    if (++visited % PARTITIONS_PER_STEP === 0) yield;
  }
  const { copiedBytes } = status;
  return visited + syncs.length + copiedBytes.size === 0
    ? null
    : { wallMs, topics, partitions, syncs, copiedBytes };
}

function noPartitions(): PartitionCounts {
  const byState = { starting: 0, mirroring: 0, retrying: 0, paused: 0, stopped: 0, sealing: 0, sealed: 0 };
  return { byState, unknownLag: 0 };
}
