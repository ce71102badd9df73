import type { Snapshot } from '../batch.ts';
import type { SimNode } from '../node.ts';
import { type Facts, type Invariant, RaftViolation } from './invariant.ts';

/**
 * A snapshot ends at a committed batch boundary, and its epoch, image and quorum state match a replay of the
 * log up to that offset.
 */
export class SnapshotIsReplay implements Invariant {
  readonly invariant = 'a snapshot ends at a committed offset and matches a replay of the log';
  readonly #facts: Facts;

  constructor(facts: Facts) {
    this.#facts = facts;
  }

  snapshotted(node: SimNode, snapshot: Snapshot): void {
    this.#check(node, snapshot);
  }

  installs(node: SimNode, snapshot: Snapshot): void {
    this.#check(node, snapshot);
  }

  #check(node: SimNode, { id, facts, image }: Snapshot): void {
    const name = `snapshot ${id.endOffset}-${id.epoch} of node ${node.id}`;
    const state = this.#facts.committed.at(id.endOffset);
    const fail = (what: string): never => {
      throw new RaftViolation(this, `${name} ${what}`, [node.id]);
    };
    if (state === null) return fail('does not end at a committed batch boundary');
    if (state.epoch !== id.epoch) fail(`does not match the committed epoch ${state.epoch}`);
    if (state.image !== image) fail('does not match a replay of the log');
    if (state.facts.kraftVersion !== facts.kraftVersion) fail(`has kraft.version ${facts.kraftVersion}`);
    const expected = state.facts.voters;
    const isSame = expected === null ? facts.voters === null : facts.voters?.equals(expected) === true;
    if (!isSame) fail(`has voters ${facts.voters?.toString()}; expected ${expected?.toString()}`);
  }
}
