/** What the availability checkers are told. */
export type AvailabilityEvent =
  /** A fault begins. All other nodes are healthy, and they are a majority of the controllers. */
  | {
      readonly kind: 'fault-begins';
      readonly fault: string;
      readonly unhealthy: readonly number[];
      /** Longest write outage allowed for a partition with a replica on an unhealthy node. */
      readonly recoveryMs: number;
    }
  /** All nodes are healthy: at the start, and whenever the cluster has recovered from a fault. */
  | { readonly kind: 'all-healthy' }
  /** A partition has been asked to take a write for `waitedMs` and has not acknowledged one. */
  | {
      readonly kind: 'write-pending';
      readonly partition: string;
      readonly replicas: readonly number[];
      readonly minInsyncReplicas: number;
      readonly waitedMs: number;
    };

/** One line for the trace. */
export function describeAvailabilityEvent(event: AvailabilityEvent): string {
  switch (event.kind) {
    case 'fault-begins':
      return `${event.fault} on ${event.unhealthy.join(' and ') || 'no node'}: recovery within ${event.recoveryMs} ms`;
    case 'all-healthy':
      return 'all nodes are healthy';
    case 'write-pending':
      return `${event.partition} has taken no write for ${Math.round(event.waitedMs)} ms`;
  }
}
