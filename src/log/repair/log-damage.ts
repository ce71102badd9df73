import { type DiskCallback, DiskError } from '../../io/disk.ts';
import type { LogCore } from '../log-core.ts';
import { verifyBatches } from './batch-verification.ts';
import { type GivenUp, LogRepair, type RepairTools } from './log-repair.ts';

/** Holds the offset from which on a log is damaged, in its directory. */
const DAMAGE_FILE = 'damage-checkpoint';

/** What can be done about damaged batches of a log. */
export class LogDamage {
  readonly #core: LogCore;
  readonly #tools: RepairTools;

  constructor(core: LogCore, tools: RepairTools) {
    this.#core = core;
    this.#tools = tools;
  }

  /** True if its end was gone at the start, though the stop before was clean: it is not to lead others. */
  get lacksRecords(): boolean {
    return this.#core.lacksRecords;
  }

  /** Others have seen to it, or there are none. */
  acceptEnd(): void {
    this.#core.lacksRecords = false;
  }

  /** Segments that were repaired since the log was loaded. */
  get repairs(): number {
    return this.#core.repairs;
  }

  /** Where damage was known when the broker stopped; null if none was. */
  get remembered(): number | null {
    const { disk } = this.#core.resources.environment;
    try {
      if (!disk.exists(this.#path)) return null;
      const offset = Number(disk.readFile(this.#path).toString());
      return Number.isSafeInteger(offset) && offset >= 0 ? offset : 0;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return 0;
    }
  }

  /** Has the next start know of damage from `offset` on; `done` once it does, or that cannot be. */
  remember(offset: number, done: DiskCallback): void {
    this.#core.resources.environment.disk.replaceFile(this.#path, Buffer.from(`${offset}\n`), done);
  }

  /** The damage is repaired. */
  forget(): void {
    const { disk } = this.#core.resources.environment;
    try {
      if (disk.exists(this.#path)) disk.remove(this.#path);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#core.logger.warn(
        'Failed to delete the corruption marker of a repaired log; the next startup will check it again',
        { event: 'replica.corruption_marker_delete_failed', error },
      );
    }
  }

  get #path(): string {
    return `${this.#core.place.path}/${DAMAGE_FILE}`;
  }

  /** A reader met a damaged batch at `offset`, or behind it in the same segment. */
  report(offset: number, what: string): void {
    this.#core.damaged(offset, what);
  }

  /** A read of leased bytes at `offset` failed. */
  readFailed(offset: number, error: DiskError): void {
    this.#core.readFailed(offset, error);
  }

  /**
   * Verifies in the background what a read of `maxBytes` at `offset` returns, and reports the first corrupt
   * batch. For readers that keep fetching the same records.
   */
  examine(offset: number, maxBytes: number): void {
    const core = this.#core;
    core.resources.verifications.add(verifyBatches(core, offset, maxBytes));
  }

  /** Begins to replace what is damaged from `offset` on. */
  repairFrom(offset: number, givenUp: GivenUp): LogRepair {
    return new LogRepair(this.#core, this.#tools, offset, givenUp);
  }
}
