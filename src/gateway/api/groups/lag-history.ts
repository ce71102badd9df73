/**
 * Samples the lag of the groups that a user viewed recently. Kafka keeps no history of lag. The samples are
 * kept per user, because the total covers only the topics that the user may describe.
 */
import { MAX_TRACKED_PARTITIONS, StallTracker } from '../../../client/admin/groups/stall-tracker.ts';
import type { Clock } from '../../../io/clock.ts';
import type { GroupSummary, LagSample } from './model.ts';

export const SAMPLE_INTERVAL_MS = 10_000;
/** Views closer together than this share a sample. */
export const MIN_SAMPLE_SPACING_MS = 2_000;
/** The length of a history, and how long sampling continues after the last view. */
export const HISTORY_MS = 3_600_000;
/** The least recently viewed group is evicted first. */
export const MAX_WATCHED_GROUPS = 20;
/** The same applies when the stall trackers of all groups hold more partitions than this. */
const MAX_WATCHED_PARTITIONS = 3 * MAX_TRACKED_PARTITIONS;

type Lag = Pick<GroupSummary, 'lag' | 'maxLag' | 'isLagPartial'>;
type FetchLag = (groupId: string, stalls: StallTracker) => Promise<Lag>;

interface Watch {
  /** On the monotonic clock, like `sampledMs`. */
  viewedMs: number;
  sampledMs: number;
  readonly samples: LagSample[];
  readonly stalls: StallTracker;
}

export class LagHistory {
  readonly #clock: Clock;
  readonly #fetchLag: FetchLag;
  /** In order of the last view. */
  readonly #watches = new Map<string, Watch>();
  /** Stays set while a round of sampling is in flight, so that rounds never overlap. */
  #timer: ReturnType<Clock['schedule']> | null = null;
  #isClosed = false;

  constructor(clock: Clock, fetchLag: FetchLag) {
    this.#clock = clock;
    this.#fetchLag = fetchLag;
  }

  /** Records the lag that the user has just fetched, keeps sampling the group, and returns its history. */
  view(groupId: string, lag: Lag): Pick<Watch, 'samples' | 'stalls'> {
    const watch = this.#watches.get(groupId) ?? {
      viewedMs: 0,
      sampledMs: -Infinity,
      samples: [],
      stalls: new StallTracker(this.#clock),
    };
    watch.viewedMs = this.#clock.monotonicMs();
    this.#watches.delete(groupId);
    this.#watches.set(groupId, watch);
    this.#evictExcess();
    this.#record(watch, lag);
    if (this.#timer === null) this.#scheduleRound();
    return { samples: [...watch.samples], stalls: watch.stalls };
  }

  evict(groupId: string): void {
    this.#watches.delete(groupId);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
  }

  #evictExcess(): void {
    let partitions = 0;
    for (const [index, [groupId, { stalls }]] of [...this.#watches].reverse().entries()) {
      partitions += stalls.partitionCount;
      if (index >= MAX_WATCHED_GROUPS || partitions > MAX_WATCHED_PARTITIONS) this.evict(groupId);
    }
  }

  #scheduleRound(): void {
    const dueMs = this.#clock.monotonicMs() + SAMPLE_INTERVAL_MS;
    this.#timer =
      this.#isClosed || this.#watches.size === 0
        ? null
        : this.#clock.schedule(dueMs, () => void this.#sampleAll());
  }

  async #sampleAll(): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    const sample = async (groupId: string, watch: Watch): Promise<void> => {
      if (nowMs - watch.viewedMs >= HISTORY_MS) this.evict(groupId);
      // A failure becomes a gap in the history. The user's next view reports the error.
      else if (nowMs - watch.sampledMs >= SAMPLE_INTERVAL_MS / 2)
        this.#record(watch, await this.#fetchLag(groupId, watch.stalls).catch(() => null));
    };
    await Promise.all([...this.#watches].map(([groupId, watch]) => sample(groupId, watch)));
    this.#evictExcess();
    this.#scheduleRound();
  }

  #record(watch: Watch, lag: Lag | null): void {
    if (this.#clock.monotonicMs() - watch.sampledMs < MIN_SAMPLE_SPACING_MS) return;
    watch.sampledMs = this.#clock.monotonicMs();
    const { samples } = watch;
    const timeMs = Math.floor(this.#clock.wallMs());
    // Keep the samples ordered if the wall clock steps back.
    while ((samples.at(-1)?.timeMs ?? -1) >= timeMs) samples.pop();
    samples.push({
      timeMs,
      lag: lag === null || lag.isLagPartial ? null : lag.lag,
      maxLag: lag?.maxLag ?? null,
    });
    samples.splice(
      0,
      samples.findIndex((sample) => sample.timeMs >= timeMs - HISTORY_MS),
    );
  }
}
