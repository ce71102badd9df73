/** Faults that a node and the rest of the cluster must tolerate. See `injectNodeFault`. */
export const NODE_FAULTS = [
  'metadata-lag',
  'freeze',
  'one-way-partition',
  'idle-connections-dropped',
  'slow-dns',
  'slow-fsync',
  'data-disk-full',
  'metadata-disk-full',
  'data-disk-eio',
  'metadata-disk-eio',
  'partition-directory-lost',
  'graceful-restart',
] as const;

export type NodeFaultKind = (typeof NODE_FAULTS)[number];

/** Selects the `NODE_FAULTS` that a run injects in addition to its other faults. */
export interface NodeFaultPlan {
  readonly seed: number;
  readonly kinds: readonly NodeFaultKind[];
  /** Mean time between faults. */
  readonly everyMs: number;
  /** Upper bounds on a fault's duration; one is picked for each fault. */
  readonly durationsMs: readonly number[];
}

/** Whether the fault destroys records that the node has written. */
export function isDestructive(kind: NodeFaultKind): boolean {
  return kind === 'partition-directory-lost';
}
