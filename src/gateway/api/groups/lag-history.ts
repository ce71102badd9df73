/**
 * Samples the lag of the groups that a user viewed recently. Kafka keeps no history of lag. The samples are
 * kept per user, because the total covers only the topics that the user may describe.
 */
import type { Clock } from '../../../io/clock.ts';
import type { GroupSummary, LagSample } from './model.ts';

export const SAMPLE_INTERVAL_MS = 10_000;
/** Views closer together than this share a sample. */
export const MIN_SAMPLE_SPACING_MS = 2_000;
/** The length of a history, and how long sampling continues after the last view. */
export const HISTORY_MS = 3_600_000;
/** The least recently viewed group is evicted first. */
export const MAX_WATCHED_GROUPS = 20;

type Lag = Pick<GroupSummary, 'lag' | 'isLagPartial'>;

interface Watch {
  /** On the monotonic clock, like `sampledMs`. */
  viewedMs: number;
  sampledMs: number;
  readonly samples: LagSample[];
}

export class LagHistory {
  readonly #clock: Clock;
  readonly #fetchLag: (groupId: string) => Promise<Lag>;
  /** In order of the last view. */
  readonly #watches = new Map<string, Watch>();
  /** Stays set while a round of sampling is in flight, so that rounds never overlap. */
  #timer: ReturnType<Clock['schedule']> | null = null;
  #isClosed = false;

  constructor(clock: Clock, fetchLag: (groupId: string) => Promise<Lag>) {
    this.#clock = clock;
    this.#fetchLag = fetchLag;
  }

  /** Records the lag that the user has just fetched, keeps sampling the group, and returns its history. */
  view(groupId: string, lag: Lag): LagSample[] {
    const watch = this.#watches.get(groupId) ?? { viewedMs: 0, sampledMs: -Infinity, samples: [] };
    watch.viewedMs = this.#clock.monotonicMs();
    this.#watches.delete(groupId);
    this.#watches.set(groupId, watch);
    if (this.#watches.size > MAX_WATCHED_GROUPS) this.evict(this.#watches.keys().next().value as string);
    this.#record(watch, lag);
    if (this.#timer === null) this.#scheduleRound();
    return [...watch.samples];
  }

  evict(groupId: string): void {
    this.#watches.delete(groupId);
  }

  close(): void {
    this.#isClosed = true;
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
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
        this.#record(watch, await this.#fetchLag(groupId).catch(() => null));
    };
    await Promise.all([...this.#watches].map(([groupId, watch]) => sample(groupId, watch)));
    this.#scheduleRound();
  }

  #record(watch: Watch, lag: Lag | null): void {
    if (this.#clock.monotonicMs() - watch.sampledMs < MIN_SAMPLE_SPACING_MS) return;
    watch.sampledMs = this.#clock.monotonicMs();
    const { samples } = watch;
    const timeMs = Math.floor(this.#clock.wallMs());
    // Keep the samples ordered if the wall clock steps back.
    while ((samples.at(-1)?.timeMs ?? -1) >= timeMs) samples.pop();
    samples.push({ timeMs, lag: lag === null || lag.isLagPartial ? null : lag.lag });
    samples.splice(
      0,
      samples.findIndex((sample) => sample.timeMs >= timeMs - HISTORY_MS),
    );
  }
}
