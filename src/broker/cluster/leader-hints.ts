import type { LeaderHint, MetadataCache, ReachableNode } from './metadata-cache.ts';

const NO_NODES: readonly ReachableNode[] = [];

/**
 * Collects, for one response, the current leaders and their endpoints for partitions requested from the wrong
 * broker (KIP-951).
 */
export class LeaderHints {
  readonly #metadataCache: MetadataCache;
  readonly #listener: string;
  /** Allocated lazily because few responses contain hints. */
  #nodes: Map<number, ReachableNode> | null = null;

  constructor(metadataCache: MetadataCache, listener: string) {
    this.#metadataCache = metadataCache;
    this.#listener = listener;
  }

  /** Returns the partition's current leader and adds its endpoint to `nodes`. */
  hintFor(topic: string, partition: number): LeaderHint {
    const hint = this.#metadataCache.leader(topic, partition);
    const node = this.#metadataCache.node(hint.leaderId, this.#listener);
    if (node !== null) (this.#nodes ??= new Map()).set(node.nodeId, node);
    return hint;
  }

  /** Endpoints of the leaders returned so far. */
  nodes(): readonly ReachableNode[] {
    return this.#nodes === null ? NO_NODES : [...this.#nodes.values()];
  }
}
