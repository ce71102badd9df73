import type { Random } from '../../src/base/random.ts';
import { partitionFor } from '../../src/coordinator/runtime/partition-for.ts';
import { TRANSACTION_STATE_TOPIC } from '../../src/metadata/internal-topics.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import type { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import type { World } from '../world.ts';

/**
 * - `coordinator-dies`: followers stop receiving from the coordinator as a commit is requested, and it is
 *   killed with a decision that only it has.
 * - `follower-dies`: a follower of the coordinator is killed between a decision and its completion.
 */
export const COMMIT_FAULTS = ['coordinator-dies', 'follower-dies'] as const;

/** One of `COMMIT_FAULTS`. */
export type CommitFault = (typeof COMMIT_FAULTS)[number];

/** How far a commit is, as its producer sees it. */
export type CommitStage = 'requested' | 'decided';

const SHARE_OF_COMMITS = 0.5;
const STALL_MS = [10, 100] as const;
const DOWN_MS = [50, 1_000, 3_000] as const;
const FETCHER_CLIENT_ID_PREFIX = 'replica-fetcher-';

/**
 * Kills brokers during commits, one at a time. A commit takes a few milliseconds, so faults at random times
 * hardly ever meet one.
 */
export class CommitFaults {
  readonly #world: World;
  readonly #cluster: ReplicatedCluster;
  readonly #fault: CommitFault;
  readonly #random: Random;
  /** Lifts the fault in effect; null without one. */
  #lift: (() => void) | null = null;

  constructor(world: World, cluster: ReplicatedCluster, fault: CommitFault) {
    this.#world = world;
    this.#cluster = cluster;
    this.#fault = fault;
    this.#random = world.random.fork();
  }

  /** May start a fault, if the coordinator's partition has all replicas in sync. */
  onCommit(transactionalId: string, stage: CommitStage): void {
    const dueStage = this.#fault === 'coordinator-dies' ? 'requested' : 'decided';
    if (stage !== dueStage || this.#lift !== null || !this.#random.chance(SHARE_OF_COMMITS)) return;
    const { machines, watch } = this.#cluster;
    const partitions = watch.image?.topics.byName(TRANSACTION_STATE_TOPIC)?.partitions;
    const state = partitions?.get(partitionFor(transactionalId, partitions.size));
    if (state === undefined || state.isr.length < state.replicas.length) return;
    const followers = state.isr.filter((id) => id !== state.leader);
    const victimId = stage === 'requested' ? state.leader : this.#random.pick(followers);
    const victim = machines.nodes.find(({ id }) => id === victimId);
    if (victim?.machine.state !== 'up') return;
    this.#world.note(`fault on ${victim.host} during a commit of ${transactionalId}: ${this.#fault}`);
    if (stage === 'requested') this.#stallAndKill(victim);
    else this.#kill(victim);
  }

  /** Lifts the fault in effect. */
  stop(): void {
    this.#lift?.();
    this.#lift = null;
  }

  #stallAndKill(node: ClusterNode): void {
    const { internet, nodes } = this.#cluster.machines;
    const resume = internet.stallResponses(
      (clientId, server) => server === node.host && clientId.startsWith(FETCHER_CLIENT_ID_PREFIX),
    );
    this.#hold(resume, this.#random.between(...STALL_MS), () => {
      // The stalled responses must not arrive after all.
      for (const other of nodes) if (other !== node) internet.dropConnections(node.host, other.host);
      this.stop();
      if (node.machine.state !== 'down') this.#kill(node);
    });
  }

  #kill(node: ClusterNode): void {
    const restart = this.#cluster.machines.takeDown(node, 'kill');
    this.#hold(restart, this.#random.below(this.#random.pick(DOWN_MS)), () => this.stop());
  }

  /** Keeps a fault in effect, and calls `then` after `durationMs` unless `stop` has lifted it. */
  #hold(lift: () => void, durationMs: number, then: () => void): void {
    const { clock } = this.#world;
    this.#lift = lift;
    clock.schedule(clock.monotonicMs() + durationMs, () => {
      if (this.#lift === lift) then();
    });
  }
}
