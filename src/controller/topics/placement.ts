import { ErrorCode } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';
import type { Steps } from '../../base/steps.ts';
import { type ApiError, apiError } from '../controller-request.ts';
import { shuffle, type UsableBroker } from './usable-broker.ts';
import { WorkerPlacer } from './worker-placer.ts';

/** Number of partitions to place or create before yielding to the event loop. */
export const PARTITIONS_PER_STEP = 32;

/**
 * Places the replicas of new partitions in stripes and returns the broker ids for each partition, with the
 * preferred leader first.
 *
 * Racks are visited round-robin, as are the brokers within each rack, from random starting points. Each
 * partition starts at the next rack and advances every rack it uses by one broker. This spreads leaders and
 * replicas evenly and puts a partition on as many racks as possible. For example, racks A, B and C with three
 * brokers each and a replication factor of 3 give [A0 B0 C0], [B1 C1 A1], [C2 A2 B2]. Where the stripes would
 * then repeat with the same leaders, each rack skips a broker: [A1 B1 C1], [B2 C2 A2], [C0 A0 B0].
 *
 * A fenced broker is used only when its rack has no unfenced broker left, and never as the preferred leader.
 * With N unfenced brokers, the order is reshuffled every N partitions so that replica sets do not repeat.
 *
 * If brokers share a machine, `WorkerPlacer` is used instead of stripes.
 */
export function* placeReplicas(
  brokers: readonly UsableBroker[],
  partitionCount: number,
  replicationFactor: number,
  random: Random,
): Steps<number[][] | ApiError> {
  const unfencedCount = brokers.filter((broker) => !broker.fenced).length;
  if (unfencedCount === 0) return invalidReplicationFactor('All brokers are currently fenced.');
  const machineCount = new Set(brokers.map(({ machineId }) => machineId)).size;
  const hasWorkers = machineCount < brokers.length;
  if (replicationFactor > machineCount) {
    const reason = hasWorkers
      ? `the ${brokers.length} registered brokers are workers on only ${machineCount} machine(s), and each replica needs its own machine`
      : `only ${brokers.length} broker(s) are registered`;
    return invalidReplicationFactor(
      `The target replication factor of ${replicationFactor} cannot be reached because ${reason}.`,
    );
  }
  const placer = hasWorkers
    ? new WorkerPlacer(brokers, partitionCount, replicationFactor, random)
    : new StripedPlacer(brokers, replicationFactor, random);
  const placements: number[][] = [];
  for (let i = 0; i < partitionCount; i++) {
    if (i > 0 && i % unfencedCount === 0) placer.shuffle();
    placements.push(placer.next());
    if (placements.length % PARTITIONS_PER_STEP === 0) yield;
  }
  return placements;
}

function invalidReplicationFactor(message: string): ApiError {
  return apiError(ErrorCode.INVALID_REPLICATION_FACTOR, message);
}

class StripedPlacer {
  readonly #racks: Rack[];
  readonly #replicationFactor: number;
  readonly #random: Random;
  /** Index of the rack at which the next partition starts. */
  #start: number;

  constructor(brokers: readonly UsableBroker[], replicationFactor: number, random: Random) {
    const byRack = new Map<string | null, UsableBroker[]>();
    // Sort so that the placement is deterministic for a given cluster and random seed.
    for (const broker of [...brokers].sort(byRackAndId)) {
      const rack = byRack.get(broker.rack) ?? [];
      byRack.set(broker.rack, rack);
      rack.push(broker);
    }
    const racksPerPartition = Math.min(replicationFactor, byRack.size);
    this.#racks = [...byRack.values()].map((rack) => new Rack(rack, racksPerPartition, random));
    this.#replicationFactor = replicationFactor;
    this.#random = random;
    this.#start = random.below(this.#racks.length);
  }

  shuffle(): void {
    shuffle(this.#racks, this.#random);
    for (const rack of this.#racks) rack.shuffle(this.#random);
  }

  /** Returns the next partition's replicas. Requires enough brokers, including an unfenced one. */
  next(): number[] {
    const start = this.#start++;
    const racks = this.#racks.map((_, i) => this.#racks[(i + start) % this.#racks.length] as Rack);
    // The first replica becomes the leader, so start at a rack that has an unfenced broker.
    const leaderRack = racks.findIndex((rack) => rack.hasUnfenced);
    const replicas: number[] = [];
    const remaining = new Map<Rack, number[]>();
    for (let rackIndex = leaderRack; replicas.length < this.#replicationFactor; rackIndex++) {
      const rack = racks[rackIndex % racks.length] as Rack;
      const brokers = remaining.get(rack) ?? rack.nextRotation();
      remaining.set(rack, brokers);
      const broker = brokers.shift();
      if (broker !== undefined) replicas.push(broker);
    }
    return replicas;
  }
}

/** The brokers in a rack, rotated by one for each partition that uses the rack. */
class Rack {
  readonly #unfenced: number[];
  readonly #fenced: number[];
  /** Number of partitions after which the rotation skips a broker; Infinity if it never has to. */
  readonly #skipInterval: number;
  #rotation: number;
  #partitionsSinceShuffle = 0;

  /** @param racksPerPartition the rack provides the leader for one in this many partitions that use it */
  constructor(brokers: readonly UsableBroker[], racksPerPartition: number, random: Random) {
    this.#unfenced = brokers.filter(({ fenced }) => !fenced).map(({ id }) => id);
    this.#fenced = brokers.filter(({ fenced }) => fenced).map(({ id }) => id);
    this.#rotation = random.below(brokers.length);
    // Successive leaders are `racksPerPartition` brokers apart. If that distance shares a factor with the
    // rack's size, they return to the first leader early, and without a skip the other brokers would lead
    // nothing.
    const size = this.#unfenced.length;
    const divisor = greatestCommonDivisor(size, racksPerPartition);
    this.#skipInterval = size > 0 && divisor > 1 ? (size * racksPerPartition) / divisor : Infinity;
  }

  get hasUnfenced(): boolean {
    return this.#unfenced.length > 0;
  }

  shuffle(random: Random): void {
    shuffle(this.#unfenced, random);
    shuffle(this.#fenced, random);
    this.#partitionsSinceShuffle = 0;
  }

  /** Returns the rack's brokers in the order in which the next partition should use them. */
  nextRotation(): number[] {
    const rotation = this.#rotation++;
    if (++this.#partitionsSinceShuffle % this.#skipInterval === 0) this.#rotation++;
    return [...rotated(this.#unfenced, rotation), ...rotated(this.#fenced, rotation)];
  }
}

function byRackAndId(a: UsableBroker, b: UsableBroker): number {
  const [rackA, rackB] = [a.rack ?? '', b.rack ?? ''];
  return rackA === rackB ? a.id - b.id : rackA < rackB ? -1 : 1;
}

function greatestCommonDivisor(a: number, b: number): number {
  return b === 0 ? a : greatestCommonDivisor(b, a % b);
}

function rotated(list: readonly number[], distance: number): number[] {
  const start = list.length === 0 ? 0 : distance % list.length;
  return [...list.slice(start), ...list.slice(0, start)];
}
