import { Admin } from '../../src/client/admin.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { type ClientHost, later } from '../replication/client-host.ts';
import type { ReplicatedTopicPlan } from '../replication/replication-scenario.ts';

const CREATE_TIMEOUT_MS = 1_000;

/** Topics that are created while faults happen. */
export interface NewTopicsPlan {
  /** In order of creation, with one partition each. */
  readonly topics: readonly ReplicatedTopicPlan[];
  /** Mean time between two creations. */
  readonly everyMs: number;
}

/** Creates topics one after the other, so that producers use partitions that some brokers do not know yet. */
export class TopicCreator {
  /** Topics whose creation was acknowledged, oldest first. */
  readonly created: ReplicatedTopicPlan[] = [];
  readonly #plan: NewTopicsPlan;
  readonly #replicationFactor: number;
  readonly #host: ClientHost;
  readonly #admin: Admin;
  #isStopped = false;

  constructor(plan: NewTopicsPlan, replicationFactor: number, host: ClientHost) {
    this.#plan = plan;
    this.#replicationFactor = replicationFactor;
    this.#host = host;
    this.#admin = new Admin(host.ports, { ...host.options, timeoutMs: CREATE_TIMEOUT_MS });
  }

  /** Starts creating. */
  start(): void {
    this.#run().catch((error: Error) => this.#host.world.fail(error));
  }

  /** Creates no more topics. */
  stop(): void {
    this.#isStopped = true;
    this.#admin.close();
  }

  async #run(): Promise<void> {
    for (const topic of this.#plan.topics) {
      await new Promise<void>((resolve) => later(this.#host, this.#plan.everyMs, resolve));
      if (this.#isStopped) return;
      if (await this.#create(topic)) this.created.push(topic);
    }
  }

  async #create({ name, partitions, minInsyncReplicas }: ReplicatedTopicPlan): Promise<boolean> {
    const configs = { 'min.insync.replicas': String(minInsyncReplicas) };
    const topic = { name, numPartitions: partitions, replicationFactor: this.#replicationFactor, configs };
    try {
      const [outcome] = await this.#admin.createTopics([topic]);
      this.#host.world.note(`create ${name}: ${outcome?.error?.message ?? 'done'}`);
      return outcome?.error === null;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      return false;
    }
  }
}
