/** Events consumed by the availability checkers. */
export type AvailabilityEvent =
  /** A fault begins. All other nodes are healthy and include a majority of the controllers. */
  | {
      readonly kind: 'fault-injected';
      readonly fault: string;
      readonly unhealthy: readonly number[];
      /** Longest write outage allowed for a partition with a replica on an unhealthy node. */
      readonly recoveryMs: number;
    }
  /** All nodes are healthy. Emitted at startup and after the cluster recovers from each fault. */
  | { readonly kind: 'all-healthy' }
  /** Writes to a partition have gone unacknowledged for `waitedMs`. */
  | {
      readonly kind: 'write-pending';
      readonly partition: string;
      readonly replicas: readonly number[];
      readonly minInsyncReplicas: number;
      readonly waitedMs: number;
    };

/** Formats an event as a trace line. */
export function describeAvailabilityEvent(event: AvailabilityEvent): string {
  switch (event.kind) {
    case 'fault-injected':
      return (
        `${event.fault} on ${event.unhealthy.join(' and ') || 'no node'}: must recover within ` +
        `${event.recoveryMs} ms`
      );
    case 'all-healthy':
      return 'all nodes are healthy';
    case 'write-pending':
      return `${event.partition} has not acknowledged a write for ${Math.round(event.waitedMs)} ms`;
  }
}
