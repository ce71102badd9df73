import { ZERO_UUID, type Uuid } from '../base/uuid.ts';

/** The address of a named listener. */
export interface Endpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

/**
 * Identifies a replica of the metadata log. `directoryId` is `ZERO_UUID` if unknown, which in a voter set
 * entry matches any directory of the node.
 */
export interface ReplicaKey {
  readonly id: number;
  readonly directoryId: Uuid;
}

/** A voter as encoded in the KRAFT_VOTERS control record (formats.md §4). */
export interface Voter {
  readonly voterId: number;
  readonly voterDirectoryId: Uuid;
  readonly endpoints: readonly Endpoint[];
  /** Inclusive range of supported kraft.version values. */
  readonly minSupportedVersion: number;
  readonly maxSupportedVersion: number;
}

/** Compares keys exactly. `ZERO_UUID` is not treated as a wildcard. */
export function isSameReplica(a: ReplicaKey, b: ReplicaKey): boolean {
  return a.id === b.id && a.directoryId === b.directoryId;
}

/** Formats a key for messages and transcripts. */
export function formatKey(key: ReplicaKey): string {
  return key.directoryId === ZERO_UUID ? `${key.id}` : `${key.id}:${key.directoryId}`;
}

export function replicaKeyOf(voter: Voter): ReplicaKey {
  return { id: voter.voterId, directoryId: voter.voterDirectoryId };
}

/** An immutable set of voters (KIP-853), with at most one entry per node ID. */
export class VoterSet {
  readonly #voters: ReadonlyMap<number, Voter>;

  constructor(voters: Iterable<Voter>) {
    const sorted = [...voters].sort((a, b) => a.voterId - b.voterId);
    this.#voters = new Map(sorted.map((voter) => [voter.voterId, voter]));
  }

  get size(): number {
    return this.#voters.size;
  }

  get majority(): number {
    return Math.floor(this.size / 2) + 1;
  }

  /** In ascending order. */
  get ids(): readonly number[] {
    return [...this.#voters.keys()];
  }

  /** Sorted by ID. */
  get voters(): readonly Voter[] {
    return [...this.#voters.values()];
  }

  get(id: number): Voter | null {
    return this.#voters.get(id) ?? null;
  }

  /** Returns an empty list if the node is not a voter. */
  endpointsOf(id: number): readonly Endpoint[] {
    return this.#voters.get(id)?.endpoints ?? [];
  }

  /** An entry without a directory ID matches any directory of that node. */
  isVoter(key: ReplicaKey): boolean {
    const voter = this.#voters.get(key.id);
    if (voter === undefined) return false;
    return voter.voterDirectoryId === ZERO_UUID || voter.voterDirectoryId === key.directoryId;
  }

  isOnlyVoter(key: ReplicaKey): boolean {
    return this.size === 1 && this.isVoter(key);
  }

  /** Returns a copy with the voter added, or null if its ID is already in the set. */
  with(voter: Voter): VoterSet | null {
    if (this.#voters.has(voter.voterId)) return null;
    return new VoterSet([...this.#voters.values(), voter]);
  }

  /** Returns a copy with the voter removed, or null if it is absent or is the last voter. */
  without(key: ReplicaKey): VoterSet | null {
    if (!this.isVoter(key) || this.size === 1) return null;
    return new VoterSet(this.voters.filter(({ voterId }) => voterId !== key.id));
  }

  /** Returns a copy with the voter's entry replaced, or null if the replica is not a voter. */
  withUpdated(voter: Voter): VoterSet | null {
    return this.isVoter(replicaKeyOf(voter)) ? this.withUpdatedById(voter) : null;
  }

  /** Like `withUpdated`, but matches by node ID only. For kraft.version 0, which has no directory IDs. */
  withUpdatedById(voter: Voter): VoterSet | null {
    if (!this.#voters.has(voter.voterId)) return null;
    return new VoterSet(this.voters.map((entry) => (entry.voterId === voter.voterId ? voter : entry)));
  }

  /** Whether the replica is a voter whose entry is out of date. */
  needsUpdate(voter: Voter): boolean {
    const entry = this.#voters.get(voter.voterId);
    return entry !== undefined && this.isVoter(replicaKeyOf(voter)) && !isSameVoter(entry, voter);
  }

  equals(other: VoterSet): boolean {
    if (this.size !== other.size) return false;
    return this.voters.every((voter) => {
      const otherVoter = other.get(voter.voterId);
      return otherVoter !== null && isSameVoter(voter, otherVoter);
    });
  }

  /** Whether the sets differ by at most one voter, which guarantees that their majorities intersect. */
  hasOverlappingMajority(other: VoterSet): boolean {
    const removed = this.voters.filter((voter) => !other.has(voter)).length;
    const added = other.voters.filter((voter) => !this.has(voter)).length;
    return removed + added <= 1;
  }

  /** Whether the set contains the voter. An unknown directory ID on either side matches any directory. */
  has(voter: Voter): boolean {
    const entry = this.#voters.get(voter.voterId);
    if (entry === undefined) return false;
    return (
      entry.voterDirectoryId === ZERO_UUID ||
      voter.voterDirectoryId === ZERO_UUID ||
      entry.voterDirectoryId === voter.voterDirectoryId
    );
  }

  toString(): string {
    return `{${this.voters.map((voter) => formatKey(replicaKeyOf(voter))).join(', ')}}`;
  }
}

function isSameVoter(a: Voter, b: Voter): boolean {
  if (a.voterDirectoryId !== b.voterDirectoryId || a.endpoints.length !== b.endpoints.length) return false;
  if (a.minSupportedVersion !== b.minSupportedVersion || a.maxSupportedVersion !== b.maxSupportedVersion) {
    return false;
  }
  return a.endpoints.every((endpoint) =>
    b.endpoints.some(
      (other) => other.name === endpoint.name && other.host === endpoint.host && other.port === endpoint.port,
    ),
  );
}
