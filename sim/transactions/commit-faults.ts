import type { Random } from '../../src/base/random.ts';
import { partitionFor } from '../../src/coordinator/runtime/partition-for.ts';
import { TRANSACTION_STATE_TOPIC } from '../../src/metadata/topics/internal-topics.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import type { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import type { World } from '../core/world.ts';

/**
 * Faults injected during a commit.
 * - `coordinator-dies`: replication from the coordinator stalls when a commit is requested, and the
 *   coordinator is killed before its decision is replicated.
 * - `follower-dies`: one of the coordinator's followers is killed between the commit decision and its
 *   completion.
 */
export const COMMIT_FAULTS = ['coordinator-dies', 'follower-dies'] as const;

export type CommitFault = (typeof COMMIT_FAULTS)[number];

/** The progress of a commit, as seen by the producer. */
export type CommitStage = 'requested' | 'decided';

const FAULT_PROBABILITY = 0.5;
const STALL_MS = [10, 100] as const;
const DOWN_MS = [50, 1_000, 3_000] as const;
const FETCHER_CLIENT_ID_PREFIX = 'replica-fetcher-';

/**
 * Kills brokers during commits, one at a time. A commit takes only a few milliseconds, so randomly timed
 * faults rarely hit one.
 */
export class CommitFaults {
  readonly #world: World;
  readonly #cluster: ReplicatedCluster;
  readonly #fault: CommitFault;
  readonly #random: Random;
  /** A function that lifts the active fault, or null if no fault is active. */
  #lift: (() => void) | null = null;

  constructor(world: World, cluster: ReplicatedCluster, fault: CommitFault) {
    this.#world = world;
    this.#cluster = cluster;
    this.#fault = fault;
    this.#random = world.random.fork();
  }

  /** Randomly injects a fault, provided that all replicas of the coordinator's partition are in sync. */
  onCommit(transactionalId: string, stage: CommitStage): void {
    const triggerStage = this.#fault === 'coordinator-dies' ? 'requested' : 'decided';
    if (stage !== triggerStage || this.#lift !== null || !this.#random.chance(FAULT_PROBABILITY)) return;
    const { machines, monitor } = this.#cluster;
    const partitions = monitor.image?.topics.byName(TRANSACTION_STATE_TOPIC)?.partitions;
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

  /** Lifts the active fault. */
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
      // Drop the connections so that the stalled responses are never delivered.
      for (const other of nodes) if (other !== node) internet.dropConnections(node.host, other.host);
      this.stop();
      if (node.machine.state !== 'down') this.#kill(node);
    });
  }

  #kill(node: ClusterNode): void {
    const restart = this.#cluster.machines.takeDown(node, 'kill');
    this.#hold(restart, this.#random.below(this.#random.pick(DOWN_MS)), () => this.stop());
  }

  /** Keeps a fault active, and calls `onExpiry` after `durationMs` unless `stop` has lifted it first. */
  #hold(lift: () => void, durationMs: number, onExpiry: () => void): void {
    const { clock } = this.#world;
    this.#lift = lift;
    clock.schedule(clock.monotonicMs() + durationMs, () => {
      if (this.#lift === lift) onExpiry();
    });
  }
}
