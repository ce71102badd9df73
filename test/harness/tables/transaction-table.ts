import { ErrorCode, errorName } from '../../../src/base/errors.ts';
import type { Call } from '../../../src/client/call.ts';
import { defineCall } from '../../../src/client/apis.ts';
import {
  AddOffsetsToTxnRequest,
  AddOffsetsToTxnResponse,
} from '../../../src/protocol/messages/add-offsets-to-txn.ts';
import {
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
} from '../../../src/protocol/messages/add-partitions-to-txn.ts';
import {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
} from '../../../src/protocol/messages/describe-transactions.ts';
import { EndTxnRequest, EndTxnResponse } from '../../../src/protocol/messages/end-txn.ts';
import {
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from '../../../src/protocol/messages/find-coordinator.ts';
import {
  InitProducerIdRequest,
  InitProducerIdResponse,
} from '../../../src/protocol/messages/init-producer-id.ts';
import { ProduceRequest, ProduceResponse } from '../../../src/protocol/messages/produce.ts';
import {
  TxnOffsetCommitRequest,
  TxnOffsetCommitResponse,
} from '../../../src/protocol/messages/txn-offset-commit.ts';
import { batchOf } from '../../broker/helpers/broker-harness.ts';
import { RawConnection } from '../clients/raw-connection.ts';
import { type AnyCall, type Fields, TableMember } from './table-member.ts';
import { eventually } from '../wait.ts';

const FIND_COORDINATOR = defineCall(FindCoordinatorRequest, FindCoordinatorResponse);
const INIT_PRODUCER_ID = defineCall(InitProducerIdRequest, InitProducerIdResponse);
const ADD_PARTITIONS = defineCall(AddPartitionsToTxnRequest, AddPartitionsToTxnResponse);
const ADD_OFFSETS = defineCall(AddOffsetsToTxnRequest, AddOffsetsToTxnResponse);
const END_TXN = defineCall(EndTxnRequest, EndTxnResponse);
const PRODUCE = defineCall(ProduceRequest, ProduceResponse);
const OFFSET_COMMIT = defineCall(TxnOffsetCommitRequest, TxnOffsetCommitResponse);
const DESCRIBE = defineCall(DescribeTransactionsRequest, DescribeTransactionsResponse);

/**
 * Partition counts of the required topics. The steps that set up a state use `begun`; `other` is never part
 * of the transaction beforehand.
 */
export const TRANSACTION_TABLE_TOPICS = { begun: 1, other: 1 } as const;
/** A leaderless topic cannot receive markers, so a transaction that includes it stays in a Prepare state. */
export const TRANSACTION_TABLE_LEADERLESS = ['leaderless'] as const;
/** Broker settings that the table requires. */
export const TRANSACTION_TABLE_SETTINGS = {
  'transaction.state.log.num.partitions': '1',
  'offsets.topic.num.partitions': '1',
  'group.initial.rebalance.delay.ms': '0',
} as const;

const TIMEOUT_MS = 400_000;
/** A producer ID that the brokers never assign during a test. */
const UNKNOWN_PRODUCER_ID = 4_000_000;
/**
 * The API versions used for transaction protocol V1, in which clients add partitions explicitly and the epoch
 * is not bumped per transaction.
 */
const PROTOCOL_V1 = { produce: 11, addOffsets: 3, endTxn: 4, offsetCommit: 4 } as const;

/**
 * Each state is named after the steps that lead to it. After `add leaderless`, the transaction can be
 * committed or aborted, but its markers stay pending. Plain `commit` and `abort` use transaction protocol V1;
 * with `v5` they use EndTxn v5, which bumps the epoch (KIP-890).
 */
export const TRANSACTION_TABLE_STATES = [
  'nothing',
  'init',
  'init, init',
  'init, add',
  'init, write',
  'init, add, commit',
  'init, add, abort',
  'init, write, commit v5',
  'init, write, abort v5',
  'init, write, commit v5, write',
  'init, add, init',
  'init, add leaderless, commit',
  'init, add leaderless, abort',
  'init, add leaderless, commit v5',
  'init, add leaderless, abort v5',
] as const;

/** A producer with a transactional ID that is unique to one case. */
class TableProducer {
  readonly transactionalId: string;
  readonly #member: TableMember;
  producerId = UNKNOWN_PRODUCER_ID;
  producerEpoch = 0;
  readonly #writtenTopics = new Set<string>();
  /** Whether the transaction includes the leaderless topic and therefore never completes. */
  #neverCompletes = false;

  constructor(transactionalId: string, connection: RawConnection) {
    this.transactionalId = transactionalId;
    this.#member = new TableMember('producer', null, connection);
  }

  /** Returns the producer's transactional ID, producer ID and epoch, overridden by `fields`. */
  identity(fields: Fields = {}): Fields {
    const { transactionalId, producerId, producerEpoch } = this;
    return { transactionalId, producerId, producerEpoch, ...fields };
  }

  async request(call: AnyCall, version: number, body: Fields): Promise<Fields> {
    return (await this.#member.request(call, version, body)) as Fields;
  }

  addBody(topic: string, { producerId, producerEpoch, transactionalId }: Fields = this.identity()): Fields {
    return {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions: [0] }],
    };
  }

  writeBody(topic: string, fields: Fields = {}): Fields {
    const { transactionalId, producerId, producerEpoch } = this.identity(fields);
    const baseSequence = this.#writtenTopics.has(topic) ? 1 : 0;
    const producer = { producerId, producerEpoch, baseSequence } as Record<string, number>;
    const records = batchOf(['x'], { ...producer, transactional: true }, Date.now());
    const partitionData = [{ index: 0, records }];
    return { transactionalId, acks: -1, timeoutMs: 5000, topicData: [{ name: topic, partitionData }] };
  }

  async driveTo(state: string): Promise<void> {
    for (const step of state.split(', ')) if (step !== 'nothing') await this.#runStep(step);
  }

  async #runStep(step: string): Promise<void> {
    if (step === 'init') {
      const request = { transactionalId: this.transactionalId, transactionTimeoutMs: TIMEOUT_MS };
      await this.#retryUntilSuccess(INIT_PRODUCER_ID, 5, () => request);
    } else if (step.startsWith('add')) {
      this.#neverCompletes = step === 'add leaderless';
      await this.#retryUntilSuccess(ADD_PARTITIONS, 3, () =>
        this.addBody(this.#neverCompletes ? 'leaderless' : 'begun'),
      );
    } else if (step === 'write') {
      await this.#retryUntilSuccess(PRODUCE, 12, () => this.writeBody('begun'));
      this.#writtenTopics.add('begun');
    } else {
      const isCommitted = step.startsWith('commit');
      const version = step.endsWith('v5') ? 5 : PROTOCOL_V1.endTxn;
      await this.#retryUntilSuccess(END_TXN, version, () => this.identity({ committed: isCommitted }));
      // The epoch bump resets the sequence numbers.
      if (version === 5) this.#writtenTopics.clear();
      // Wait for the markers to be written.
      await this.describe();
    }
  }

  /** Retries a request until it succeeds, then adopts the producer ID and epoch if the response has them. */
  async #retryUntilSuccess(call: AnyCall, version: number, body: () => Fields): Promise<void> {
    const isDone = async (): Promise<boolean> => {
      const response = await this.request(call, version, body());
      if (errorCodesOf(response).some((code) => code !== 0)) return false;
      if (typeof response['producerId'] === 'number' && response['producerId'] >= 0) {
        this.producerId = response['producerId'];
        this.producerEpoch = response['producerEpoch'] as number;
      }
      return true;
    };
    await eventually(`${this.transactionalId}: ${call.name}`, isDone, { timeoutMs: 20_000, intervalMs: 20 });
  }

  /**
   * Whether the response is final, as opposed to a transient error that should be retried. Every response is
   * final if the transaction never completes.
   */
  isFinal(response: Fields): boolean {
    return this.#neverCompletes || !errorCodesOf(response).some((code) => TRANSIENT_ERRORS.has(code));
  }

  /** Describes the transaction. Waits for a Prepare state to end, unless the transaction never completes. */
  async describe(): Promise<string> {
    let text = '';
    const isSettled = async (): Promise<boolean> => {
      const { transactionalId } = this;
      const response = await this.request(DESCRIBE, 0, { transactionalIds: [transactionalId] });
      const [found] = response['transactionStates'] as DescribeTransactionsResponse['transactionStates'];
      if (found === undefined || (found.transactionState.startsWith('Prepare') && !this.#neverCompletes))
        return false;
      const { errorCode, transactionState, transactionTimeoutMs, producerEpoch, topics } = found;
      const partitionNames = topics.map(({ topic, partitions }) => `${topic}:${partitions.join(',')}`).sort();
      text =
        errorCode === 0
          ? `${transactionState} epoch ${producerEpoch}, ${transactionTimeoutMs} ms [${partitionNames.join(' ')}]`
          : errorName(errorCode);
      return true;
    };
    await eventually(`the markers of ${this.transactionalId} are written`, isSettled, {
      timeoutMs: 20_000,
      intervalMs: 20,
    });
    return text;
  }

  close(): void {
    this.#member.close();
  }
}

type Probe = (producer: TableProducer) => readonly [call: Call<never, object>, version: number, body: Fields];

function init(fields: (producer: TableProducer) => Fields = () => ({}), version = 5): Probe {
  return (producer) => [
    INIT_PRODUCER_ID,
    version,
    {
      transactionalId: producer.transactionalId,
      transactionTimeoutMs: 2 * TIMEOUT_MS,
      ...fields(producer),
    },
  ];
}

function endTxn(
  committed: boolean,
  version: number,
  fields: (producer: TableProducer) => Fields = () => ({}),
) {
  return (producer: TableProducer) =>
    [END_TXN, version, producer.identity({ committed, ...fields(producer) })] as const;
}

function add(topic: string, fields: (producer: TableProducer) => Fields = () => ({})): Probe {
  return (producer) => [ADD_PARTITIONS, 3, producer.addBody(topic, producer.identity(fields(producer)))];
}

function addAsBroker(verifyOnly: boolean): Probe {
  return (producer) => {
    const topics = ['begun', 'other'].map((name) => ({ name, partitions: [0] }));
    return [ADD_PARTITIONS, 5, { transactions: [producer.identity({ verifyOnly, topics })] }];
  };
}

function write(version: number, fields: (producer: TableProducer) => Fields = () => ({})): Probe {
  return (producer) => [PRODUCE, version, producer.writeBody('other', fields(producer))];
}

function commitOffsets(version: number, fields: (producer: TableProducer) => Fields = () => ({})): Probe {
  return (producer) => {
    const partitions = [{ partitionIndex: 0, committedOffset: 3, committedMetadata: '' }];
    const topics = [{ name: 'begun', partitions }];
    const { transactionalId: groupId } = producer;
    return [OFFSET_COMMIT, version, producer.identity({ groupId, topics, ...fields(producer) })];
  };
}

const olderEpoch = ({ producerEpoch }: TableProducer): Fields => ({ producerEpoch: producerEpoch - 1 });
const futureEpoch = ({ producerEpoch }: TableProducer): Fields => ({ producerEpoch: producerEpoch + 1 });
const unknownProducer = (): Fields => ({ producerId: UNKNOWN_PRODUCER_ID + 1 });
const currentProducer = ({ producerId, producerEpoch }: TableProducer): Fields => ({
  producerId,
  producerEpoch,
});

/** The requests that are sent in each transaction state. */
export const TRANSACTION_TABLE_PROBES: Readonly<Record<string, Probe>> = {
  'init: a new producer': init(),
  'init: the current epoch': init(currentProducer),
  'init: an older epoch': init((producer) => ({ ...currentProducer(producer), ...olderEpoch(producer) })),
  'init: a future epoch': init((producer) => ({ ...currentProducer(producer), ...futureEpoch(producer) })),
  'init: an unknown producer ID': init((producer) => ({
    ...currentProducer(producer),
    ...unknownProducer(),
  })),
  'init: a zero timeout': init(() => ({ transactionTimeoutMs: 0 })),
  'init: a timeout above the maximum': init(() => ({ transactionTimeoutMs: 900_001 })),
  'init: an empty transactional ID': init(() => ({ transactionalId: '' })),
  'add: a partition': add('other'),
  'add: an already added partition': add('begun'),
  'add: an unknown topic': add('nowhere'),
  'add: an older epoch': add('other', olderEpoch),
  'add: a future epoch': add('other', futureEpoch),
  'add: an unknown producer ID': add('other', unknownProducer),
  'add: by a broker': addAsBroker(false),
  'verify: by a broker': addAsBroker(true),
  'write: version 11': write(PROTOCOL_V1.produce),
  'write: version 12': write(12),
  'write: version 12, an older epoch': write(12, olderEpoch),
  'write: version 12, a future epoch': write(12, futureEpoch),
  'write: version 12, an unknown transactional ID': write(12, () => ({ transactionalId: 'nobody' })),
  'commit: version 4': endTxn(true, PROTOCOL_V1.endTxn),
  'commit: version 4, an older epoch': endTxn(true, PROTOCOL_V1.endTxn, olderEpoch),
  'commit: version 4, an unknown producer ID': endTxn(true, PROTOCOL_V1.endTxn, unknownProducer),
  'abort: version 4': endTxn(false, PROTOCOL_V1.endTxn),
  'abort: version 4, a future epoch': endTxn(false, PROTOCOL_V1.endTxn, futureEpoch),
  'commit: version 5': endTxn(true, 5),
  'commit: version 5, an older epoch': endTxn(true, 5, olderEpoch),
  'commit: version 5, a future epoch': endTxn(true, 5, futureEpoch),
  'commit: version 5, an unknown producer ID': endTxn(true, 5, unknownProducer),
  'abort: version 5': endTxn(false, 5),
  'abort: version 5, an older epoch': endTxn(false, 5, olderEpoch),
  'abort: version 5, a future epoch': endTxn(false, 5, futureEpoch),
  'add a group': (producer) => [
    ADD_OFFSETS,
    PROTOCOL_V1.addOffsets,
    producer.identity({ groupId: producer.transactionalId }),
  ],
  'add a group: an older epoch': (producer) => [
    ADD_OFFSETS,
    PROTOCOL_V1.addOffsets,
    producer.identity({ groupId: producer.transactionalId, ...olderEpoch(producer) }),
  ],
  'commit offsets: version 4': commitOffsets(PROTOCOL_V1.offsetCommit),
  'commit offsets: version 5': commitOffsets(5),
  'commit offsets: version 5, an older epoch': commitOffsets(5, olderEpoch),
  'commit offsets: version 5, an unknown member': commitOffsets(5, () => ({
    memberId: 'nobody',
    generationIdOrMemberEpoch: 1,
  })),
};

/**
 * Errors that reflect the broker's condition rather than the transaction's state. With one replica,
 * NOT_ENOUGH_REPLICAS means that the leader could not verify the transaction, which happens to Kafka under
 * load.
 */
const TRANSIENT_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
]);

/** Returns all `errorCode` and `partitionErrorCode` values in a response, at any depth. */
function errorCodesOf(response: Fields): readonly number[] {
  return [...JSON.stringify(response).matchAll(/rrorCode":(-?\d+)/g)].map(([, code]) => Number(code));
}

/**
 * Drives a new transactional ID to `state`, sends one request, and describes the response and the resulting
 * transaction.
 */
export async function transactionTableEntry(port: number, state: string, name: string): Promise<string> {
  const producer = new TableProducer(`${state} | ${name}`, await RawConnection.open(port));
  try {
    await producer.driveTo(state);
    const [call, version, body] = (TRANSACTION_TABLE_PROBES[name] as Probe)(producer);
    let response: Fields = {};
    const isFinal = async (): Promise<boolean> => {
      response = await producer.request(call, version, body);
      return producer.isFinal(response);
    };
    await eventually(`${producer.transactionalId} receives a final response`, isFinal, {
      timeoutMs: 20_000,
      intervalMs: 20,
    });
    const { producerId, transactionalId } = producer;
    const text = JSON.stringify(response, (key, value: unknown) => replacer(key, value, producerId));
    return `${text.replaceAll(transactionalId, 't')} → ${await producer.describe()}`;
  } finally {
    producer.close();
  }
}

/** Fields that are not compared, because they depend on other cases, on timing or on the broker's wording. */
const IGNORED_FIELDS = new Set([
  'errorMessage',
  'baseOffset',
  'logStartOffset',
  'logAppendTimeMs',
  'throttleTimeMs',
]);

function replacer(key: string, value: unknown, producerId: number): unknown {
  if (IGNORED_FIELDS.has(key)) return undefined;
  if (key === 'errorCode' || key === 'partitionErrorCode') return errorName(value as number);
  // Kafka's order depends on the hashes of the names.
  if (key === 'topicResults')
    return [...(value as { readonly name: string }[])].sort((a, b) => (a.name < b.name ? -1 : 1));
  if (key !== 'producerId' || value === -1) return value;
  return value === producerId ? 'same' : 'new';
}

/** Resolves when the transaction and group coordinators are ready. */
export async function waitForCoordinators(port: number): Promise<void> {
  const producer = new TableProducer('first', await RawConnection.open(port));
  const isFound = async (): Promise<boolean> => {
    const responses = await Promise.all(
      [0, 1].map(async (keyType) => {
        const client = new TableMember('finder', null, await RawConnection.open(port));
        const response = await client.request(FIND_COORDINATOR, 4, {
          keyType,
          coordinatorKeys: ['first'],
        });
        client.close();
        return response as FindCoordinatorResponse;
      }),
    );
    return responses.every(({ coordinators }) => coordinators[0]?.errorCode === 0);
  };
  await eventually('both coordinators are available', isFound, { timeoutMs: 60_000 });
  await producer.driveTo('init');
  producer.close();
}
