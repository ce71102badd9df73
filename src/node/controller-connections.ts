import type { Logger } from '../base/logger.ts';
import { limitRepeats } from '../base/repeat-limiter.ts';
import type { ControllerChannels } from '../broker/cluster/controller-link.ts';
import {
  type ControllerLocation,
  ControllerRequestSender,
} from '../broker/cluster/controller-request-sender.ts';
import type { PeerConnections } from '../client/connection/peer-connections.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Clock } from '../io/clock.ts';

const WARNING_LIMITS = { maxPerInterval: 10, intervalMs: 10_000 };

export interface ControllerConnectionsOptions {
  readonly config: BrokerConfig;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly leader: () => ControllerLocation;
  readonly createPeerConnections: (purpose: string, requestTimeoutMs: number) => PeerConnections;
}

/**
 * A node's connections to the active controller. The controller handles the requests of a connection one at a
 * time, so each kind of traffic has a separate connection with a suitable timeout.
 */
export class ControllerConnections implements ControllerChannels {
  readonly heartbeats: ControllerRequestSender;
  readonly internal: ControllerRequestSender;
  readonly forwarding: ControllerRequestSender;
  /** Rate-limited, because clients can trigger request failures at will. */
  readonly logger: Logger;

  constructor({ config, clock, logger, leader, createPeerConnections }: ControllerConnectionsOptions) {
    const rateLimitedLogger = limitRepeats(logger, {
      ...WARNING_LIMITS,
      monotonicMs: () => clock.monotonicMs(),
    }).logger;
    this.logger = rateLimitedLogger;
    const channel = (purpose: string, attemptTimeoutMs: number, timeoutMs: number): ControllerRequestSender =>
      new ControllerRequestSender({
        leader,
        clock,
        logger: rateLimitedLogger,
        peerConnections: createPeerConnections(purpose, attemptTimeoutMs),
        timeoutMs,
      });
    const sessionMs = config.get('broker.session.timeout.ms');
    const requestMs = config.get('request.timeout.ms');
    // A very short interval must still leave time to connect, authenticate and commit.
    const heartbeatMs = Math.max(config.get('broker.heartbeat.interval.ms'), sessionMs / 5);
    this.heartbeats = channel('heartbeat', heartbeatMs, heartbeatMs);
    // Short attempts leave time to retry within the request timeout if the controller stops responding.
    this.internal = channel('alter-partition', Math.min(requestMs, 2 * heartbeatMs), requestMs);
    this.forwarding = channel('forwarding', requestMs, requestMs);
  }

  /** Makes each sender check whether the active controller has changed. */
  followLeader(): void {
    for (const channel of [this.heartbeats, this.internal, this.forwarding]) channel.checkLeaderChange();
  }

  close(): void {
    for (const channel of [this.heartbeats, this.internal, this.forwarding]) channel.close();
  }
}
