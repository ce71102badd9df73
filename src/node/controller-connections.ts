import type { Logger } from '../base/logger.ts';
import { limitRepeats } from '../base/repeat-limiter.ts';
import type { ControllerLanes } from '../broker/cluster/controller-link.ts';
import { type LeaderPlace, LeaderRequests } from '../broker/cluster/leader-requests.ts';
import type { PeerLinks } from '../client/peer-links.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Clock } from '../io/clock.ts';

const WARNINGS = { maxPerInterval: 10, intervalMs: 10_000 };

export interface ControllerConnectionsOptions {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly leader: () => LeaderPlace;
  readonly links: (purpose: string, requestTimeoutMs: number) => PeerLinks;
}

/**
 * A node's connections to the active controller. The controller handles the requests of a connection one at a
 * time, so each kind of traffic has a separate connection with a suitable timeout.
 */
export class ControllerConnections implements ControllerLanes {
  readonly heartbeats: LeaderRequests;
  readonly own: LeaderRequests;
  readonly forwarding: LeaderRequests;
  /** Rate-limited, because clients can trigger request failures at will. */
  readonly logger: Logger;

  constructor({ config, clock, logger, leader, links }: ControllerConnectionsOptions) {
    const limited = limitRepeats(logger, { ...WARNINGS, monotonicMs: () => clock.monotonicMs() }).logger;
    this.logger = limited;
    const lane = (purpose: string, attemptMs: number, timeoutMs: number): LeaderRequests =>
      new LeaderRequests({ leader, clock, logger: limited, links: links(purpose, attemptMs), timeoutMs });
    const sessionMs = config.get('broker.session.timeout.ms');
    const requestMs = config.get('request.timeout.ms');
    // A very short interval must still leave time to connect, authenticate and commit.
    const heartbeatMs = Math.max(config.get('broker.heartbeat.interval.ms'), sessionMs / 5);
    this.heartbeats = lane('heartbeat', heartbeatMs, heartbeatMs);
    this.own = lane('alter-partition', Math.min(requestMs, 2 * heartbeatMs), requestMs);
    this.forwarding = lane('forwarding', requestMs, requestMs);
  }

  /** See `LeaderRequests.followLeader`. */
  followLeader(): void {
    for (const lane of [this.heartbeats, this.own, this.forwarding]) lane.followLeader();
  }

  close(): void {
    for (const lane of [this.heartbeats, this.own, this.forwarding]) lane.close();
  }
}
