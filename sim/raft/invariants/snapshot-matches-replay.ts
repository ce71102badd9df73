import type { Snapshot } from '../batch.ts';
import type { SimNode } from '../node.ts';
import { type ClusterState, type Invariant, RaftViolation } from './invariant.ts';

/**
 * A snapshot ends at a committed batch boundary, and its epoch, image, kraft.version and voter set match a
 * replay of the log up to that offset.
 */
export class SnapshotMatchesReplay implements Invariant {
  readonly invariant = 'a snapshot ends at a committed offset and matches a replay of the log';
  readonly #cluster: ClusterState;

  constructor(cluster: ClusterState) {
    this.#cluster = cluster;
  }

  onSnapshotWritten(node: SimNode, snapshot: Snapshot): void {
    this.#check(node, snapshot);
  }

  onInstallingSnapshot(node: SimNode, snapshot: Snapshot): void {
    this.#check(node, snapshot);
  }

  #check(node: SimNode, { id, quorumInfo, image }: Snapshot): void {
    const name = `snapshot ${id.endOffset}-${id.epoch} of node ${node.id}`;
    const state = this.#cluster.committed.stateAt(id.endOffset);
    const fail = (problem: string): never => {
      throw new RaftViolation(this, `${name} ${problem}`, [node.id]);
    };
    if (state === null) return fail('does not end at a committed batch boundary');
    if (state.epoch !== id.epoch) fail(`does not match the committed epoch ${state.epoch}`);
    if (state.image !== image) fail('does not match a replay of the log');
    if (state.quorumInfo.kraftVersion !== quorumInfo.kraftVersion)
      fail(`has kraft.version ${quorumInfo.kraftVersion}`);
    const expected = state.quorumInfo.voters;
    const votersMatch =
      expected === null ? quorumInfo.voters === null : quorumInfo.voters?.equals(expected) === true;
    if (!votersMatch) fail(`has voters ${quorumInfo.voters?.toString()}; expected ${expected?.toString()}`);
  }
}
