import { ErrorCode } from '../../src/base/errors.ts';
import { GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC } from '../../src/metadata/topics/internal-topics.ts';
import { INIT_PRODUCER_ID, PRODUCE } from '../../src/client/apis.ts';
import type { ProducerIdentity } from '../../src/coordinator/transaction/transaction-shard.ts';
import type { ProduceRequest, ProduceResponse } from '../../src/protocol/messages/produce.ts';
import type {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from '../../src/protocol/messages/txn-offset-commit.ts';
import type { InputOf } from '../../src/protocol/schema.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { Violation } from '../checkers/checker.ts';
import { recordKey, type RecordIdentity } from '../core/events.ts';
import { OFFSET_FETCH } from '../groups/calls.ts';
import { InlineCompute } from '../virtual/compute.ts';
import type { RetryingClient, RoutedRequest } from './retrying-client.ts';
import {
  ADD_OFFSETS_TO_TXN,
  ADD_PARTITIONS_TO_TXN,
  END_TXN,
  TXN_OFFSET_COMMIT,
  WRITE_TXN_MARKERS,
} from '../../src/client/transaction-apis.ts';

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export function isSamePartition(a: TopicPartition, b: TopicPartition): boolean {
  return a.topic === b.topic && a.partition === b.partition;
}

/** Records for one partition. */
export interface Batch {
  readonly topicPartition: TopicPartition;
  readonly records: readonly RecordIdentity[];
}

/** Sends a prepared request that arrives late. */
export type Straggler = (client: RetryingClient) => Promise<unknown>;

/** A partition for which a group commits offsets. */
export interface GroupTopicPartition extends TopicPartition {
  readonly group: string;
}

export interface ProducerPlan {
  /** Several producers may share a transactional ID, in which case each fences the previous one. */
  readonly transactionalId: string;
  /**
   * Whether to use the protocol from before KIP-890, in which the client adds partitions itself and keeps its
   * epoch across transactions.
   */
  readonly isLegacyProtocol: boolean;
  /** Maximum Produce version with the legacy protocol. */
  readonly legacyProduceVersion: number;
  /** How long a batch is retried. */
  readonly deliveryTimeoutMs: number;
}

const NO_PRODUCER: ProducerIdentity = { producerId: -1, producerEpoch: -1 };
const COMPUTE = new InlineCompute();
const PRODUCE_TIMEOUT_MS = 3_000;
/**
 * Maximum request versions for the legacy protocol and for the KIP-890 protocol, in which brokers add
 * partitions.
 */
const LEGACY_VERSIONS = { addOffsets: 4, commitOffsets: 4, end: 4 } as const;
const KIP_890_VERSIONS = { produce: 12, addOffsets: 4, commitOffsets: 5, end: 5 } as const;
const LAST_CLIENT_ADD_PARTITIONS_VERSION = 3;
const INIT_VERSION = 5;
const STABLE_OFFSET_FETCH_VERSION = 7;
const WRITE_TXN_MARKERS_VERSION = 2;
const KIP_890_TRANSACTION_VERSION = 2;
const MAX_EPOCH = 0x7fff;

/** The information needed to write a completed transaction's markers. */
interface EndedTransaction {
  readonly partitions: readonly TopicPartition[];
  readonly isCommitted: boolean;
  /** Null if the producer ID in the markers is unknown. */
  readonly identity: ProducerIdentity | null;
}

/** One session of a transactional producer, starting with InitProducerId. */
export class ProducerSession {
  readonly #client: RetryingClient;
  readonly #transactionalId: string;
  readonly #isLegacyProtocol: boolean;
  readonly #deliveryTimeoutMs: number;
  readonly #legacyProduceVersion: number;
  /** Next sequence number for each partition. */
  readonly #sequences = new Map<string, number>();
  /** Partitions added to the open transaction. */
  readonly #added = new Set<string>();
  #identity = NO_PRODUCER;
  /** Partitions that the open transaction has written to. */
  #partitions: TopicPartition[] = [];
  #previousTransaction: EndedTransaction | null = null;

  constructor(client: RetryingClient, plan: ProducerPlan) {
    this.#client = client;
    this.#transactionalId = plan.transactionalId;
    this.#isLegacyProtocol = plan.isLegacyProtocol;
    this.#deliveryTimeoutMs = plan.deliveryTimeoutMs;
    this.#legacyProduceVersion = plan.legacyProduceVersion;
  }

  /**
   * Obtains a producer ID and epoch, fencing all other producers with this transactional ID.
   * @param expected the previous identity when resuming, or null
   */
  async initialize(timeoutMs: number, expected: ProducerIdentity | null): Promise<void> {
    const response = await this.#client.send({
      destination: this.#coordinator,
      call: INIT_PRODUCER_ID,
      request: {
        transactionalId: this.#transactionalId,
        transactionTimeoutMs: timeoutMs,
        ...(expected ?? NO_PRODUCER),
      },
      maxVersion: INIT_VERSION,
      errorCodeOf: ({ errorCode }) => errorCode,
    });
    this.#setIdentity(response);
  }

  get identity(): ProducerIdentity {
    return this.#identity;
  }

  /**
   * Writes the records to a partition as one batch. Returns the base offset, or -1 if the broker acknowledges
   * a duplicate without one.
   */
  async produce(
    { topic, partition }: TopicPartition,
    records: readonly RecordIdentity[],
    timestampMs: number,
  ) {
    await this.#enlist({ topic, partition });
    return await this.#write({ topic, partition }, records, timestampMs);
  }

  /**
   * Whether the previous transaction wrote to this partition, in which case its marker may still be in
   * flight.
   */
  previousTransactionWroteTo({ topic, partition }: TopicPartition): boolean {
    return (
      this.#previousTransaction?.partitions.some(
        (topicPartition) => topicPartition.topic === topic && topicPartition.partition === partition,
      ) === true
    );
  }

  /**
   * Sends a batch of the previous transaction after it has ended, simulating a long-delayed request.
   * @throws RequestFailedError when the broker rejects it, as a correct broker does
   */
  async produceLate(
    topicPartition: TopicPartition,
    records: readonly RecordIdentity[],
    timestampMs: number,
  ): Promise<void> {
    await this.#write(topicPartition, records, timestampMs);
  }

  /**
   * Resends the previous transaction's markers, simulating a long-delayed request from its coordinator. Under
   * KIP-890, where each transaction has its own epoch, brokers must not apply them to the next transaction.
   * Does nothing if the markers' producer ID or coordinator epoch is unknown.
   */
  async repeatMarkers(): Promise<void> {
    const last = this.#previousTransaction;
    if (last === null || last.identity === null) return;
    const state = await this.#client.partitionOf(TRANSACTION_STATE_TOPIC, this.#transactionalId);
    if (state === null) return;
    const { identity } = last;
    const repeated = last.partitions.map(({ topic, partition }) =>
      this.#client.send({
        destination: { kind: 'leader', topic, partition },
        call: WRITE_TXN_MARKERS,
        request: {
          markers: [
            {
              producerId: identity.producerId,
              producerEpoch: identity.producerEpoch,
              transactionResult: last.isCommitted,
              topics: [{ name: topic, partitionIndexes: [partition] }],
              coordinatorEpoch: state.leaderEpoch,
              transactionVersion: KIP_890_TRANSACTION_VERSION,
            },
          ],
        },
        maxVersion: WRITE_TXN_MARKERS_VERSION,
        retryTimeoutMs: 0,
        errorCodeOf: ({ markers }) =>
          markers[0]?.topics[0]?.partitions[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
      }),
    );
    await Promise.all(repeated);
  }

  /**
   * Prepares a Produce request for the open transaction, to be sent once through another client. This
   * simulates a request that is still in flight on a second connection when the transaction aborts.
   * @param batches the request is sent to the leader of the first batch's partition
   */
  async prepareStraggler(batches: readonly Batch[], timestampMs: number): Promise<Straggler> {
    for (const { topicPartition } of batches) await this.#enlist(topicPartition);
    const request = { ...this.#produceRequest(batches, timestampMs), retryTimeoutMs: 0 };
    return (client) => client.send(request);
  }

  /** Partitions that the open transaction has written to, excluding those of `__consumer_offsets`. */
  get partitions(): readonly TopicPartition[] {
    return this.#partitions.filter(({ topic }) => topic !== GROUP_METADATA_TOPIC);
  }

  /**
   * Records that the transaction writes to the partition. With the legacy protocol, also sends
   * AddPartitionsToTxn.
   */
  async #enlist(topicPartition: TopicPartition): Promise<void> {
    if (this.#isLegacyProtocol && !this.#added.has(`${topicPartition.topic}-${topicPartition.partition}`))
      await this.#addPartition(topicPartition);
    if (!this.#partitions.some((known) => isSamePartition(known, topicPartition)))
      this.#partitions.push(topicPartition);
  }

  async #write(
    topicPartition: TopicPartition,
    records: readonly RecordIdentity[],
    timestampMs: number,
  ): Promise<number> {
    const response = await this.#client.send(
      this.#produceRequest([{ topicPartition, records }], timestampMs),
    );
    return response.responses[0]?.partitionResponses[0]?.baseOffset ?? -1;
  }

  /** Builds a Produce request, consuming the next sequence numbers. */
  #produceRequest(
    batches: readonly Batch[],
    timestampMs: number,
  ): RoutedRequest<InputOf<typeof ProduceRequest>, ProduceResponse> {
    const topicData = batches.map(({ topicPartition: { topic, partition }, records }) => {
      const name = `${topic}-${partition}`;
      const baseSequence = this.#sequences.get(name) ?? 0;
      this.#sequences.set(name, baseSequence + records.length);
      const input = {
        records: records.map((record) => ({
          key: Buffer.from(recordKey(record)),
          value: Buffer.alloc(20),
          timestampMs,
        })),
        ...this.#identity,
        baseSequence,
        transactional: true,
      };
      return { name: topic, partitionData: [{ index: partition, records: buildBatch(input, COMPUTE) }] };
    });
    return {
      destination: { kind: 'leader', ...(batches[0] as Batch).topicPartition },
      call: PRODUCE,
      request: { transactionalId: this.#transactionalId, acks: -1, timeoutMs: PRODUCE_TIMEOUT_MS, topicData },
      maxVersion: this.#versions.produce,
      retryTimeoutMs: this.#deliveryTimeoutMs,
      errorCodeOf: ({ responses }) =>
        responses[0]?.partitionResponses[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
    };
  }

  async #addPartition({ topic, partition }: TopicPartition): Promise<void> {
    await this.#client.send({
      destination: this.#coordinator,
      call: ADD_PARTITIONS_TO_TXN,
      request: {
        transactions: [],
        v3AndBelowTransactionalId: this.#transactionalId,
        v3AndBelowProducerId: this.#identity.producerId,
        v3AndBelowProducerEpoch: this.#identity.producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
      },
      maxVersion: LAST_CLIENT_ADD_PARTITIONS_VERSION,
      errorCodeOf: ({ resultsByTopicV3AndBelow: [result] }) =>
        result?.resultsByPartition[0]?.partitionErrorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
    });
    this.#added.add(`${topic}-${partition}`);
  }

  /** Adds a group's offset commit to the transaction. */
  async sendOffset(topicPartition: GroupTopicPartition, offset: number): Promise<void> {
    await this.enlistGroup(topicPartition.group);
    await this.#client.send(this.#offsetRequest(topicPartition, offset));
  }

  /** Like `#enlist`, for the group's partition of `__consumer_offsets`. */
  async enlistGroup(group: string): Promise<void> {
    const transactionalId = this.#transactionalId;
    if (this.#isLegacyProtocol)
      await this.#client.send({
        destination: this.#coordinator,
        call: ADD_OFFSETS_TO_TXN,
        request: { transactionalId, ...this.#identity, groupId: group },
        maxVersion: this.#versions.addOffsets,
        errorCodeOf: ({ errorCode }) => errorCode,
      });
    const offsets = await this.#client.partitionOf(GROUP_METADATA_TOPIC, group);
    if (offsets !== null) this.#partitions.push(offsets);
  }

  /** Like `prepareStraggler`, for a TxnOffsetCommit of an enlisted group. */
  prepareOffsetStraggler(topicPartition: GroupTopicPartition, offset: number): Straggler {
    const request = { ...this.#offsetRequest(topicPartition, offset), retryTimeoutMs: 0 };
    return (client) => client.send(request);
  }

  #offsetRequest(
    { group, topic, partition }: GroupTopicPartition,
    offset: number,
  ): RoutedRequest<InputOf<typeof TxnOffsetCommitRequest>, TxnOffsetCommitResponse> {
    const transactionalId = this.#transactionalId;
    const partitions = [{ partitionIndex: partition, committedOffset: offset, committedMetadata: '' }];
    return {
      destination: { kind: 'group', key: group },
      call: TXN_OFFSET_COMMIT,
      request: { transactionalId, groupId: group, ...this.#identity, topics: [{ name: topic, partitions }] },
      maxVersion: this.#versions.commitOffsets,
      errorCodeOf: ({ topics }) => topics[0]?.partitions[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
    };
  }

  /**
   * Commits or aborts the open transaction.
   * @param retryTimeoutMs how long to keep retrying; 0 makes a single attempt
   */
  async end(committed: boolean, retryTimeoutMs?: number): Promise<void> {
    const response = await this.#client.send({
      destination: this.#coordinator,
      call: END_TXN,
      request: { transactionalId: this.#transactionalId, ...this.#identity, committed },
      maxVersion: this.#versions.end,
      retryTimeoutMs,
      errorCodeOf: ({ errorCode }) => errorCode,
    });
    this.#added.clear();
    // The producer IDs differ after epoch exhaustion, when the response has a new ID that is not the one in
    // the markers. They also differ with the legacy protocol, whose response has no producer ID.
    const isSameProducerId = response.producerId === this.#identity.producerId;
    const { producerId, producerEpoch } = response;
    this.#previousTransaction = {
      partitions: this.#partitions,
      isCommitted: committed,
      identity: isSameProducerId ? { producerId, producerEpoch } : null,
    };
    this.#partitions = [];
    if (!this.#isLegacyProtocol) this.#setIdentity(response);
  }

  #setIdentity({ producerId, producerEpoch }: ProducerIdentity): void {
    // The maximum epoch is reserved so that the coordinator can always bump the epoch to fence a producer.
    if (producerEpoch === MAX_EPOCH)
      throw new Violation(
        'a producer can always be fenced',
        `${this.#transactionalId} was assigned epoch ${MAX_EPOCH}`,
      );
    this.#identity = { producerId, producerEpoch };
    this.#sequences.clear();
    this.#added.clear();
    this.#partitions = [];
  }

  get #coordinator() {
    return { kind: 'transaction', key: this.#transactionalId } as const;
  }

  get #versions() {
    return this.#isLegacyProtocol
      ? { ...LEGACY_VERSIONS, produce: this.#legacyProduceVersion }
      : KIP_890_VERSIONS;
  }
}

/**
 * Returns a group's committed offset, or 0 if there is none. Retries while an open transaction has a pending
 * commit for the partition.
 */
export async function committedOffset(
  client: RetryingClient,
  { group, topic, partition }: GroupTopicPartition,
): Promise<number> {
  const response = await client.send({
    destination: { kind: 'group', key: group },
    call: OFFSET_FETCH,
    request: {
      groupId: group,
      topics: [{ name: topic, partitionIndexes: [partition] }],
      requireStable: true,
    },
    maxVersion: STABLE_OFFSET_FETCH_VERSION,
    errorCodeOf: ({ errorCode, topics }) =>
      errorCode || (topics[0]?.partitions[0]?.errorCode ?? ErrorCode.NONE),
  });
  return Math.max(0, response.topics[0]?.partitions[0]?.committedOffset ?? 0);
}
