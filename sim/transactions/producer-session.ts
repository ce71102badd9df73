import { ErrorCode } from '../../src/base/errors.ts';
import { GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC } from '../../src/metadata/internal-topics.ts';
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
import { recordKey, type RecordIdentity } from '../events.ts';
import { OFFSET_FETCH } from '../groups/calls.ts';
import { InlineCompute } from '../virtual/compute.ts';
import type { PatientClient, Question } from './patient-client.ts';
import {
  ADD_OFFSETS_TO_TXN,
  ADD_PARTITIONS_TO_TXN,
  END_TXN,
  TXN_OFFSET_COMMIT,
  WRITE_TXN_MARKERS,
} from '../../src/client/transaction-apis.ts';

export interface Place {
  readonly topic: string;
  readonly partition: number;
}

export function isSamePlace(one: Place, other: Place): boolean {
  return one.topic === other.topic && one.partition === other.partition;
}

/** Records for one partition. */
export interface Batch {
  readonly place: Place;
  readonly records: readonly RecordIdentity[];
}

/** Sends a prepared request that arrives late. */
export type Straggler = (through: PatientClient) => Promise<unknown>;

/** A partition for which a group commits offsets. */
export interface GroupPlace extends Place {
  readonly group: string;
}

export interface ProducerPlan {
  /** Several producers may share it, in which case each fences the previous one. */
  readonly transactionalId: string;
  /**
   * Whether to use the protocol from before KIP-890, in which the client adds partitions itself and keeps its
   * epoch across transactions.
   */
  readonly isFirstProtocol: boolean;
  /** Maximum Produce version with the legacy protocol. */
  readonly oldProduceVersion: number;
  /** How long a batch is retried. */
  readonly deliveryTimeoutMs: number;
}

const NOBODY: ProducerIdentity = { producerId: -1, producerEpoch: -1 };
const COMPUTE = new InlineCompute();
const PRODUCE_TIMEOUT_MS = 3_000;
/**
 * Maximum request versions for the legacy protocol and for the KIP-890 protocol, in which brokers add
 * partitions.
 */
const FIRST_PROTOCOL = { addOffsets: 4, commitOffsets: 4, end: 4 } as const;
const SECOND_PROTOCOL = { produce: 12, addOffsets: 4, commitOffsets: 5, end: 5 } as const;
const LAST_ADDITION_BY_CLIENTS = 3;
const INIT_VERSION = 5;
const FETCH_WITH_STABLE = 7;
const MARKERS_WITH_VERSION = 2;
const VERSION_WITH_NEW_EPOCHS = 2;
const MAX_EPOCH = 0x7fff;

/** The information needed to write a completed transaction's markers. */
interface EndedTransaction {
  readonly places: readonly Place[];
  readonly isCommitted: boolean;
  /** Null if the producer ID in the markers is unknown. */
  readonly identity: ProducerIdentity | null;
}

/** One session of a transactional producer, starting with InitProducerId. */
export class ProducerSession {
  readonly #client: PatientClient;
  readonly #transactionalId: string;
  readonly #isFirstProtocol: boolean;
  readonly #deliveryTimeoutMs: number;
  readonly #oldProduceVersion: number;
  /** Next sequence number for each partition. */
  readonly #sequences = new Map<string, number>();
  /** Partitions added to the open transaction. */
  readonly #added = new Set<string>();
  #identity = NOBODY;
  /** Partitions that the open transaction has written to. */
  #places: Place[] = [];
  #last: EndedTransaction | null = null;

  constructor(client: PatientClient, plan: ProducerPlan) {
    this.#client = client;
    this.#transactionalId = plan.transactionalId;
    this.#isFirstProtocol = plan.isFirstProtocol;
    this.#deliveryTimeoutMs = plan.deliveryTimeoutMs;
    this.#oldProduceVersion = plan.oldProduceVersion;
  }

  /**
   * Obtains a producer ID and epoch, fencing all other producers with this transactional ID.
   * @param expected the previous identity when resuming, or null
   */
  async begin(timeoutMs: number, expected: ProducerIdentity | null): Promise<void> {
    const answer = await this.#client.ask({
      of: this.#coordinator,
      call: INIT_PRODUCER_ID,
      request: {
        transactionalId: this.#transactionalId,
        transactionTimeoutMs: timeoutMs,
        ...(expected ?? NOBODY),
      },
      maxVersion: INIT_VERSION,
      codeOf: ({ errorCode }) => errorCode,
    });
    this.#become(answer);
  }

  get identity(): ProducerIdentity {
    return this.#identity;
  }

  /** Writes the records to a partition as one batch. Returns the base offset, or -1 for a duplicate. */
  async produce({ topic, partition }: Place, records: readonly RecordIdentity[], timestampMs: number) {
    await this.#join({ topic, partition });
    return await this.#write({ topic, partition }, records, timestampMs);
  }

  /**
   * Whether the previous transaction wrote to this partition, in which case its marker may still be in
   * flight.
   */
  hasJustWritten({ topic, partition }: Place): boolean {
    return (
      this.#last?.places.some((place) => place.topic === topic && place.partition === partition) === true
    );
  }

  /**
   * Sends a batch of the previous transaction after it has ended, simulating a long-delayed request.
   * @throws RequestFailedError when the broker rejects it, as a correct broker does
   */
  async produceLate(place: Place, records: readonly RecordIdentity[], timestampMs: number): Promise<void> {
    await this.#write(place, records, timestampMs);
  }

  /**
   * Resends the previous transaction's markers, simulating a long-delayed request from its coordinator. With
   * an epoch per transaction, brokers must not apply them to the next transaction.
   */
  async repeatMarkers(): Promise<void> {
    const last = this.#last;
    if (last === null || last.identity === null) return;
    const state = await this.#client.partitionOf(TRANSACTION_STATE_TOPIC, this.#transactionalId);
    if (state === null) return;
    const { identity } = last;
    const repeated = last.places.map(({ topic, partition }) =>
      this.#client.ask({
        of: { kind: 'leader', topic, partition },
        call: WRITE_TXN_MARKERS,
        request: {
          markers: [
            {
              producerId: identity.producerId,
              producerEpoch: identity.producerEpoch,
              transactionResult: last.isCommitted,
              topics: [{ name: topic, partitionIndexes: [partition] }],
              coordinatorEpoch: state.leaderEpoch,
              transactionVersion: VERSION_WITH_NEW_EPOCHS,
            },
          ],
        },
        maxVersion: MARKERS_WITH_VERSION,
        patienceMs: 0,
        codeOf: ({ markers }) =>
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
    for (const { place } of batches) await this.#join(place);
    const question = { ...this.#produceRequest(batches, timestampMs), patienceMs: 0 };
    return (through) => through.ask(question);
  }

  /** Partitions that the open transaction has written to. */
  get places(): readonly Place[] {
    return this.#places.filter(({ topic }) => topic !== GROUP_METADATA_TOPIC);
  }

  async #join(place: Place): Promise<void> {
    if (this.#isFirstProtocol && !this.#added.has(`${place.topic}-${place.partition}`))
      await this.#add(place);
    if (!this.#places.some((known) => isSamePlace(known, place))) this.#places.push(place);
  }

  async #write(place: Place, records: readonly RecordIdentity[], timestampMs: number): Promise<number> {
    const answer = await this.#client.ask(this.#produceRequest([{ place, records }], timestampMs));
    return answer.responses[0]?.partitionResponses[0]?.baseOffset ?? -1;
  }

  /** Builds a Produce request, consuming the next sequence numbers. */
  #produceRequest(
    batches: readonly Batch[],
    timestampMs: number,
  ): Question<InputOf<typeof ProduceRequest>, ProduceResponse> {
    const topicData = batches.map(({ place: { topic, partition }, records }) => {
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
      of: { kind: 'leader', ...(batches[0] as Batch).place },
      call: PRODUCE,
      request: { transactionalId: this.#transactionalId, acks: -1, timeoutMs: PRODUCE_TIMEOUT_MS, topicData },
      maxVersion: this.#versions.produce,
      patienceMs: this.#deliveryTimeoutMs,
      codeOf: ({ responses }) =>
        responses[0]?.partitionResponses[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
    };
  }

  async #add({ topic, partition }: Place): Promise<void> {
    await this.#client.ask({
      of: this.#coordinator,
      call: ADD_PARTITIONS_TO_TXN,
      request: {
        transactions: [],
        v3AndBelowTransactionalId: this.#transactionalId,
        v3AndBelowProducerId: this.#identity.producerId,
        v3AndBelowProducerEpoch: this.#identity.producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
      },
      maxVersion: LAST_ADDITION_BY_CLIENTS,
      codeOf: ({ resultsByTopicV3AndBelow: [result] }) =>
        result?.resultsByPartition[0]?.partitionErrorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
    });
    this.#added.add(`${topic}-${partition}`);
  }

  /** Adds a group's offset commit to the transaction. */
  async sendOffset(place: GroupPlace, offset: number): Promise<void> {
    const { group } = place;
    const transactionalId = this.#transactionalId;
    if (this.#isFirstProtocol)
      await this.#client.ask({
        of: this.#coordinator,
        call: ADD_OFFSETS_TO_TXN,
        request: { transactionalId, ...this.#identity, groupId: group },
        maxVersion: this.#versions.addOffsets,
        codeOf: ({ errorCode }) => errorCode,
      });
    const offsets = await this.#client.partitionOf(GROUP_METADATA_TOPIC, group);
    if (offsets !== null) this.#places.push(offsets);
    await this.#client.ask(this.#offsetRequest(place, offset));
  }

  /** Like `prepareStraggler`, for a retry of `sendOffset`. */
  prepareOffsetStraggler(place: GroupPlace, offset: number): Straggler {
    const question = { ...this.#offsetRequest(place, offset), patienceMs: 0 };
    return (through) => through.ask(question);
  }

  #offsetRequest(
    { group, topic, partition }: GroupPlace,
    offset: number,
  ): Question<InputOf<typeof TxnOffsetCommitRequest>, TxnOffsetCommitResponse> {
    const transactionalId = this.#transactionalId;
    const partitions = [{ partitionIndex: partition, committedOffset: offset, committedMetadata: '' }];
    return {
      of: { kind: 'group', key: group },
      call: TXN_OFFSET_COMMIT,
      request: { transactionalId, groupId: group, ...this.#identity, topics: [{ name: topic, partitions }] },
      maxVersion: this.#versions.commitOffsets,
      codeOf: ({ topics }) => topics[0]?.partitions[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
    };
  }

  /**
   * Commits or aborts the open transaction.
   * @param retryTimeoutMs see `RoutedRequest`
   */
  async end(committed: boolean, patienceMs?: number): Promise<void> {
    const answer = await this.#client.ask({
      of: this.#coordinator,
      call: END_TXN,
      request: { transactionalId: this.#transactionalId, ...this.#identity, committed },
      maxVersion: this.#versions.end,
      patienceMs,
      codeOf: ({ errorCode }) => errorCode,
    });
    this.#added.clear();
    // After epoch exhaustion, the response has a new producer ID that differs from the one in the markers.
    const isKnown = answer.producerId === this.#identity.producerId;
    const { producerId, producerEpoch } = answer;
    this.#last = {
      places: this.#places,
      isCommitted: committed,
      identity: isKnown ? { producerId, producerEpoch } : null,
    };
    this.#places = [];
    if (!this.#isFirstProtocol) this.#become(answer);
  }

  #become({ producerId, producerEpoch }: ProducerIdentity): void {
    if (producerEpoch === MAX_EPOCH)
      throw new Violation(
        'a producer can always be fenced',
        `${this.#transactionalId} was assigned epoch ${MAX_EPOCH}`,
      );
    this.#identity = { producerId, producerEpoch };
    this.#sequences.clear();
    this.#added.clear();
    this.#places = [];
  }

  get #coordinator() {
    return { kind: 'transaction', key: this.#transactionalId } as const;
  }

  get #versions() {
    return this.#isFirstProtocol ? { ...FIRST_PROTOCOL, produce: this.#oldProduceVersion } : SECOND_PROTOCOL;
  }
}

/**
 * Returns a group's committed offset, or 0 if there is none. Waits until no open transaction includes the
 * offset.
 */
export async function committedOffset(
  client: PatientClient,
  { group, topic, partition }: GroupPlace,
): Promise<number> {
  const answer = await client.ask({
    of: { kind: 'group', key: group },
    call: OFFSET_FETCH,
    request: {
      groupId: group,
      topics: [{ name: topic, partitionIndexes: [partition] }],
      requireStable: true,
    },
    maxVersion: FETCH_WITH_STABLE,
    codeOf: ({ errorCode, topics }) => errorCode || (topics[0]?.partitions[0]?.errorCode ?? ErrorCode.NONE),
  });
  return Math.max(0, answer.topics[0]?.partitions[0]?.committedOffset ?? 0);
}
