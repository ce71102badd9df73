import { Admin } from '../../src/client/admin.ts';
import { UNSECURED } from '../../src/security/peer-security.ts';
import { ClusterMachines, type UncleanStop } from '../cluster/cluster-machines.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { securityOf } from '../cluster/cluster-security.ts';
import type { World } from '../world.ts';
import { type ClientHost, clientHost } from './client-host.ts';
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
import { ReplicaWatch } from './replica-watch.ts';
import type { ReplicatedTopicPlan, ReplicationScenario } from './replication-scenario.ts';

const CREATE_LIMIT_MS = 60_000;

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
  Partial<Pick<ReplicationScenario, 'damageEveryMs' | 'bootstrapRecords'>> & {
    /** If set, clients must authenticate and a user without ACLs periodically attempts requests. */
    readonly security?: { readonly intrudesEveryMs: number };
    /** If set, the run also has a compacted topic. */
    readonly compaction?: CompactionPlan;
  };

export function topicConfigs(topic: ReplicatedTopicPlan): Record<string, string> {
  return {
    'min.insync.replicas': String(topic.minInsyncReplicas),
    'unclean.leader.election.enable': String(topic.hasUncleanElections),
  };
}

/**
 * A cluster with replicated topics. It keeps faults within the scenario's limits and monitors all replicas.
 */
export class ReplicatedCluster {
  readonly machines: ClusterMachines;
  readonly watch: ReplicaWatch;
  readonly #world: World;
  readonly #plan: ReplicatedClusterPlan;
  readonly #budget = new FaultBudget();
  readonly #promised: ReadonlyMap<string, number>;
  #compacted: CompactedTopicWriter | null = null;

  /**
   * @param durableTopics `min.insync.replicas` of each topic that must not lose data
   * @param clients client hosts, which network partitions can also affect
   */
  constructor(
    world: World,
    plan: ReplicatedClusterPlan,
    promised: ReadonlyMap<string, number>,
    clients: readonly string[],
  ) {
    this.#world = world;
    this.#plan = plan;
    this.#promised = new Map([...promised, [COMPACTED_TOPIC, COMPACTED_MIN_INSYNC_REPLICAS]]);
    this.machines = new ClusterMachines(world, plan, clients, {
      mayStop: (node, kind) => this.#mayStop(node, kind),
      onCrash: (node, kind) => this.watch.ended(node.id, kind !== 'kill'),
      onDataLoss: (node) => this.watch.ended(node.id, true),
      look: () => this.#look(),
    });
    this.watch = new ReplicaWatch(world, this.machines.nodes);
  }

  /** Creates a client host. */
  host(name: string): ClientHost {
    const { brokers, internet } = this.machines;
    return clientHost(this.#world, internet, name, {
      brokers,
      requestTimeoutMs: this.#plan.requestTimeoutMs,
      meetsDamage: (this.#plan.damageEveryMs ?? 0) > 0,
      security: this.#plan.security === undefined ? UNSECURED : securityOf('app'),
    });
  }

  /** Creates the scenario's topics once all nodes are up, then starts the clients added by `withVariants`. */
  async createTopics({ ports, options }: ClientHost): Promise<void> {
    const admin = new Admin(ports, { ...options, timeoutMs: CREATE_LIMIT_MS });
    await this.machines.expect(() => this.machines.findUnhealed());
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
    await this.machines.drive(() => isDone, CREATE_LIMIT_MS);
    admin.close();
    this.#startVariantClients();
  }

  /** Some topics may already exist from the bootstrap records. */
  #missingTopics() {
    const { topics, compaction, replicationFactor } = this.#plan;
    const wanted = topics.map((topic) => ({
      name: topic.name,
      numPartitions: topic.partitions,
      configs: topicConfigs(topic),
    }));
    if (compaction !== undefined)
      wanted.push({ name: COMPACTED_TOPIC, numPartitions: 1, configs: compactedTopicConfigs(compaction) });
    const existing = this.machines.nodes[0]?.image?.topics;
    return wanted
      .filter(({ name }) => existing?.byName(name) === undefined)
      .map((topic) => ({ ...topic, replicationFactor }));
  }

  #startVariantClients(): void {
    const { security, compaction, topics } = this.#plan;
    if (compaction !== undefined) {
      this.#compacted = new CompactedTopicWriter(compaction, this.host('compacted-writer'));
      this.#compacted.start();
    }
    if (security === undefined) return;
    const host = this.host('intruder');
    const intruder = new Intruder(host, this.machines.brokers);
    this.machines.every(
      security.intrudesEveryMs,
      () => intruder.attempt(host.random.pick(topics).name),
      host.random,
    );
  }

  /**
   * Describes a partition that is leaderless, under-replicated or being reassigned, or returns null if there
   * is none.
   */
  findOutOfSync(): string | null {
    for (const topic of this.watch.image?.topics.all() ?? [])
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
  findBehind(readers: readonly Reader[]): string | null {
    for (const reader of readers) {
      const { topic, partitions } = reader.plan;
      for (let partition = 0; partition < partitions; partition++) {
        const name = `${topic}-${partition}`;
        const [position, endOffset] = [reader.position(partition), this.watch.endOffset(name)];
        if (position < endOffset)
          return `${reader.name} is at offset ${position} of ${name}, which ends at ${endOffset}`;
      }
    }
    return null;
  }

  /** Reads every topic from the beginning with a new reader and reports its contents to the checkers. */
  async audit(auditor: ClientHost, isCommitted = false, topics = this.#plan.topics): Promise<void> {
    for (const topic of topics) {
      const found = Array.from({ length: topic.partitions }, (): ReadRecord[] => []);
      const plan = {
        topic: topic.name,
        partitions: topic.partitions,
        maxWaitMs: 100,
        maxBytes: 1_048_576,
        pauseMs: 1,
        isReset: false,
        isCommitted,
      };
      const reader = new Reader(plan, auditor, (partition, records) => {
        found[partition]?.push(...records);
      });
      reader.start();
      await this.machines.expect(() => this.findBehind([reader]));
      reader.stop();
      for (const [partition, records] of found.entries())
        this.#world.emit({ kind: 'audit', partition: `${topic.name}-${partition}`, start: 0, records });
    }
    if (this.#compacted !== null) await this.#auditCompacted(this.#compacted);
  }

  async #auditCompacted(writer: CompactedTopicWriter): Promise<void> {
    const registration = () => this.watch.image?.topics.byName(COMPACTED_TOPIC)?.partitions.get(0);
    const replicas = () =>
      this.machines.nodes.flatMap((node) => {
        const log = node.machine.broker?.partition(COMPACTED_TOPIC, 0)?.log ?? null;
        return log !== null && registration()?.replicas.includes(node.id) === true ? [{ node, log }] : [];
      });
    writer.drain();
    await this.machines.expect(() => {
      const ends = replicas().map(({ log }) => log.logEndOffset);
      const isCaughtUp = ends.length === registration()?.replicas.length && new Set(ends).size === 1;
      return writer.isDrained && isCaughtUp
        ? null
        : `the replicas of ${COMPACTED_TOPIC} end at ${ends.join(', ')}`;
    });
    if (this.#world.failure === null) writer.audit(replicas());
  }

  // Fault budget

  #mayStop(node: ClusterNode, kind: UncleanStop): boolean {
    if (this.#plan.losses !== 'losses' || !node.plan.isBroker) return true;
    const isAllowed = this.#budget.spend(node.id, this.#budgeted());
    if (isAllowed) this.#world.note(`${node.host} is allowed to crash: ${kind}`);
    return isAllowed;
  }

  #budgeted(): BudgetedPartition[] {
    const partitions: BudgetedPartition[] = [];
    for (const topic of this.watch.image?.topics.all() ?? []) {
      const minInsyncReplicas = this.#promised.get(topic.name);
      if (minInsyncReplicas === undefined) continue;
      for (const [id, { replicas, isr }] of topic.partitions)
        partitions.push({ name: `${topic.name}-${id}`, replicas, isr, minInsyncReplicas });
    }
    return partitions;
  }

  #look(): void {
    for (const node of this.watch.look()) this.#budget.returned(node);
    if (this.#plan.losses === 'losses') this.#budget.renew(this.#budgeted());
  }
}
