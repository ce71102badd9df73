import type { Random } from '../../src/base/random.ts';

/** Probabilities of message loss, duplication and delay. */
export interface NetworkConditions {
  readonly dropChance: number;
  readonly duplicateChance: number;
  /** Probability that a message is delayed by up to `lateMs`, which reorders it. */
  readonly lateChance: number;
  readonly lateMs: number;
}

/** No loss, duplication or extra delay. */
export const RELIABLE_NETWORK: NetworkConditions = {
  dropChance: 0,
  duplicateChance: 0,
  lateChance: 0,
  lateMs: 0,
};

/** Models connectivity and latency between nodes. */
export class Network {
  conditions: NetworkConditions = RELIABLE_NETWORK;
  /** Blocked links, keyed by `from-to`. */
  readonly #blockedLinks = new Set<string>();
  /** Extra latency per link, keyed by `from-to`. */
  readonly #extraDelaysMs = new Map<string, number>();
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  /** Returns the delay of each delivery of a message: none if it is lost, two if it is duplicated. */
  delays(from: number, to: number): readonly number[] {
    const { conditions } = this;
    const random = this.#random;
    const link = `${from}-${to}`;
    if (this.#blockedLinks.has(link) || (conditions.dropChance > 0 && random.chance(conditions.dropChance)))
      return [];
    const first = this.#delay(link);
    if (conditions.duplicateChance === 0 || !random.chance(conditions.duplicateChance)) return [first];
    return [first, this.#delay(link) + random.below(500)];
  }

  block(from: number, to: number): void {
    this.#blockedLinks.add(`${from}-${to}`);
  }

  /** Blocks the links between `id` and `others` in both directions. */
  isolate(id: number, others: Iterable<number>): void {
    for (const other of others) {
      this.block(id, other);
      this.block(other, id);
    }
  }

  isBlocked(from: number, to: number): boolean {
    return this.#blockedLinks.has(`${from}-${to}`);
  }

  addLatency(from: number, to: number, extraDelayMs: number): void {
    this.#extraDelaysMs.set(`${from}-${to}`, extraDelayMs);
  }

  /** Restores all blocked and slow links. Does not change `conditions`. */
  heal(): void {
    this.#blockedLinks.clear();
    this.#extraDelaysMs.clear();
  }

  #delay(link: string): number {
    const random = this.#random;
    const { lateChance, lateMs } = this.conditions;
    const lateByMs = lateChance > 0 && random.chance(lateChance) ? random.below(lateMs) : 0;
    return 1 + random.below(8) + lateByMs + (this.#extraDelaysMs.get(link) ?? 0);
  }
}
