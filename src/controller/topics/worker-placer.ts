import type { Random } from '../../base/random.ts';
import { shuffle, type UsableBroker } from './usable-broker.ts';

/** A rack or a machine. */
interface Domain {
  readonly workerCount: number;
  replicaCount: number;
  /** Replicas of the partition that is being placed. */
  peerCount: number;
}

interface Candidate {
  readonly broker: UsableBroker;
  readonly rack: Domain;
  readonly machine: Domain;
  replicaCount: number;
}

/**
 * Places new partitions on brokers that share machines. Stripes would load all machines equally, however many
 * workers they have. Instead, the unfenced workers lead in turn, and each follower goes to the least loaded
 * worker on an unused machine in the partition's least used rack. Load counts only the new partitions.
 */
export class WorkerPlacer {
  readonly #candidates: Candidate[];
  readonly #leaders: readonly Candidate[];
  readonly #replicationFactor: number;
  readonly #random: Random;
  #nextLeader: number;

  /** Requires an unfenced broker and at least `replicationFactor` machines. */
  constructor(
    brokers: readonly UsableBroker[],
    partitionCount: number,
    replicationFactor: number,
    random: Random,
  ) {
    const racks = domainsOf(Map.groupBy(brokers, ({ rack }) => rack));
    const machines = domainsOf(Map.groupBy(brokers, ({ machineId }) => machineId));
    this.#replicationFactor = replicationFactor;
    this.#random = random;
    this.#candidates = brokers
      .toSorted((a, b) => a.id - b.id)
      .map((broker) => ({
        broker,
        rack: racks.get(broker.rack) as Domain,
        machine: machines.get(broker.machineId) as Domain,
        replicaCount: 0,
      }));
    this.shuffle();
    const unfenced = this.#candidates.filter(({ broker }) => !broker.fenced);
    this.#leaders = interleave(interleave(unfenced, 'machine'), 'rack');
    this.#nextLeader = random.below(unfenced.length);
    // Counting the leaders in advance keeps followers away from the workers that have yet to lead.
    for (let i = 0; i < partitionCount; i++) addReplica(this.#leaderAt(this.#nextLeader + i));
  }

  /** Changes how ties are broken, so that replica sets do not repeat. */
  shuffle(): void {
    shuffle(this.#candidates, this.#random);
  }

  /** Returns the next partition's replicas. */
  next(): number[] {
    const replicas: Candidate[] = [];
    while (replicas.length < this.#replicationFactor) {
      const replica = replicas.length === 0 ? this.#leaderAt(this.#nextLeader++) : this.#takeFollower();
      replica.rack.peerCount++;
      replica.machine.peerCount++;
      replicas.push(replica);
    }
    for (const { rack, machine } of replicas) rack.peerCount = machine.peerCount = 0;
    return replicas.map(({ broker }) => broker.id);
  }

  #leaderAt(position: number): Candidate {
    return this.#leaders[position % this.#leaders.length] as Candidate;
  }

  #takeFollower(): Candidate {
    const follower = this.#candidates.reduce((best, other) => (compare(other, best) < 0 ? other : best));
    addReplica(follower);
    return follower;
  }
}

/** Negative if `a` is the better follower. */
function compare(a: Candidate, b: Candidate): number {
  return (
    a.machine.peerCount - b.machine.peerCount ||
    a.rack.peerCount - b.rack.peerCount ||
    Number(a.broker.fenced) - Number(b.broker.fenced) ||
    a.replicaCount - b.replicaCount ||
    loadOf(a.rack) - loadOf(b.rack) ||
    loadOf(a.machine) - loadOf(b.machine)
  );
}

function loadOf({ replicaCount, workerCount }: Domain): number {
  return replicaCount / workerCount;
}

function addReplica(candidate: Candidate): void {
  candidate.replicaCount++;
  candidate.rack.replicaCount++;
  candidate.machine.replicaCount++;
}

function domainsOf<Key>(groups: ReadonlyMap<Key, readonly UsableBroker[]>): Map<Key, Domain> {
  return new Map(
    Array.from(groups, ([key, { length }]) => [key, { workerCount: length, replicaCount: 0, peerCount: 0 }]),
  );
}

/** Spaces each domain's members evenly over the list, so that even a small topic has leaders in many. */
function interleave(candidates: readonly Candidate[], domain: 'rack' | 'machine'): Candidate[] {
  return [...Map.groupBy(candidates, (candidate) => candidate[domain]).values()]
    .flatMap((members) => members.map((member, i) => ({ member, position: (i + 0.5) / members.length })))
    .sort((a, b) => a.position - b.position)
    .map(({ member }) => member);
}
