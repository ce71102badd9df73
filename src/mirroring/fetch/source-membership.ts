import { ErrorCode } from '../../base/errors.ts';
import { METADATA } from '../../client/apis.ts';
import { ClientError } from '../../client/client-error.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { TimerHandle } from '../../io/clock.ts';

const POLL_INTERVAL_MS = 2000;
const LEASE_MS = 5000;
/** At least one of them is not the broker in question. */
const BROKERS_PER_POLL = 2;

/**
 * Tracks which brokers still belong to the source. A leader that is cut off from its controller keeps
 * responding without an error after it has been replaced, but the other brokers no longer list it.
 */
export class SourceMembership {
  readonly #cluster: Cluster;
  readonly #onResponse: (brokerId: number, listed: ReadonlySet<number>) => void;
  readonly #leases = new Map<number, number>();
  readonly #inFlight = new Set<number>();
  #timer: TimerHandle | null = null;
  #turn = 0;

  constructor(cluster: Cluster, onResponse: (brokerId: number, listed: ReadonlySet<number>) => void) {
    this.#cluster = cluster;
    this.#onResponse = onResponse;
  }

  /** How much longer the broker's responses count as current. Negative once they no longer do. */
  remainingLeaseMs(brokerId: number): number {
    return Math.floor((this.#leases.get(brokerId) ?? -Infinity) - this.#cluster.ports.clock.monotonicMs());
  }

  /** Call whenever the cluster's metadata has been updated. */
  start(): void {
    if (this.#timer === null && !this.#cluster.closed) this.#poll();
  }

  close(): void {
    if (this.#timer !== null) this.#cluster.ports.clock.cancel(this.#timer);
  }

  #poll(): void {
    const { clock } = this.#cluster.ports;
    this.#timer = clock.schedule(clock.monotonicMs() + POLL_INTERVAL_MS, () => this.#poll());
    const ids = [...this.#cluster.metadata.brokers.keys()].filter((id) => !this.#inFlight.has(id));
    ids.sort((a, b) => a - b);
    for (let i = 0; i < Math.min(BROKERS_PER_POLL, ids.length); i++)
      this.#query(ids[this.#turn++ % ids.length] as number);
  }

  #query(brokerId: number): void {
    const leaseEndMs = this.#cluster.ports.clock.monotonicMs() + LEASE_MS;
    this.#inFlight.add(brokerId);
    this.#cluster.send(
      brokerId,
      METADATA,
      () => ({ topics: [], allowAutoTopicCreation: false }),
      {},
      (response) => {
        this.#inFlight.delete(brokerId);
        if (response instanceof ClientError || response.errorCode !== ErrorCode.NONE) return;
        const listed = new Set(response.brokers.map(({ nodeId }) => nodeId));
        if (listed.size === 0 || response.clusterId !== this.#cluster.metadata.clusterId) return;
        for (const id of listed) if (id !== brokerId || listed.size === 1) this.#leases.set(id, leaseEndMs);
        this.#onResponse(brokerId, listed);
      },
    );
  }
}
