import type { BrokerConfig } from '../../src/config/broker-config.ts';
import type { NodeFaultKind } from '../cluster/node-fault-kinds.ts';

/** A node fault, or a crash. */
export type EpisodeKind = NodeFaultKind | 'kill' | 'power';

/** Round trips, fsyncs and the probe's own retry interval. */
const SLACK_MS = 1_000;

/**
 * Longest write outage of a partition with a replica on a node that has this fault.
 * @param isActiveController whether the fault also hits the active controller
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
  // The leader resigns or is given up, one election is split, and brokers ask a silent voter first.
  const failoverMs = isActiveController
    ? 1.5 * fetchTimeoutMs + 2 * electionMs + config.get('controller.quorum.request.timeout.ms')
    : 0;
  // A new controller grants every broker a full session.
  const fencingMs = failoverMs + config.get('broker.session.timeout.ms') + heartbeatMs;
  // Leaders look for lagging followers twice per `replica.lag.time.max.ms`.
  const isrShrinkMs = 1.5 * config.get('replica.lag.time.max.ms');
  switch (kind) {
    // The node hands over by itself, so no timeout has to expire.
    case 'graceful-restart':
    case 'data-disk-full':
      return SLACK_MS + (isActiveController ? electionMs : 0);
    case 'idle-connections-dropped':
    case 'kill':
    case 'power':
    case 'freeze':
    case 'data-disk-eio':
    case 'metadata-disk-eio':
    case 'partition-directory-lost':
      return SLACK_MS + fencingMs;
    // The node goes on heartbeating for a while before it gives up.
    case 'metadata-lag':
    case 'metadata-disk-full':
      return SLACK_MS + config.get('broker.session.timeout.ms') + fencingMs;
    // The broker may keep its session, which leaves it to the leader to drop it from the ISR.
    case 'one-way-partition':
    case 'slow-dns':
    case 'slow-fsync':
      return SLACK_MS + Math.max(fencingMs, failoverMs + isrShrinkMs);
  }
}
