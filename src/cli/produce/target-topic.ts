import { ErrorCode } from '../../base/errors.ts';
import { CREATE_TOPICS } from '../../client/apis.ts';
import { sleep } from '../../io/sleep.ts';
import {
  type Destination,
  describeDestination,
  type OutgoingRecord,
  placeRecord,
  toDestination,
  type WritePolicy,
  WriteRefusal,
} from '../../topic-data/write/destination.ts';
import type { ClientProperties } from '../profile/client-properties.ts';
import type { Session } from '../session.ts';

/** A broker does not say whether it has begun to create a topic or never will. */
const MAX_CREATION_WAIT_MS = 5000;
const CREATION_POLL_MS = 50;
const JAVA_PARTITIONING = /^(|false|murmur2(_random)?|org\.apache\.kafka\..*\.DefaultPartitioner)$/i;

export interface TargetOptions {
  readonly policy: WritePolicy;
  /** The value of `--partition`. */
  readonly partition: number | null;
  /** The result of `findOtherPartitioner`. */
  readonly otherPartitioner: string | null;
}

/** The topic of `odradek produce`, which the broker may still have to create. */
export class TargetTopic {
  readonly wasMissing: boolean;
  readonly #session: Session;
  readonly #options: TargetOptions;
  #destination: Destination;
  #isPredicted: boolean;

  static async describe(session: Session, topic: string, options: TargetOptions): Promise<TargetTopic> {
    const [info] = await session.admin.describeTopics([topic]);
    const isMissing = info?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    const destination = isMissing
      ? await predictDestination(session, topic)
      : await describeDestination(session.admin, topic, info?.partitions.length ?? 0);
    return new TargetTopic(session, destination, isMissing, options);
  }

  private constructor(
    session: Session,
    destination: Destination,
    isMissing: boolean,
    options: TargetOptions,
  ) {
    this.wasMissing = isMissing;
    this.#session = session;
    this.#options = options;
    this.#destination = destination;
    this.#isPredicted = isMissing;
  }

  /** Its partition count is 0 if the topic is unavailable or cannot be created. The producer reports why. */
  get destination(): Destination {
    return this.#destination;
  }

  /** Whether `destination` describes the topic that the broker would create. */
  get isPredicted(): boolean {
    return this.#isPredicted;
  }

  /** @throws WriteRefusal */
  place(record: OutgoingRecord, nowMs: number): OutgoingRecord {
    const { policy, partition, otherPartitioner } = this.#options;
    const { partitionCount } = this.#destination;
    const placed = partitionCount > 0 ? placeRecord(record, this.#destination, policy, nowMs) : record;
    const isByKey = policy.partitioning === 'key';
    if (record.partition !== undefined && !isByKey) return placed;
    if (partition !== null) return { ...placed, partition };
    if (otherPartitioner === null || isByKey || record.key === null || partitionCount < 2) return placed;
    throw new WriteRefusal(
      'PARTITIONING_REQUIRED',
      `The client properties set ${otherPartitioner}, but keys are hashed as by Java's default partitioner; ` +
        'use "odradek produce --partitioning key" to accept that',
    );
  }

  /** Replaces the prediction, which reflects the controller's defaults instead of the brokers'. */
  async create(): Promise<void> {
    const { admin, ports } = this.#session;
    const { topic } = this.#destination;
    const deadlineMs = ports.clock.monotonicMs() + MAX_CREATION_WAIT_MS;
    this.#isPredicted = false;
    while (ports.clock.monotonicMs() < deadlineMs) {
      const [info] = await admin.describeTopics([topic], { allowAutoCreate: true });
      if (info !== undefined && info.partitions.length > 0) {
        const described = await describeDestination(admin, topic, info.partitions.length);
        // The broker that was asked for the configs may not know the topic yet.
        const isComplete = described.retentionMs !== null || this.#destination.retentionMs === null;
        if (isComplete) {
          this.#destination = described;
          return;
        }
      }
      await sleep(ports.clock, CREATION_POLL_MS);
    }
  }
}

/** Returns the client property, if any, with which an application would send a key to another partition. */
export function findOtherPartitioner(properties: ClientProperties | undefined): string | null {
  for (const [name, value] of properties ?? [])
    if (/^partitioner(\.class|\.ignore\.keys)?$/.test(name) && !JAVA_PARTITIONING.test(value))
      return `${name}=${value}`;
  return null;
}

async function predictDestination({ admin, timeoutMs }: Session, name: string): Promise<Destination> {
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, assignments: [], configs: [] }];
  const response = await admin.requestForwarded(
    CREATE_TOPICS,
    () => ({ topics, timeoutMs, validateOnly: true }),
    (body) => body.topics,
  );
  const [result] = response.topics;
  return toDestination(name, Math.max(0, result?.numPartitions ?? 0), result?.configs ?? []);
}
