import { ClientError } from '../../src/client/client-error.ts';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import type { GroupLedger } from '../groups/ledger.ts';
import { type ClientHost, scheduleRandomly } from './client-host.ts';
import { GroupOffsets } from './group-offsets.ts';

export interface OffsetCommitterPlan {
  readonly topic: string;
  /** Mean pause between requests. */
  readonly pauseMs: number;
}

/** Enough groups that an offset is sometimes fetched before it is overwritten. */
const GROUP_COUNT = 5;
const COMMIT_PROBABILITY = 0.5;
const TIMEOUT_MS = 5_000;

/**
 * A consumer with manually assigned partitions that stores its offsets in several groups. It repeatedly
 * commits to or fetches from a random group.
 */
export class OffsetCommitter {
  readonly #plan: OffsetCommitterPlan;
  readonly #host: ClientHost;
  readonly #admin: GroupAdmin;
  readonly #groups: readonly { readonly id: string; readonly offsets: GroupOffsets }[];
  #lastOffset = 0;
  /** Number of groups left in the final fetch pass, or null before `finish` is called. */
  #groupsLeftToFetch: number | null = null;
  #isStopped = false;

  constructor(plan: OffsetCommitterPlan, host: ClientHost, ledger: GroupLedger) {
    this.#plan = plan;
    this.#host = host;
    this.#admin = new GroupAdmin(host.ports, { ...host.options, timeoutMs: TIMEOUT_MS });
    const ids = Array.from({ length: GROUP_COUNT }, (_, i) => `${host.name}-${i}`);
    this.#groups = ids.map((id) => ({ id, offsets: new GroupOffsets(id, host, ledger) }));
  }

  get name(): string {
    return this.#host.name;
  }

  /** Whether the final fetch of all groups' offsets is complete. */
  get isFinished(): boolean {
    return this.#groupsLeftToFetch === 0;
  }

  start(): void {
    scheduleRandomly(this.#host, this.#plan.pauseMs, () => {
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
    this.#groupsLeftToFetch = this.#groups.length;
  }

  stop(): void {
    this.#isStopped = true;
    this.#admin.close();
  }

  async #next(): Promise<void> {
    const { random } = this.#host;
    const topicPartition = { topic: this.#plan.topic, partition: 0 };
    if (this.#groupsLeftToFetch !== null) {
      const group = this.#groups[this.#groupsLeftToFetch - 1];
      if (group === undefined) return;
      await group.offsets.fetch(this.#admin, [topicPartition]);
      this.#groupsLeftToFetch--;
      return;
    }
    const { id, offsets } = random.pick(this.#groups);
    if (!random.chance(COMMIT_PROBABILITY)) {
      await offsets.fetch(this.#admin, [topicPartition]);
      return;
    }
    const committed = [{ ...topicPartition, offset: ++this.#lastOffset }];
    await offsets.commit(committed, async () => {
      const [outcome] = await this.#admin.commitOffsets(id, committed);
      return outcome?.error === null;
    });
  }
}
