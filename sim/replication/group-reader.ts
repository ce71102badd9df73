import { ClientError } from '../../src/client/client-error.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { GroupMember } from '../../src/client/consumer/group-member.ts';
import type { GroupLedger } from '../groups/ledger.ts';
import type { ClientHost } from './client-host.ts';
import { type GroupOffset, GroupOffsets, partitionName } from './group-offsets.ts';
import { reportFailure, reportRead } from './reader.ts';

export interface GroupReaderPlan {
  readonly group: string;
  readonly topic: string;
  /** Approximate time between commits. */
  readonly commitEveryMs: number;
  /** Whether an out-of-range offset resets the reader to the earliest offset instead of causing an error. */
  readonly resetsOffset: boolean;
}

const POLL_MS = 300;
const RETRY_MS = 100;
const SESSION_TIMEOUT_MS = 6_000;
/** Timeout for a join, commit or offset fetch, including retries. */
const TIMEOUT_MS = 5_000;

/**
 * A consumer group application built on the built-in client. It resumes from the committed offsets and
 * periodically commits its position.
 */
export class GroupReader {
  readonly #plan: GroupReaderPlan;
  readonly #host: ClientHost;
  readonly #offsets: GroupOffsets;
  readonly #member: GroupMember;
  readonly #admin: GroupAdmin;
  readonly #consumer: Consumer;
  #isStopped = false;
  /** Number of accepted commits. */
  committed = 0;

  constructor(plan: GroupReaderPlan, host: ClientHost, ledger: GroupLedger) {
    this.#plan = plan;
    this.#host = host;
    this.#offsets = new GroupOffsets(plan.group, host, ledger);
    this.#member = new GroupMember(host.ports, {
      ...host.options,
      groupId: plan.group,
      topics: [plan.topic],
      timeoutMs: TIMEOUT_MS,
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: SESSION_TIMEOUT_MS,
    });
    this.#admin = new GroupAdmin(host.ports, { ...host.options, timeoutMs: TIMEOUT_MS });
    this.#consumer = new Consumer(host.ports, {
      ...host.options,
      offsetReset: plan.resetsOffset ? 'earliest' : 'error',
    });
  }

  get name(): string {
    return this.#host.name;
  }

  /** Joins the group and consumes until stopped. */
  start(): void {
    this.#run().catch((error: Error) => this.#host.world.fail(error));
  }

  /** Stops without leaving the group. */
  stop(): void {
    this.#isStopped = true;
    this.#member.close();
    this.#admin.close();
    this.#consumer.close();
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      try {
        await this.#readGeneration();
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        reportFailure(this.#host, this.#plan, error);
        await this.#sleep(RETRY_MS);
      }
    }
  }

  /** Joins the group, then consumes and commits the assigned partitions until the next rebalance. */
  async #readGeneration(): Promise<void> {
    const assigned = await this.#member.join();
    const positions = await this.#offsets.fetch(this.#admin, assigned);
    this.#consumer.assign(
      assigned.map((partition) => ({
        ...partition,
        offset: positions.get(partitionName(partition)) ?? 'earliest',
      })),
    );
    const { clock } = this.#host.world;
    const uncommitted = new Map<string, GroupOffset>();
    let commitAtMs = clock.monotonicMs() + this.#plan.commitEveryMs;
    while (!this.#member.mustRejoin && !this.#isStopped) {
      for (const chunk of await this.#consumer.fetch(POLL_MS)) {
        const { topic, partition, records } = chunk;
        const name = partitionName({ topic, partition });
        reportRead(this.#host, name, positions.get(name) ?? 0, chunk);
        const offset = (records.at(-1)?.offset ?? -1) + 1;
        positions.set(name, offset);
        uncommitted.set(name, { topic, partition, offset });
      }
      if (clock.monotonicMs() < commitAtMs) continue;
      if (uncommitted.size > 0) await this.#commit([...uncommitted.values()]);
      uncommitted.clear();
      commitAtMs = clock.monotonicMs() + this.#plan.commitEveryMs;
    }
  }

  async #commit(offsets: readonly GroupOffset[]): Promise<void> {
    if (await this.#offsets.commit(offsets, () => this.#member.commit(offsets))) this.committed++;
  }

  #sleep(ms: number): Promise<void> {
    const { clock } = this.#host.world;
    return new Promise((resolve) => {
      clock.schedule(clock.monotonicMs() + ms, resolve);
    });
  }
}
