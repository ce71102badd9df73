import type { Random } from '../../src/base/random.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import type { PeerSecurity } from '../../src/security/peer-security.ts';
import type { VirtualInternet } from '../virtual/network.ts';
import { VirtualCompute } from '../virtual/compute.ts';
import type { World } from '../core/world.ts';
import { BROKER_PORT } from '../cluster/cluster-node.ts';

/** A client's simulated machine, with its connection settings and timeouts. */
export interface ClientHost {
  readonly name: string;
  readonly world: World;
  readonly ports: ClientPorts;
  readonly random: Random;
  /** Whether the client may temporarily receive corrupt records. */
  readonly expectsCorruption: boolean;
  readonly options: {
    readonly bootstrap: readonly string[];
    readonly clientId: string;
    readonly requestTimeoutMs: number;
    readonly retryBackoffMs: number;
    readonly security: PeerSecurity;
  };
}

export function createClientHost(
  world: World,
  internet: VirtualInternet,
  name: string,
  config: {
    readonly brokers: readonly string[];
    readonly requestTimeoutMs: number;
    readonly expectsCorruption: boolean;
    readonly security: PeerSecurity;
  },
): ClientHost {
  const clock = world.clock.forHost();
  const random = world.random.fork();
  return {
    name,
    world,
    random,
    expectsCorruption: config.expectsCorruption,
    ports: { network: internet.host(name), clock, compute: new VirtualCompute(clock), random: random.fork() },
    options: {
      bootstrap: config.brokers.map((broker) => `${broker}:${BROKER_PORT}`),
      clientId: name,
      requestTimeoutMs: config.requestTimeoutMs,
      retryBackoffMs: Math.max(50, config.requestTimeoutMs / 60),
      security: config.security,
    },
  };
}

/** Calls `step` after a random delay of up to twice `meanMs`. */
export function scheduleRandomly({ world, random }: ClientHost, meanMs: number, step: () => void): void {
  world.clock.schedule(world.clock.monotonicMs() + random.below(2 * meanMs * 1000 + 1) / 1000, step);
}
