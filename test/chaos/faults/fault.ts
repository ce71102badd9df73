import type { Random } from '../../../src/base/random.ts';
import type { Arena } from '../arena.ts';
import type { Recovery } from '../timeouts.ts';

/** Ends a fault. A node that is not running afterwards is started by the caller. */
export type Repair = () => void | Promise<void>;

/** A fault that is injected into one node and repaired later. */
export interface Fault {
  /** Its name in `--faults`. */
  readonly kind: string;
  readonly title: string;
  /** How often it is chosen, relative to the others. */
  readonly weight: number;
  /** How partitions with a replica on the node recover; null if they need not before the repair. */
  readonly recovery: Recovery | null;
  /** The node must not be fenced either. */
  readonly keepsSession?: true;
  /** It affects a second node too, so it is only injected while availability is not checked. */
  readonly affectsPeer?: true;
  /** It is only injected while all replicas are in sync, and nothing else is until they are again. */
  readonly losesData?: true;
  /** The node may log errors and exit. */
  readonly breaksStorage?: true;
  /** It does not apply to dedicated controllers. */
  readonly needsBroker?: true;
  /** Why it cannot be injected on this machine, or null. */
  readonly obstacle: (arena: Arena) => string | null;
  readonly inject: (arena: Arena, id: number, random: Random) => Repair | Promise<Repair>;
}

/** For faults that the restart of the node ends. */
export const NO_REPAIR: Repair = () => undefined;
