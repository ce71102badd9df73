/** Judges a placement without the planner: a goal is missed if one obvious move would serve it. */
import type { ClusterView, PartitionView } from './cluster-view.ts';

export const CONVERGES = 'the balancer converges';
export const LEADS_LAST = 'a broker in maintenance leads nothing that another broker could';

/** The balancer's default. */
export const MAX_DISK_SHARE = 0.8;
const RELIEVED_DISK_SHARE = 0.7;
/** A replica that is a smaller share of the excess need not be moved to relieve a disk. */
const MIN_RELIEF_SHARE = 0.11;

/** Measured on the disks. */
export interface DiskFacts {
  readonly sizeBytes: (partition: PartitionView) => number;
  /** The only broker whose disk is limited, if any. */
  readonly small: { readonly id: number; readonly usedShare: number; readonly totalBytes: number } | null;
}

export function findMaintenanceLeader(view: ClusterView): string | null {
  const isListed = (id: number): boolean => view.maintenance.includes(id);
  const led = view.partitions.find(({ leader, isr }) => isListed(leader) && !isr.every(isListed));
  return led === undefined ? null : `broker ${led.leader} leads ${led.name}, whose ISR is ${led.isr.join()}`;
}

/** @param toleranceBytes null if only the counts are balanced */
export function findMisplacement(
  view: ClusterView,
  disks: DiskFacts,
  toleranceBytes: number | null,
): string | null {
  const open = view.openBrokers;
  for (const { name, replicas, isr, isMoving } of view.partitions) {
    if (isMoving) return `${name} is still moving`;
    const stranded = replicas.find((id) => !open.includes(id) || !isr.includes(id));
    if (stranded !== undefined)
      return `${name} has a lost, draining or lagging replica on broker ${stranded}`;
  }
  if (!view.isAuto) return null;
  const { small, sizeBytes } = disks;
  const roomy = open.filter((id) => id !== small?.id);
  const minReliefBytes =
    small !== null && small.usedShare > MAX_DISK_SHARE
      ? MIN_RELIEF_SHARE * (small.usedShare - RELIEVED_DISK_SHARE) * small.totalBytes
      : Infinity;
  const bytesOf = (id: number): number =>
    view.partitions.reduce((sum, each) => sum + (each.replicas.includes(id) ? sizeBytes(each) : 0), 0);
  const meanBytes = open.reduce((sum, id) => sum + bytesOf(id), 0) / open.length;
  const tolerance = Math.max(toleranceBytes ?? Infinity, meanBytes / 10);
  const countOf = (id: number): number =>
    view.partitions.filter(({ replicas }) => replicas.includes(id)).length;
  const leadsOf = (id: number): number => view.partitions.filter(({ replicas }) => replicas[0] === id).length;
  const gainOf = (partition: PartitionView, from: number, to: number): string | null => {
    const { replicas } = partition;
    if (replicas.includes(to))
      return from === replicas[0] && leadsOf(from) - leadsOf(to) > 3 ? 'even out the leaders' : null;
    const peers = (id: number): number =>
      replicas.filter((other) => other !== from && view.rackOf(other) === view.rackOf(id)).length;
    if (peers(to) > peers(from)) return null;
    if (peers(to) === 0 && peers(from) > 0) return 'add a rack';
    const size = sizeBytes(partition);
    if (from === small?.id && size > minReliefBytes) return 'relieve a disk';
    if (size > tolerance && bytesOf(from) - bytesOf(to) > size + tolerance) return 'even out the bytes';
    return toleranceBytes === null && countOf(from) - countOf(to) > 2 ? 'even out the replicas' : null;
  };
  for (const partition of view.partitions)
    for (const from of partition.replicas)
      for (const to of roomy) {
        const gain = gainOf(partition, from, to);
        if (gain !== null) return `moving ${partition.name} from broker ${from} to ${to} would ${gain}`;
      }
  return null;
}
