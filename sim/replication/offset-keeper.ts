import { ClientError } from '../../src/client/client-error.ts';
import { GroupAdmin } from '../../src/client/group-admin.ts';
import type { GroupLedger } from '../groups/ledger.ts';
import { type ClientHost, later } from './client-host.ts';
import { GroupOffsets } from './group-offsets.ts';

export interface OffsetKeeperPlan {
  readonly topic: string;
  /** Mean pause between requests. */
  readonly pauseMs: number;
}

/** Enough groups that an offset is sometimes fetched before it is overwritten. */
const GROUPS = 5;
const COMMITS = 0.5;
const TIMEOUT_MS = 5_000;

/**
 * A consumer with manually assigned partitions that stores its offsets in several groups. It repeatedly
 * commits to or fetches from a random group.
 */
export class OffsetKeeper {
  readonly #plan: OffsetKeeperPlan;
  readonly #host: ClientHost;
  readonly #admin: GroupAdmin;
  readonly #groups: readonly { readonly id: string; readonly offsets: GroupOffsets }[];
  #lastOffset = 0;
  /** Number of groups left in the final fetch pass, or null before `finish` is called. */
  #unread: number | null = null;
  #isStopped = false;

  constructor(plan: OffsetKeeperPlan, host: ClientHost, ledger: GroupLedger) {
    this.#plan = plan;
    this.#host = host;
    this.#admin = new GroupAdmin(host.ports, { ...host.options, timeoutMs: TIMEOUT_MS });
    const ids = Array.from({ length: GROUPS }, (_, i) => `${host.name}-${i}`);
    this.#groups = ids.map((id) => ({ id, offsets: new GroupOffsets(id, host, ledger) }));
  }

  get name(): string {
    return this.#host.name;
  }

  /** Whether the final fetch of all groups' offsets is complete. */
  get isFinished(): boolean {
    return this.#unread === 0;
  }

  start(): void {
    later(this.#host, this.#plan.pauseMs, () => {
      if (this.#isStopped) return;
      this.#next().then(
        () => this.start(),
        (error: Error) => {
          if (!(error instanceof ClientError)) return this.#host.world.fail(error);
          this.#host.world.note(`${this.name}: ${error.message}`);
          return this.start();
        },
      );
    });
  }

  /** Stops committing and fetches every group's offsets one last time. */
  finish(): void {
    this.#unread = this.#groups.length;
  }

  stop(): void {
    this.#isStopped = true;
    this.#admin.close();
  }

  async #next(): Promise<void> {
    const { random } = this.#host;
    const at = { topic: this.#plan.topic, partition: 0 };
    if (this.#unread !== null) {
      const group = this.#groups[this.#unread - 1];
      if (group === undefined) return;
      await group.offsets.find(this.#admin, [at]);
      this.#unread--;
      return;
    }
    const { id, offsets } = random.pick(this.#groups);
    if (!random.chance(COMMITS)) {
      await offsets.find(this.#admin, [at]);
      return;
    }
    const committed = [{ ...at, offset: ++this.#lastOffset }];
    await offsets.commit(committed, async () => {
      const [outcome] = await this.#admin.commitOffsets(id, committed);
      return outcome?.error === null;
    });
  }
}
