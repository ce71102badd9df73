import { assert } from '../base/assert.ts';
import type { VoterSet } from './voter-set.ts';

/** The kraft.version and voter set recorded in a snapshot. `voters` is null for kraft.version 0. */
export interface QuorumInfo {
  readonly kraftVersion: number;
  readonly voters: VoterSet | null;
}

interface Entry<T> {
  readonly offset: number;
  readonly value: T;
}

/**
 * The voter set and kraft.version by offset, from the latest snapshot and the log's control records. The
 * latest entry takes effect immediately, even if uncommitted (KIP-853). With no entries, the configured
 * voters and kraft.version 0 apply.
 */
export class VoterHistory {
  readonly #configured: VoterSet;
  #voters: Entry<VoterSet>[] = [];
  #versions: Entry<number>[] = [];

  /** @param configured the voters in `controller.quorum.voters`, or empty for a dynamic quorum */
  constructor(configured: VoterSet) {
    this.#configured = configured;
  }

  get voters(): VoterSet {
    return this.#voters.at(-1)?.value ?? this.#configured;
  }

  get kraftVersion(): number {
    return this.#versions.at(-1)?.value ?? 0;
  }

  /**
   * Offset of the latest voter set. It is -1 if the set comes from the bootstrap snapshot, and null if only
   * the configured voters are known.
   */
  get votersOffset(): number | null {
    return this.#voters.at(-1)?.offset ?? null;
  }

  /** Returns the state in effect at `offset`, inclusive. */
  at(offset: number): QuorumInfo {
    return {
      kraftVersion: this.#versions.findLast((entry) => entry.offset <= offset)?.value ?? 0,
      voters: this.#voters.findLast((entry) => entry.offset <= offset)?.value ?? null,
    };
  }

  addVoters(offset: number, voters: VoterSet): void {
    // The lowest valid offset is -1, for the bootstrap snapshot.
    assert(offset > (this.#voters.at(-1)?.offset ?? -2), 'voter sets must be added in offset order');
    this.#voters.push({ offset, value: voters });
  }

  addVersion(offset: number, kraftVersion: number): void {
    assert(offset > (this.#versions.at(-1)?.offset ?? -2), 'kraft versions must be added in offset order');
    this.#versions.push({ offset, value: kraftVersion });
  }

  /** Removes the entries at or above `endOffset`. */
  truncate(endOffset: number): void {
    this.#voters = this.#voters.filter(({ offset }) => offset < endOffset);
    this.#versions = this.#versions.filter(({ offset }) => offset < endOffset);
  }

  /** Removes the entries covered by a snapshot that ends at `endOffset`, except for the newest one. */
  prune(endOffset: number): void {
    this.#voters = pruneEntries(this.#voters, endOffset);
    this.#versions = pruneEntries(this.#versions, endOffset);
  }

  /** Resets the history to the state of a snapshot that ends at `endOffset`. */
  load(endOffset: number, quorumInfo: QuorumInfo): void {
    this.#versions = [{ offset: endOffset - 1, value: quorumInfo.kraftVersion }];
    this.#voters = quorumInfo.voters === null ? [] : [{ offset: endOffset - 1, value: quorumInfo.voters }];
  }
}

function pruneEntries<T>(entries: readonly Entry<T>[], endOffset: number): Entry<T>[] {
  const newest = entries.findLastIndex(({ offset }) => offset < endOffset);
  return entries.slice(Math.max(newest, 0));
}
