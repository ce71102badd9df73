import { runSteps, type StepClock, type Steps, type StepsCallback } from '../../base/steps.ts';
import { renderFamilies } from './exposition.ts';
import { FAMILIES } from './families.ts';
import { BACKUP_FAMILIES } from './mirroring/backup-families.ts';
import { MIRROR_FAMILIES } from './mirroring/mirror-families.ts';
import type { ScrapeSampler } from './scrape-sampler.ts';
import { pushedFamilies } from './telemetry-families.ts';
import { TIERING_FAMILIES } from './tiering-families.ts';

/** Renders the metrics in time slices. Requests that arrive during a scrape share its result. */
export class MetricsPage {
  readonly #sampler: ScrapeSampler;
  readonly #clock: StepClock;
  readonly #maxSeries: number;
  readonly #commonLabel: string;
  readonly #waiters: StepsCallback<readonly Buffer[]>[] = [];

  /** @param maxSeries `odradek.admin.metrics.max.series` */
  constructor(sampler: ScrapeSampler, clock: StepClock, maxSeries: number, commonLabel: string) {
    this.#commonLabel = commonLabel;
    this.#sampler = sampler;
    this.#clock = clock;
    this.#maxSeries = maxSeries;
  }

  render(done: StepsCallback<readonly Buffer[]>): void {
    if (this.#waiters.push(done) > 1) return;
    runSteps(this.#clock, this.#scrape(), (error, chunks) => {
      for (const waiter of this.#waiters.splice(0)) waiter(error, chunks);
    });
  }

  *#scrape(): Steps<Buffer[]> {
    const scrape = yield* this.#sampler.sample();
    const pushed = yield* pushedFamilies(scrape.telemetry?.clients ?? []);
    const sections = Object.values(FAMILIES).filter(
      (section) =>
        (section !== TIERING_FAMILIES || scrape.tiering !== null) &&
        (section !== BACKUP_FAMILIES || scrape.backup !== null) &&
        (section !== MIRROR_FAMILIES || scrape.mirrors !== null),
    );
    return yield* renderFamilies([...sections.flat(), ...pushed], scrape, this.#maxSeries, this.#commonLabel);
  }
}
