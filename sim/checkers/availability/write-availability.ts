import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/** Covers a few round trips and the retries during a preferred leader election. */
const HEALTHY_WRITE_MS = 1_000;

/**
 * A partition whose replicas are all healthy keeps accepting acks=all writes during a fault. Any other
 * partition with `min.insync.replicas` healthy replicas accepts them again within the fault's recovery bound,
 * while the fault is still active.
 */
export class WriteAvailabilityChecker implements Checker {
  readonly invariant = 'a partition with enough healthy replicas accepts writes in time';
  #fault: Extract<SimulationEvent, { kind: 'fault-injected' }> | null = null;

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'all-healthy') this.#fault = null;
    if (event.kind === 'fault-injected') this.#fault = event;
    if (event.kind !== 'write-pending') return;
    const { partition, replicas, minInsyncReplicas, waitedMs } = event;
    const { fault = 'no fault', unhealthy = [], recoveryMs = 0 } = this.#fault ?? {};
    const healthy = replicas.filter((id) => !unhealthy.includes(id));
    const limitMs = healthy.length === replicas.length ? HEALTHY_WRITE_MS : recoveryMs;
    if (waitedMs <= limitMs || healthy.length < minInsyncReplicas) return;
    throw new Violation(
      this.invariant,
      `${partition} on brokers ${replicas.join(',')} accepted no writes for more than ${limitMs} ms ` +
        `during ${fault} on ${unhealthy.join(' and ') || 'no node'}`,
    );
  }
}
