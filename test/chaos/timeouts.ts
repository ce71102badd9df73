/** Cluster timeouts and the recovery time limits derived from them. */

/** The settings that determine how soon a cluster reacts to a fault. */
export interface Timeouts {
  readonly 'broker.heartbeat.interval.ms': number;
  readonly 'broker.session.timeout.ms': number;
  readonly 'replica.lag.time.max.ms': number;
  readonly 'controller.quorum.fetch.timeout.ms': number;
  readonly 'controller.quorum.election.timeout.ms': number;
  readonly 'controller.quorum.request.timeout.ms': number;
}

/** The defaults of Odradek and Apache Kafka. */
export const DEFAULT_TIMEOUTS: Timeouts = {
  'broker.heartbeat.interval.ms': 2_000,
  'broker.session.timeout.ms': 9_000,
  'replica.lag.time.max.ms': 30_000,
  'controller.quorum.fetch.timeout.ms': 2_000,
  'controller.quorum.election.timeout.ms': 1_000,
  'controller.quorum.request.timeout.ms': 2_000,
};

/** Shorter timeouts that fit more faults into a run. */
export const SHORT_TIMEOUTS: Timeouts = {
  'broker.heartbeat.interval.ms': 1_000,
  'broker.session.timeout.ms': 4_500,
  'replica.lag.time.max.ms': 6_000,
  'controller.quorum.fetch.timeout.ms': 1_000,
  'controller.quorum.election.timeout.ms': 500,
  'controller.quorum.request.timeout.ms': 1_000,
};

/**
 * How the partitions of a faulty broker become writable again: writes are never interrupted, the broker hands
 * over leadership, the controller fences it, or the leaders remove it from their ISRs.
 */
export type Recovery = 'uninterrupted' | 'handover' | 'fencing' | 'isr-shrink';

/** Added to every limit to allow for metadata propagation and for nodes that share CPUs. */
const SLACK_MS = 2_500;

/** Returns the longest acceptable write outage. */
export function outageBoundMs(timeouts: Timeouts, recovery: Recovery): number {
  const heartbeatMs = timeouts['broker.heartbeat.interval.ms'];
  // The faulty node may be the active controller. A leader resigns after 1.5 fetch timeouts, an election
  // timeout is randomized to up to twice its configured value, and one election may end in a split vote.
  const electionMs =
    1.5 * timeouts['controller.quorum.fetch.timeout.ms'] +
    4 * timeouts['controller.quorum.election.timeout.ms'];
  // Sessions are checked eight times per timeout, and follower lag twice.
  const sessionMs = 1.125 * timeouts['broker.session.timeout.ms'];
  const lagMs = 1.5 * timeouts['replica.lag.time.max.ms'];
  switch (recovery) {
    case 'uninterrupted':
      return SLACK_MS;
    case 'handover':
      return SLACK_MS + heartbeatMs;
    case 'fencing':
      return SLACK_MS + electionMs + heartbeatMs + sessionMs;
    case 'isr-shrink':
      return SLACK_MS + electionMs + heartbeatMs + Math.max(sessionMs, lagMs);
  }
}

/** Converts the timeouts to broker settings. */
export function settingsOf(timeouts: Timeouts): Record<string, string> {
  return Object.fromEntries(Object.entries(timeouts).map(([name, ms]) => [name, String(ms)]));
}
