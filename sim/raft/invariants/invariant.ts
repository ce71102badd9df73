import type { Uuid } from '../../../src/base/uuid.ts';
import { Violation } from '../../checkers/checker.ts';
import type { CommittedLog } from '../committed-log.ts';
import type { Disk } from '../disk.ts';
import type { Hooks, SimNode } from '../node.ts';

/** Cluster-wide state that invariants can inspect in addition to the node that an event concerns. */
export interface ClusterState {
  readonly committed: CommittedLog;
  /** All nodes by ID, including stopped ones. */
  readonly nodes: ReadonlyMap<number, SimNode>;
  /** Every directory that has ever existed. A lost directory keeps the state it had when it was lost. */
  readonly disks: ReadonlyMap<Uuid, Disk>;
}

/**
 * An invariant that must hold after every event. Each is defined in a separate file and implements the hooks
 * it needs.
 */
export interface Invariant extends Hooks {
  /** The invariant as a sentence. Failing runs print it, and mutants refer to it. */
  readonly invariant: string;
}

/**
 * Thrown to end a run when an invariant is violated. The report shows the most recent events of `nodeIds`.
 */
export class RaftViolation extends Violation {
  readonly nodeIds: readonly number[];

  constructor(invariant: Invariant, detail: string, nodeIds: readonly number[]) {
    super(invariant.invariant, detail);
    this.nodeIds = nodeIds;
  }
}
