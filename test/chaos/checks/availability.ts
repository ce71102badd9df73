/** Availability guarantees that must hold while a majority of the controllers is healthy. */
import type { Fault } from '../faults/fault.ts';
import { outageBoundMs, type Timeouts } from '../timeouts.ts';
import type { Outage } from './write-probes.ts';

/** The injected faults by node id. */
export type Victims = ReadonlyMap<number, Pick<Fault, 'recovery' | 'keepsSession'>>;

/**
 * Returns the longest allowed outage of a partition, or infinity if it need not recover until the fault is
 * healed.
 */
export function allowedOutageMs(replicas: readonly number[], victims: Victims, timeouts: Timeouts): number {
  const [fault, ...others] = replicas.flatMap((id) => victims.get(id) ?? []);
  if (fault === undefined) return outageBoundMs(timeouts, 'uninterrupted');
  // Recovery is guaranteed only if the fault defines a recovery, exactly one replica is faulty, and the
  // partition has a healthy replica.
  if (fault.recovery === null || others.length > 0 || replicas.length === 1) return Number.POSITIVE_INFINITY;
  return outageBoundMs(timeouts, fault.recovery);
}

/** Returns the violated invariants with their details. */
export function availabilityViolations(
  { outages, fenced }: { readonly outages: readonly Outage[]; readonly fenced: ReadonlySet<number> },
  victims: Victims,
  timeouts: Timeouts,
): [invariant: string, detail: string][] {
  const violations: [string, string][] = [];
  for (const id of fenced)
    if (!victims.has(id) || victims.get(id)?.keepsSession)
      violations.push(['no healthy broker is fenced', `broker ${id} was fenced`]);
  for (const { name, replicas, longestMs } of outages) {
    const allowedMs = allowedOutageMs(replicas, victims, timeouts);
    if (longestMs <= allowedMs) continue;
    const invariant = replicas.some((id) => victims.has(id))
      ? 'a partition recovers from a faulty replica in time'
      : 'a partition with healthy replicas stays writable';
    const outage = `accepted no write for ${Math.round(longestMs)} ms (limit: ${allowedMs} ms)`;
    violations.push([invariant, `${name} on brokers ${replicas.join(', ')} ${outage}`]);
  }
  return violations;
}
