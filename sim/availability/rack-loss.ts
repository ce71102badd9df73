import type { Random } from '../../src/base/random.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import type { World } from '../core/world.ts';
import type { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import type { ReplicatedTopicPlan } from '../replication/replication-scenario.ts';
import { BURST_MS, ClusterProbes } from './cluster-probes.ts';
import type { RackLossPlan } from './rack-loss-plan.ts';
import { recoveryBoundMs } from './recovery-bounds.ts';

/**
 * Takes one rack of a healthy cluster down under load and brings it back. The rack stays down beyond the
 * recovery bound, so every partition has to accept writes again without it.
 */
export class RackLoss {
  readonly #world: World;
  readonly #cluster: ReplicatedCluster;
  readonly #random: Random;
  readonly #probes: ClusterProbes;

  constructor(world: World, cluster: ReplicatedCluster, topics: readonly ReplicatedTopicPlan[]) {
    this.#world = world;
    this.#cluster = cluster;
    this.#random = world.random.fork();
    this.#probes = new ClusterProbes(world, cluster, topics);
  }

  async run(plan: RackLossPlan): Promise<void> {
    await this.#probes.awaitRecovery();
    if (this.#world.failure === null) await this.#loseRack(plan);
    await this.#probes.awaitRecovery();
    await this.#cluster.machines.expectEventually(() => this.#findDisplacedLeader());
    this.#probes.stop();
  }

  async #loseRack({ fault, hasActiveController, extraDownMs }: RackLossPlan): Promise<void> {
    const { machines } = this.#cluster;
    const { nodes, activeController } = machines;
    const candidates = nodes.filter(
      ({ plan }) => (plan.rack === activeController.plan.rack) === hasActiveController,
    );
    const { rack } = this.#random.pick(candidates).plan;
    const lost = nodes.filter(({ plan }) => plan.rack === rack);
    this.#probes.burst();
    await machines.runFor(this.#random.below(BURST_MS));
    const restore = fault === 'power' ? this.#cutPower(lost) : this.#partition(lost, fault === 'partition');
    // To the rest of the cluster, a partitioned rack is indistinguishable from one without power.
    const recoveryMs = recoveryBoundMs('power', activeController.machine.config, hasActiveController);
    this.#world.emit({
      kind: 'fault-injected',
      fault: `rack ${fault}`,
      unhealthy: lost.map(({ id }) => id),
      recoveryMs,
    });
    await machines.runFor(recoveryMs + extraDownMs);
    this.#world.note(`${rack} returns`);
    restore();
  }

  /** Returns a callback that restarts the nodes. */
  #cutPower(lost: readonly ClusterNode[]): () => void {
    const restarts = lost.map((node) => this.#cluster.machines.takeDown(node, 'power'));
    return () => {
      for (const restart of restarts) restart();
    };
  }

  /** Returns a callback that heals the partition. Links within the rack keep working. */
  #partition(lost: readonly ClusterNode[], includesClients: boolean): () => void {
    const { nodes, internet } = this.#cluster.machines;
    const hosts = includesClients ? internet.hostNames : nodes.map(({ host }) => host);
    const outside = hosts.filter((other) => !lost.some(({ host }) => host === other));
    for (const { host, machine } of lost) {
      machine.logCheck.recordFault('no-quorum');
      for (const other of outside) internet.block(host, other);
    }
    return () => internet.heal();
  }

  /** Describes a partition that its preferred replica does not lead, or returns null if there is none. */
  #findDisplacedLeader(): string | null {
    for (const { name, partitions } of this.#cluster.monitor.image?.topics.all() ?? [])
      for (const [index, { leader, replicas }] of partitions)
        if (leader !== replicas[0])
          return `${name}-${index} has leader ${leader} instead of its preferred leader ${replicas[0]}`;
    return null;
  }
}
