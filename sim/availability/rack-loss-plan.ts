/**
 * How a rack is lost. Neither a power loss nor a partition closes any connection, so only timeouts reveal
 * them.
 * - `power`: its machines lose power, and with it their unflushed data.
 * - `partition`: it is partitioned from all other nodes and from the clients.
 * - `isolation`: it is partitioned from all other nodes, but clients can still reach its stale leaders.
 */
export const RACK_FAULTS = ['power', 'partition', 'isolation'] as const;

export interface RackLossPlan {
  readonly fault: (typeof RACK_FAULTS)[number];
  /** Whether the lost rack is the one with the active controller. Any other may hold a standby controller. */
  readonly hasActiveController: boolean;
  /** How long the rack stays down after the write outage must have ended. */
  readonly extraDownMs: number;
}
