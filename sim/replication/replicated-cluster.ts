import { Admin } from '../../src/client/admin/admin.ts';
import { UNSECURED } from '../../src/security/peer-security.ts';
import { ClusterMachines, type UncleanStop } from '../cluster/cluster-machines.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { clientSecurityFor } from '../cluster/cluster-security.ts';
import { resolveAmbiguousElections } from '../cluster/election-operator.ts';
import type { World } from '../core/world.ts';
import { type ClientHost, createClientHost } from './client-host.ts';
import {
  COMPACTED_MIN_INSYNC_REPLICAS,
  COMPACTED_TOPIC,
  compactedTopicConfigs,
  CompactedTopicWriter,
  type CompactionPlan,
} from './compacted-topic.ts';
import { type BudgetedPartition, FaultBudget } from './fault-budget.ts';
import { Intruder } from './intruder.ts';
import { Reader, type ReadRecord } from './reader.ts';
import { ReplicaMonitor } from './replica-monitor.ts';
import type { ReplicatedTopicPlan, ReplicationScenario } from './replication-scenario.ts';

const CREATE_TIMEOUT_MS = 60_000;

/** The scenario parameters that a replicated cluster needs. */
export type ReplicatedClusterPlan = Pick<
  ReplicationScenario,
  | 'nodes'
  | 'hasDynamicVoters'
  | 'features'
  | 'faults'
  | 'settings'
  | 'losses'
  | 'topics'
  | 'replicationFactor'
  | 'requestTimeoutMs'
> &
  Partial<Pick<ReplicationScenario, 'corruptionEveryMs' | 'bootstrapRecords' | 'checkStride'>> & {
    /** Distinguishes the client hosts of several clusters. */
    readonly clientPrefix?: string;
    /** If set, clients must authenticate and a user without ACLs periodically attempts requests. */
    readonly security?: { readonly intruderEveryMs: number };
    /** If set, the run also has a compacted topic. */
    readonly compaction?: CompactionPlan;
  };

export function topicConfigs(topic: ReplicatedTopicPlan): Record<string, string> {
  return {
    'min.insync.replicas': String(topic.minInsyncReplicas),
    'unclean.leader.election.enable': String(topic.hasUncleanElections),
    ...topic.configs,
  };
}

/**
 * A cluster with replicated topics. It keeps faults within the scenario's limits and monitors all replicas.
 */
export class ReplicatedCluster {
  readonly machines: ClusterMachines;
  readonly monitor: ReplicaMonitor;
  readonly #world: World;
  readonly #plan: ReplicatedClusterPlan;
  readonly #budget = new FaultBudget();
  readonly #durableTopics: ReadonlyMap<string, number>;
  #compacted: CompactedTopicWriter | null = null;

  /**
   * @param durableTopics `min.insync.replicas` of each topic that must not lose data
   * @param clients client hosts, which network partitions can also affect
   */
  constructor(
    world: World,
    plan: ReplicatedClusterPlan,
    durableTopics: ReadonlyMap<string, number>,
    clients: readonly string[],
  ) {
    this.#world = world;
    this.#plan = plan;
    this.#durableTopics = new Map([...durableTopics, [COMPACTED_TOPIC, COMPACTED_MIN_INSYNC_REPLICAS]]);
    this.machines = new ClusterMachines(world, plan, clients, {
      canCrash: (node, kind) => this.#canCrash(node, kind),
      onCrash: (node, kind) => this.monitor.onUncleanShutdown(node.id, kind !== 'kill'),
      onDataLoss: (node) => this.monitor.onUncleanShutdown(node.id, true),
      inspect: () => this.#inspect(),
    });
    this.monitor = new ReplicaMonitor(world, this.machines.nodes);
    resolveAmbiguousElections(world, this.machines, () => this.createHost('election-operator'));
  }

  /** Creates a client host. */
  createHost(name: string): ClientHost {
    const { brokers, internet } = this.machines;
    return createClientHost(this.#world, internet, (this.#plan.clientPrefix ?? '') + name, {
      brokers,
      requestTimeoutMs: this.#plan.requestTimeoutMs,
      expectsCorruption: (this.#plan.corruptionEveryMs ?? 0) > 0,
      security: this.#plan.security === undefined ? UNSECURED : clientSecurityFor('app'),
    });
  }

  /** Creates the scenario's topics once all nodes are up, then starts the clients added by `withVariants`. */
  async createTopics({ ports, options }: ClientHost): Promise<void> {
    const admin = new Admin(ports, { ...options, timeoutMs: CREATE_TIMEOUT_MS });
    await this.machines.expectEventually(() => this.machines.findHealthProblem());
    const topics = this.#missingTopics();
    let isDone = false;
    admin.createTopics(topics).then(
      (outcomes) => {
        const error = outcomes.find((outcome) => outcome.error !== null)?.error;
        if (error) this.#world.fail(error);
        isDone = true;
      },
      (error: Error) => this.#world.fail(error),
    );
    await this.machines.drive(() => isDone, CREATE_TIMEOUT_MS);
    admin.close();
    this.#startVariantClients();
  }

  /** Returns the topics that still have to be created. Some may already exist from the bootstrap records. */
  #missingTopics() {
    const { topics, compaction, replicationFactor } = this.#plan;
    const required = topics.map((topic) => ({
      name: topic.name,
      numPartitions: topic.partitions,
      configs: topicConfigs(topic),
    }));
    if (compaction !== undefined)
      required.push({ name: COMPACTED_TOPIC, numPartitions: 1, configs: compactedTopicConfigs(compaction) });
    const existing = this.machines.nodes[0]?.image?.topics;
    return required
      .filter(({ name }) => existing?.byName(name) === undefined)
      .map((topic) => ({ ...topic, replicationFactor }));
  }

  #startVariantClients(): void {
    const { security, compaction, topics } = this.#plan;
    if (compaction !== undefined) {
      this.#compacted = new CompactedTopicWriter(compaction, this.createHost('compacted-writer'));
      this.#compacted.start();
    }
    if (security === undefined) return;
    const intruderHost = this.createHost('intruder');
    const intruder = new Intruder(intruderHost, this.machines.brokers);
    this.machines.repeatUntilHealed(
      security.intruderEveryMs,
      () => intruder.attempt(intruderHost.random.pick(topics).name),
      intruderHost.random,
    );
  }

  /**
   * Describes a partition that is leaderless, under-replicated or being reassigned, or returns null if there
   * is none.
   */
  findOutOfSync(): string | null {
    for (const topic of this.monitor.image?.topics.all() ?? [])
      for (const [id, { leader, isr, replicas, addingReplicas, removingReplicas }] of topic.partitions) {
        if (leader < 0 || isr.length < replicas.length)
          return (
            `${topic.name}-${id} has leader ${leader}, ISR ${isr.join(' and ')}, replicas ` +
            `${replicas.join(' and ')}`
          );
        if (addingReplicas.length + removingReplicas.length > 0)
          return `${topic.name}-${id} is in sync but its reassignment has not completed`;
      }
    return null;
  }

  /** Describes a reader that has not reached the log end, or returns null if there is none. */
  findLaggingReader(readers: readonly Reader[]): string | null {
    for (const reader of readers) {
      const { topic, partitions } = reader.plan;
      for (let partition = 0; partition < partitions; partition++) {
        const name = `${topic}-${partition}`;
        const [position, endOffset] = [reader.position(partition), this.monitor.endOffset(name)];
        if (position < endOffset)
          return `${reader.name} is at offset ${position} of ${name}, which ends at ${endOffset}`;
      }
    }
    return null;
  }

  /**
   * Reads each of `topics` from the beginning with a new reader and reports its contents to the checkers.
   * Then audits the compacted topic, if there is one.
   */
  async audit(auditor: ClientHost, readCommitted = false, topics = this.#plan.topics): Promise<void> {
    for (const topic of topics) {
      const found = Array.from({ length: topic.partitions }, (): ReadRecord[] => []);
      const plan = {
        topic: topic.name,
        partitions: topic.partitions,
        maxWaitMs: 100,
        maxBytes: 1_048_576,
        pauseMs: 1,
        resetsOffset: false,
        readCommitted,
      };
      const reader = new Reader(plan, auditor, (partition, records) => {
        found[partition]?.push(...records);
      });
      reader.start();
      await this.machines.expectEventually(() => this.findLaggingReader([reader]));
      reader.stop();
      for (const [partition, records] of found.entries())
        this.#world.emit({ kind: 'audit', partition: `${topic.name}-${partition}`, start: 0, records });
    }
    if (this.#compacted !== null) await this.#auditCompacted(this.#compacted);
  }

  async #auditCompacted(writer: CompactedTopicWriter): Promise<void> {
    const registration = () => this.monitor.image?.topics.byName(COMPACTED_TOPIC)?.partitions.get(0);
    const replicas = () =>
      this.machines.nodes.flatMap((node) => {
        const log = node.machine.broker?.partition(COMPACTED_TOPIC, 0)?.log ?? null;
        return log !== null && registration()?.replicas.includes(node.id) === true ? [{ node, log }] : [];
      });
    writer.drain();
    await this.machines.expectEventually(() => {
      const endOffsets = replicas().map(({ log }) => log.logEndOffset);
      const isCaughtUp =
        endOffsets.length === registration()?.replicas.length && new Set(endOffsets).size === 1;
      return writer.isDrained && isCaughtUp
        ? null
        : `the replicas of ${COMPACTED_TOPIC} end at ${endOffsets.join(', ')}`;
    });
    if (this.#world.failure === null) writer.audit(replicas());
  }

  // Fault budget

  #canCrash(node: ClusterNode, kind: UncleanStop): boolean {
    // Only this loss model limits crashes, and only those of brokers.
    if (this.#plan.losses !== 'losses' || !node.plan.isBroker) return true;
    const isAllowed = this.#budget.trySpend(node.id, this.#budgetedPartitions());
    if (isAllowed) this.#world.note(`${node.host} is allowed to crash: ${kind}`);
    return isAllowed;
  }

  #budgetedPartitions(): BudgetedPartition[] {
    const partitions: BudgetedPartition[] = [];
    for (const topic of this.monitor.image?.topics.all() ?? []) {
      const minInsyncReplicas = this.#durableTopics.get(topic.name);
      if (minInsyncReplicas === undefined) continue;
      for (const [id, { replicas, isr }] of topic.partitions)
        partitions.push({ name: `${topic.name}-${id}`, replicas, isr, minInsyncReplicas });
    }
    return partitions;
  }

  #inspect(): void {
    const reregistered = this.monitor.refresh();
    // A node that restarted on a failed disk stays charged, because it will be killed again.
    for (const { id, machine } of this.machines.nodes)
      if (reregistered.includes(id) && !machine.hadDiskFault) this.#budget.onReregistered(id);
    if (this.#plan.losses === 'losses') this.#budget.renew(this.#budgetedPartitions());
  }
}
