import type { Random } from '../../src/base/random.ts';
import type { World } from '../core/world.ts';
import type { StoreFaults, StoreRequest } from '../virtual/object-store-bucket.ts';

export const MAX_LATE_WRITE_MS = 2_000;
const TIMEOUTS_MS = [50, 200, 1_000];
const DURATIONS_MS = [200, 1_000, 3_000];
const RATES = [0.05, 0.3, 1];

const FAULTS = {
  slow: (random) => ({ latencyMs: [1, random.pick([50, 500])] }),
  down: () => ({ isDown: true }),
  frozen: (random) => ({ isFrozen: true, timeoutMs: random.pick(TIMEOUTS_MS) }),
  errors: (random) => ({ errorRate: random.pick(RATES) }),
  'lost-responses': (random) => ({ lostResponseRate: random.pick(RATES) }),
  'late-writes': (random) => ({ lateWriteRate: random.pick(RATES), lateWriteMs: [1, MAX_LATE_WRITE_MS] }),
  corruption: (random) => ({ corruptionRate: random.pick(RATES) }),
} as const satisfies Record<string, (random: Random) => Partial<StoreFaults>>;

export type StoreFaultKind = keyof typeof FAULTS;
export const STORE_FAULTS = Object.keys(FAULTS) as StoreFaultKind[];

/** Injects one temporary fault at a time into the store, for all brokers or only one. */
export class StoreFaultInjector {
  readonly #world: World;
  readonly #random: Random;
  readonly #brokers: readonly string[];
  #currentId = 0;

  constructor(world: World, brokers: readonly string[]) {
    this.#world = world;
    this.#random = world.random.fork();
    this.#brokers = brokers;
  }

  /** Replaces the current fault. */
  inject(kinds: readonly StoreFaultKind[]): void {
    const { clock, objectStore } = this.#world;
    const random = this.#random;
    const fault = FAULTS[random.pick(kinds)](random);
    const host = random.chance(0.3) ? random.pick(this.#brokers) : null;
    this.lift();
    this.#world.note(`store fault for ${host ?? 'all brokers'}: ${JSON.stringify(fault)}`);
    const affects = ({ client }: StoreRequest): boolean => host === null || client === host;
    Object.assign(objectStore.faults, fault, { affects });
    const id = this.#currentId;
    clock.schedule(clock.monotonicMs() + random.below(random.pick(DURATIONS_MS)), () => {
      if (id === this.#currentId) this.lift();
    });
  }

  lift(): void {
    this.#currentId++;
    this.#world.note('store faults lifted');
    this.#world.objectStore.faults.clear();
  }
}
