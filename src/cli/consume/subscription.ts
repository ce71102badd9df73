import { partitionKey } from '../../base/partition-key.ts';
import { Admin } from '../../client/admin/admin.ts';
import { ClientError } from '../../client/client-error.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import type { Clock } from '../../io/clock.ts';
import type { Session } from '../session.ts';

const REFRESH_INTERVAL_MS = 1_000;

export type TopicFinder = (admin: Admin) => Promise<readonly TopicInfo[]>;

/** Tracks the topics and partitions to consume while they are created and deleted. */
export class Subscription {
  /** Separate from the session's client, whose metadata a refresh would evict during an offset lookup. */
  readonly #admin: Admin;
  readonly #clock: Clock;
  readonly #find: TopicFinder;
  /** The partitions that existed at the start, by `keyOf`. */
  #initial: ReadonlySet<string> = new Set();
  #topics: ReadonlyMap<string, TopicInfo> = new Map();
  #nextRefreshMs = 0;
  #error: Error | null = null;

  constructor({ ports, clientOptions }: Session, find: TopicFinder) {
    this.#admin = new Admin(ports, clientOptions);
    this.#clock = ports.clock;
    this.#find = find;
  }

  async start(): Promise<void> {
    await this.#refresh();
    this.#initial = new Set(this.partitions.map((partition) => this.keyOf(partition)));
  }

  /** A snapshot by name, which is replaced only when the partitions change. */
  get topics(): ReadonlyMap<string, TopicInfo> {
    return this.#topics;
  }

  get partitions(): TopicPartition[] {
    return [...this.#topics].flatMap(([topic, { partitions }]) =>
      partitions.map(({ partition }) => ({ topic, partition })),
    );
  }

  /** Distinguishes the partitions of a re-created topic from their predecessors. */
  keyOf({ topic, partition }: TopicPartition): string {
    return `${this.#topics.get(topic)?.topicId} ${partitionKey(topic, partition)}`;
  }

  /** Whether the partition was created after the start, so that all of its records are new. */
  isNew(partition: TopicPartition): boolean {
    return !this.#initial.has(this.keyOf(partition));
  }

  /**
   * Refreshes in the background, so that an outage does not block the caller.
   * @throws the error of an earlier refresh, unless it was retriable
   */
  refreshIfDue(): void {
    if (this.#error !== null) throw this.#error;
    if (this.#clock.monotonicMs() < this.#nextRefreshMs) return;
    this.#refresh().catch((error: Error) => {
      if (!(error instanceof ClientError && error.retriable)) this.#error = error;
    });
  }

  close(): void {
    this.#admin.close();
  }

  async #refresh(): Promise<void> {
    this.#nextRefreshMs = Number.POSITIVE_INFINITY;
    try {
      const topics = await this.#find(this.#admin);
      const isUnchanged = ({ name, topicId, partitions }: TopicInfo): boolean => {
        const known = this.#topics.get(name);
        return known?.topicId === topicId && known.partitions.length === partitions.length;
      };
      if (topics.length === this.#topics.size && topics.every(isUnchanged)) return;
      this.#topics = new Map(topics.map((topic) => [topic.name, topic]));
    } finally {
      this.#nextRefreshMs = this.#clock.monotonicMs() + REFRESH_INTERVAL_MS;
    }
  }
}
