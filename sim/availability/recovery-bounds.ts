import type { BrokerConfig } from '../../src/config/broker-config.ts';
import type { NodeFaultKind } from '../cluster/node-fault-kinds.ts';

export type EpisodeKind = NodeFaultKind | 'kill' | 'power';

/** Allowance for round trips, fsyncs and the probe's retry interval. */
const SLACK_MS = 1_000;

/**
 * Returns the longest write outage allowed for a partition with a replica on the faulty node.
 * @param isActiveController whether the fault also affects the active controller
 */
export function recoveryBoundMs(
  kind: EpisodeKind,
  config: Pick<BrokerConfig, 'get'>,
  isActiveController: boolean,
): number {
  const heartbeatMs = config.get('broker.heartbeat.interval.ms');
  const fetchTimeoutMs = config.get('controller.quorum.fetch.timeout.ms');
  const electionMs =
    config.get('controller.quorum.election.timeout.ms') +
    config.get('controller.quorum.election.backoff.max.ms');
  // Worst case: the leader resigns or times out, one election ends in a split vote, and brokers try an
  // unresponsive voter first.
  const failoverMs = isActiveController
    ? 1.5 * fetchTimeoutMs + 2 * electionMs + config.get('controller.quorum.request.timeout.ms')
    : 0;
  // A new controller grants every broker a full session.
  const fencingMs = failoverMs + config.get('broker.session.timeout.ms') + heartbeatMs;
  // Leaders check for lagging followers twice per `replica.lag.time.max.ms`.
  const isrShrinkMs = 1.5 * config.get('replica.lag.time.max.ms');
  switch (kind) {
    // The node hands over leadership voluntarily, so no timeout has to expire.
    case 'graceful-restart':
    case 'data-disk-full':
      return SLACK_MS + (isActiveController ? electionMs : 0);
    // At worst, the broker's session has to expire before its partitions get new leaders.
    case 'idle-connections-dropped':
    case 'kill':
    case 'power':
    case 'freeze':
    case 'data-disk-eio':
    case 'metadata-disk-eio':
    case 'partition-directory-lost':
      return SLACK_MS + fencingMs;
    // The node keeps heartbeating for a while before it gives up.
    case 'metadata-lag':
    case 'metadata-disk-full':
      return SLACK_MS + config.get('broker.session.timeout.ms') + fencingMs;
    // The broker may keep its session, in which case the leader has to remove it from the ISR.
    case 'one-way-partition':
    case 'slow-dns':
    case 'slow-fsync':
      return SLACK_MS + Math.max(fencingMs, failoverMs + isrShrinkMs);
  }
}
