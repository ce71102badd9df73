import type { Random } from '../../src/base/random.ts';

/** Probabilities of message loss, duplication and delay. */
export interface NetworkWeather {
  readonly dropChance: number;
  readonly duplicateChance: number;
  /** Probability that a message is delayed by up to `lateMs`, which reorders it. */
  readonly lateChance: number;
  readonly lateMs: number;
}

/** No loss, duplication or extra delay. */
export const FAIR: NetworkWeather = { dropChance: 0, duplicateChance: 0, lateChance: 0, lateMs: 0 };

/** Models connectivity and latency between nodes. */
export class Network {
  weather: NetworkWeather = FAIR;
  /** Blocked links, keyed by `from-to`. */
  readonly #cut = new Set<string>();
  /** Extra latency per link, keyed by `from-to`. */
  readonly #slow = new Map<string, number>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Returns the delay of each delivery of a message: none if it is lost, two if it is duplicated. */
  delays(from: number, to: number): readonly number[] {
    const { weather } = this;
    const random = this.#random;
    const link = `${from}-${to}`;
    if (this.#cut.has(link) || (weather.dropChance > 0 && random.chance(weather.dropChance))) return [];
    const first = this.#delay(link);
    if (weather.duplicateChance === 0 || !random.chance(weather.duplicateChance)) return [first];
    return [first, this.#delay(link) + random.below(500)];
  }

  cut(from: number, to: number): void {
    this.#cut.add(`${from}-${to}`);
  }

  /** Blocks the links between `id` and `others` in both directions. */
  isolate(id: number, others: Iterable<number>): void {
    for (const other of others) {
      this.cut(id, other);
      this.cut(other, id);
    }
  }

  isCut(from: number, to: number): boolean {
    return this.#cut.has(`${from}-${to}`);
  }

  slow(from: number, to: number, byMs: number): void {
    this.#slow.set(`${from}-${to}`, byMs);
  }

  /** Restores all blocked and slow links. Does not change `conditions`. */
  heal(): void {
    this.#cut.clear();
    this.#slow.clear();
  }

  #delay(link: string): number {
    const random = this.#random;
    const { lateChance, lateMs } = this.weather;
    const late = lateChance > 0 && random.chance(lateChance) ? random.below(lateMs) : 0;
    return 1 + random.below(8) + late + (this.#slow.get(link) ?? 0);
  }
}
