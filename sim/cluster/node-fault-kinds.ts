/** Faults that a node, and the cluster around it, must ride out; see `injectNodeFault`. */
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

/** One of `NODE_FAULTS`. */
export type NodeFaultKind = (typeof NODE_FAULTS)[number];

/** Which of `NODE_FAULTS` a run injects, on top of its other faults. */
export interface NodeFaultPlan {
  readonly seed: number;
  readonly kinds: readonly NodeFaultKind[];
  /** Mean time between two faults. */
  readonly everyMs: number;
  /** A fault lasts for up to one of these times. */
  readonly durationsMs: readonly number[];
}

/** True if the node loses records that it had written. */
export function isDestructive(kind: NodeFaultKind): boolean {
  return kind === 'partition-directory-lost';
}
