import { Admin } from '../../src/client/admin/admin.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { type ClientHost, scheduleRandomly } from '../replication/client-host.ts';
import type { ReplicatedTopicPlan } from '../replication/replication-scenario.ts';

const CREATE_TIMEOUT_MS = 1_000;

/** Topics to create while faults are being injected. */
export interface NewTopicsPlan {
  /** The topics in creation order. Each has one partition. */
  readonly topics: readonly ReplicatedTopicPlan[];
  /** With fewer replicas than brokers, a lagging broker does not necessarily block writes. */
  readonly replicationFactor: number;
  /** Mean time between topic creations. */
  readonly everyMs: number;
}

/** Keeps creating topics, so that producers use partitions that some brokers do not know about yet. */
export class TopicCreator {
  /** Topics whose creation was acknowledged, oldest first. */
  readonly created: ReplicatedTopicPlan[] = [];
  readonly #plan: NewTopicsPlan;
  readonly #host: ClientHost;
  #isStopped = false;

  constructor(plan: NewTopicsPlan, host: ClientHost) {
    this.#plan = plan;
    this.#host = host;
  }

  start(): void {
    this.#createFrom(0);
  }

  stop(): void {
    this.#isStopped = true;
  }

  #createFrom(index: number): void {
    const topic = this.#plan.topics[index];
    if (topic === undefined) return;
    scheduleRandomly(this.#host, this.#plan.everyMs, () => {
      if (this.#isStopped) return;
      this.#create(topic).catch((error: Error) => this.#host.world.fail(error));
      this.#createFrom(index + 1);
    });
  }

  /** Uses a separate client per topic, so that a hung broker blocks only one creation. */
  async #create(plan: ReplicatedTopicPlan): Promise<void> {
    const { ports, options, random, world } = this.#host;
    const bootstrap = [random.pick(options.bootstrap)];
    const admin = new Admin(ports, { ...options, bootstrap, timeoutMs: CREATE_TIMEOUT_MS });
    const topic = {
      name: plan.name,
      numPartitions: plan.partitions,
      replicationFactor: this.#plan.replicationFactor,
      configs: { 'min.insync.replicas': String(plan.minInsyncReplicas) },
    };
    try {
      const [outcome] = await admin.createTopics([topic]);
      world.note(`create ${plan.name}: ${outcome?.error?.message ?? 'done'}`);
      if (outcome?.error === null) this.created.push(plan);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
    } finally {
      admin.close();
    }
  }
}
