import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';

/** A broker's endpoint on one listener. */
export interface ReachableNode {
  readonly nodeId: number;
  readonly host: string;
  readonly port: number;
  readonly rack: string | null;
}

/**
 * A partition's leader and leader epoch, for error responses. The id is -1 if there is no leader, and both
 * are -1 if the partition is unknown.
 */
export interface LeaderHint {
  readonly leaderId: number;
  readonly leaderEpoch: number;
}

/** A callback for `MetadataCache.wait`. Returns true when it is done waiting. */
export type MetadataWaiter = () => boolean;

/** Holds the latest published metadata image for request handlers and lets them wait for a newer one. */
export class MetadataCache implements MetadataPublisher {
  #image: MetadataImage = MetadataImage.EMPTY;
  #waiters: MetadataWaiter[] = [];

  get image(): MetadataImage {
    return this.#image;
  }

  /** Stores the image. The cache must be registered before any publisher that acts on the metadata. */
  onMetadata(_delta: MetadataDelta, image: MetadataImage): void {
    this.#image = image;
  }

  /** Calls `waiter` now and on every `notifyWaiters` until it returns true. */
  wait(waiter: MetadataWaiter): void {
    if (!waiter()) this.#waiters.push(waiter);
  }

  /** Calls `callback` once this node has applied all metadata below `endOffset`. */
  oncePublished(endOffset: number, callback: () => void): void {
    this.wait(() => {
      if (this.#image.provenance.offset + 1 < endOffset) return false;
      callback();
      return true;
    });
  }

  /**
   * Re-evaluates the waiters. Called after all publishers have processed an image, and when a partition
   * becomes active.
   */
  notifyWaiters(): void {
    if (this.#waiters.length === 0) return;
    // A waiter may register new waiters while it runs.
    const waiters = this.#waiters;
    this.#waiters = [];
    const remaining = waiters.filter((waiter) => !waiter());
    this.#waiters = remaining.concat(this.#waiters);
  }

  hasPartition(topic: string, partition: number): boolean {
    return this.#image.topics.byName(topic)?.partition(partition) !== undefined;
  }

  leader(topic: string, partition: number): LeaderHint {
    const registration = this.#image.topics.byName(topic)?.partition(partition);
    if (registration === undefined) return { leaderId: -1, leaderEpoch: -1 };
    return { leaderId: registration.leader, leaderEpoch: registration.leaderEpoch };
  }

  /**
   * Returns a broker's endpoint on a listener, or null if the broker is unregistered, is fenced, or lacks the
   * listener.
   */
  node(brokerId: number, listener: string): ReachableNode | null {
    const broker = this.#image.cluster.broker(brokerId);
    if (broker === undefined || broker.fenced) return null;
    const endpoint = broker.endpoints.find((candidate) => candidate.name === listener);
    if (endpoint === undefined) return null;
    return { nodeId: brokerId, host: endpoint.host, port: endpoint.port, rack: broker.rack };
  }

  /** Returns all unfenced brokers that have the listener, sorted by id. */
  nodes(listener: string): ReachableNode[] {
    const nodes: ReachableNode[] = [];
    for (const id of [...this.#image.cluster.brokers.keys()].sort((a, b) => a - b)) {
      const node = this.node(id, listener);
      if (node !== null) nodes.push(node);
    }
    return nodes;
  }
}
