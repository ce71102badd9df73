import type { Random } from '../../src/base/random.ts';
import type { VirtualInternet } from '../virtual/network.ts';
import type { World } from '../core/world.ts';
import type { ClusterNode } from './cluster-node.ts';

const PARTITION_MS = [300, 1_500, 6_000] as const;
const DEPOSED_MS = [3_000, 8_000] as const;
const FROZEN_MS = [200, 1_000, 5_000] as const;
const NORMAL_LATENCY_MS = [0.05, 1.5] as const;
const SLOW_LATENCY_MS = [1, 150] as const;

/** Injects network faults between the machines of a cluster, and freezes machines. */
export class NetworkFaults {
  readonly #world: World;
  readonly #internet: VirtualInternet;
  readonly #nodes: readonly ClusterNode[];
  readonly #hosts: readonly string[];
  readonly #random: Random;
  #isDeposing = false;

  /** @param machines the nodes and the client hosts */
  constructor(
    world: World,
    internet: VirtualInternet,
    machines: { readonly nodes: readonly ClusterNode[]; readonly clients: readonly string[] },
    random: Random,
  ) {
    this.#world = world;
    this.#internet = internet;
    this.#nodes = machines.nodes;
    this.#hosts = [...machines.nodes.map(({ host }) => host), ...machines.clients];
    this.#random = random.fork();
  }

  /**
   * Temporarily partitions a node from one or all other hosts, in one or both directions, or slows down the
   * whole network.
   */
  partition(): void {
    const random = this.#random;
    const internet = this.#internet;
    const kind = random.pick(['slow', 'outbound', 'inbound', 'two-way', 'full', 'full'] as const);
    const { host } = random.pick(this.#nodes);
    const others = this.#hosts.filter((other) => other !== host);
    const peers = kind === 'full' || random.chance(0.3) ? others : [random.pick(others)];
    if (kind === 'slow') {
      this.#world.note('network fault: high latency');
      internet.latencyMs = SLOW_LATENCY_MS;
      this.#after(PARTITION_MS, () => {
        internet.latencyMs = NORMAL_LATENCY_MS;
      });
      return;
    }
    this.#world.note(`network fault: ${kind} partition between ${host} and ${peers.join(' ')}`);
    for (const other of peers) {
      if (kind === 'outbound') internet.block(host, other, 'one-way');
      else if (kind === 'inbound') internet.block(other, host, 'one-way');
      else internet.block(host, other);
    }
    this.#after(PARTITION_MS, () => {
      for (const other of peers) internet.heal(host, other);
    });
  }

  /** Temporarily isolates a node from all other nodes. Clients can still reach it. */
  isolate(): void {
    this.#after(PARTITION_MS, this.#isolate(this.#random.pick(this.#nodes)));
  }

  /**
   * Isolates the active controller for long enough that a successor is elected. It keeps appending in the
   * meantime.
   */
  deposeController(): void {
    const epoch = Math.max(...this.#nodes.map(({ controllerEpoch }) => controllerEpoch));
    const active = this.#nodes.find(({ controllerEpoch }) => controllerEpoch === epoch);
    if (active === undefined || epoch < 0 || this.#isDeposing) return;
    this.#isDeposing = true;
    const heal = this.#isolate(active);
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.between(...DEPOSED_MS), () => {
      this.#isDeposing = false;
      heal();
    });
  }

  /**
   * Partitions a node from all other nodes.
   * @returns a callback that heals the partition
   */
  #isolate({ host }: ClusterNode): () => void {
    const others = this.#nodes.filter((node) => node.host !== host);
    this.#world.note(`network fault: ${host} is isolated from all other nodes`);
    for (const other of others) this.#internet.block(host, other.host);
    return () => {
      for (const other of others) this.#internet.heal(host, other.host);
    };
  }

  /** Temporarily freezes a machine. */
  freeze(): void {
    const { machine } = this.#random.pick(this.#nodes);
    if (machine.state === 'down') return;
    machine.freeze();
    this.#after(FROZEN_MS, () => machine.thaw());
  }

  /** Drops all connections between two machines. */
  dropConnections(): void {
    const { host } = this.#random.pick(this.#nodes);
    const other = this.#random.pick(this.#hosts);
    if (host !== other) this.#internet.dropConnections(host, other);
  }

  /** Lifts all network faults and thaws all machines. */
  lift(): void {
    for (const { machine } of this.#nodes) machine.thaw();
    this.#internet.latencyMs = NORMAL_LATENCY_MS;
    this.#internet.heal();
  }

  /** Runs `step` after a random delay below one of `maxDelaysMs`. */
  #after(maxDelaysMs: readonly number[], step: () => void): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.below(this.#random.pick(maxDelaysMs)), step);
  }
}
