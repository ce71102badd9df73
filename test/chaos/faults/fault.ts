import type { Random } from '../../../src/base/random.ts';
import type { Testbed } from '../testbed.ts';
import type { Recovery } from '../timeouts.ts';

/** Ends a fault. The caller restarts the node if it is not running afterwards. */
export type Repair = () => void | Promise<void>;

/** A fault that is injected into one node and repaired later. */
export interface Fault {
  /** The name used in `--faults`. */
  readonly kind: string;
  readonly title: string;
  /** Relative frequency with which the fault is chosen. */
  readonly weight: number;
  /** How partitions with a replica on the node recover; null if they need not recover before the repair. */
  readonly recovery: Recovery | null;
  /** The only worker of the node that the fault affects. */
  readonly worker?: number;
  /** The faulty node must not be fenced. */
  readonly keepsSession?: true;
  /** The fault also affects a second node, so it is injected only while availability is not checked. */
  readonly affectsPeer?: true;
  /**
   * The fault is injected only while all replicas are in sync, and no other fault follows until they are in
   * sync again.
   */
  readonly losesData?: true;
  /** The node may log errors and exit. */
  readonly breaksStorage?: true;
  /** The fault does not apply to dedicated controllers. */
  readonly needsBroker?: true;
  /** Returns why the fault cannot be injected in this environment, or null if it can. */
  readonly skipReason: (testbed: Testbed) => string | null;
  readonly inject: (testbed: Testbed, id: number, random: Random) => Repair | Promise<Repair>;
}

/** For faults that end when the node is restarted. */
export const NO_REPAIR: Repair = () => undefined;
