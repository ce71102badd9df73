import type { SimNode } from '../node.ts';
import { type ClusterState, type Invariant, RaftViolation } from './invariant.ts';

/** All controllers and brokers publish the same image at a given offset. */
export class ImagesAreEqual implements Invariant {
  readonly invariant = 'all nodes have the same image at the same offset';
  readonly #cluster: ClusterState;

  constructor(cluster: ClusterState) {
    this.#cluster = cluster;
  }

  onPublished(node: SimNode, offset: number, image: number): void {
    const state = this.#cluster.committed.stateAt(offset);
    if (state?.image === image) return;
    throw new RaftViolation(
      this,
      `node ${node.id} published image ${image} at offset ${offset}; expected ${state?.image}`,
      [node.id],
    );
  }
}
