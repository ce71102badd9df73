/** What the controller reports about its balancer, and the configs through which clients direct it. */
import type { BalanceLimits, BrokerLoad, Goal, PartitionPlacement, UnmetGoal } from './placement.ts';

/** Cluster-default broker configs. The two lists hold broker IDs. */
export const BALANCER_MODE_CONFIG = 'odradek.balancer.mode';
export const DRAIN_CONFIG = 'odradek.balancer.drain.brokers';
export const MAINTENANCE_CONFIG = 'odradek.maintenance.brokers';

export const BALANCER_MODES = ['off', 'advise', 'auto'] as const;
export type BalancerMode = (typeof BALANCER_MODES)[number];

export interface MoveStatus extends PartitionPlacement {
  /** The replicas before the move. */
  readonly from: readonly number[];
  /** Null if unknown. */
  readonly sizeBytes: number | null;
  readonly goal: Goal;
  readonly reason: string;
}

export interface BalancerStatus {
  readonly mode: BalancerMode;
  readonly limits: BalanceLimits;
  /** Why the balancer does not move healthy replicas now, or null. */
  readonly pause: string | null;
  /** Whether a check of the placement is due or running. */
  readonly isChecking: boolean;
  /** Age of the check that found `brokers`, `proposed` and `unmet`. Null before the first one. */
  readonly checkedAgoMs: number | null;
  readonly brokers: readonly BrokerLoad[];
  readonly running: readonly MoveStatus[];
  /** The first of the `proposedCount` moves that have not started. */
  readonly proposed: readonly MoveStatus[];
  readonly proposedCount: number;
  readonly unmet: readonly UnmetGoal[];
  /** In the order in which the brokers entered maintenance. */
  readonly maintenance: readonly number[];
  readonly draining: readonly { readonly id: number; readonly replicaCount: number }[];
  /** Voters that run Kafka or an earlier release, and ignore the balancer and maintenance while active. */
  readonly unsupportedVoters: readonly number[];
}

/** Skips invalid elements, which a Kafka controller accepts. */
export function parseBrokerList(value: string): number[] {
  return value
    .split(',')
    .filter((text) => /^\s*\d+\s*$/.test(text))
    .map(Number);
}
