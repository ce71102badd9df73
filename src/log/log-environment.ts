import type { Logger } from '../base/logger.ts';
import type { Random } from '../base/random.ts';
import type { MemoryBudget } from '../base/memory-budget.ts';
import type { Clock } from '../io/clock.ts';
import type { Compute } from '../io/compute.ts';
import type { Disk } from '../io/disk.ts';
import type { DiskHeadroom } from './volume/disk-headroom.ts';

/** The dependencies of the log module: the I/O ports, a logger and a seeded random number generator. */
export interface LogEnvironment {
  readonly clock: Clock;
  readonly disk: Disk;
  readonly compute: Compute;
  readonly logger: Logger;
  readonly random: Random;
  /** Unlimited if omitted. */
  readonly memory?: MemoryBudget;
  /** Returns the headroom that writes to `path` must respect. The metadata log is exempt. */
  readonly headroomOf?: (path: string) => DiskHeadroom | undefined;
}
