import assert from 'node:assert/strict';
import { ErrorCode, errorName } from '../../../src/base/errors.ts';
import { AddPartitionsToTxn, EndTxn, FindCoordinator, InitProducerId, Produce } from './apis.ts';
import { batchOf, type BrokerHarness } from './broker-harness.ts';
import { KeyType } from './protocol-constants.ts';
import type { TestClient } from './test-client.ts';

/** Request versions for transaction V1, in which the client adds partitions to the transaction explicitly. */
export const TRANSACTION_V1 = { produce: 11, endTxn: 4 };
/**
 * Request versions for transaction V2 (KIP-890), in which the leader adds partitions and each transaction
 * bumps the epoch.
 */
export const TRANSACTION_V2 = { produce: 12, endTxn: 5 };

/** A transactional producer that writes to partition 0 of each topic. */
export class TransactionalProducer {
  readonly #harness: BrokerHarness;
  readonly #client: TestClient;
  readonly transactionalId: string;
  producerId = -1;
  producerEpoch = -1;
  /** Next sequence number by topic. */
  readonly #sequences = new Map<string, number>();

  private constructor(harness: BrokerHarness, client: TestClient, transactionalId: string) {
    this.#harness = harness;
    this.#client = client;
    this.transactionalId = transactionalId;
  }

  /** Connects and initializes the producer, waiting until any previous transaction of its ID has ended. */
  static async open(harness: BrokerHarness, transactionalId: string, timeoutMs = 60_000) {
    const { env } = harness;
    const client = await env.connect(harness.broker);
    const findRequest = { keyType: KeyType.TRANSACTION, coordinatorKeys: [transactionalId] };
    assert.equal(
      (await env.wait(client.call(FindCoordinator, 4, findRequest))).coordinators[0]?.errorCode,
      0,
    );
    const producer = new TransactionalProducer(harness, client, transactionalId);
    const request = { transactionalId, transactionTimeoutMs: timeoutMs };
    for (;;) {
      const response = await env.wait(client.call(InitProducerId, 5, request));
      if (response.errorCode === ErrorCode.CONCURRENT_TRANSACTIONS) {
        await env.advance(20);
        continue;
      }
      assert.equal(errorName(response.errorCode), 'NONE');
      Object.assign(producer, { producerId: response.producerId, producerEpoch: response.producerEpoch });
      return producer;
    }
  }

  /**
   * Adds partition 0 of the topic to the transaction. Returns -2, which is not an error code, if the response
   * omits the partition.
   */
  async addPartition(topic: string): Promise<ErrorCode> {
    const response = await this.#harness.env.wait(
      this.#client.call(AddPartitionsToTxn, 3, {
        v3AndBelowTransactionalId: this.transactionalId,
        v3AndBelowProducerId: this.producerId,
        v3AndBelowProducerEpoch: this.producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [0] }],
      }),
    );
    return response.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode ?? -2;
  }

  /**
   * Produces one record without advancing time. Returns -2, which is not an error code, if the response omits
   * the partition.
   */
  async write(topic: string, value: string, version: number): Promise<ErrorCode> {
    const { producerId, producerEpoch, transactionalId } = this;
    const baseSequence = this.#sequences.get(topic) ?? 0;
    this.#sequences.set(topic, baseSequence + 1);
    const batch = { producerId, producerEpoch, baseSequence, transactional: true };
    const records = batchOf([value], batch, this.#harness.env.wallMs());
    const response = await this.#client.call(Produce, version, {
      transactionalId,
      acks: -1,
      timeoutMs: 5000,
      topicData: [{ name: topic, partitionData: [{ index: 0, records }] }],
    });
    return response.responses[0]?.partitionResponses[0]?.errorCode ?? -2;
  }

  /** Commits or aborts the transaction without advancing time. */
  async end(committed: boolean, version: number, client = this.#client): Promise<ErrorCode> {
    const { producerId, producerEpoch, transactionalId } = this;
    const request = { transactionalId, producerId, producerEpoch, committed };
    const response = await client.call(EndTxn, version, request);
    // With transaction V2, the response carries a bumped epoch, in which sequences restart at 0.
    if (response.errorCode === ErrorCode.NONE && version >= 5) {
      this.producerId = response.producerId;
      this.producerEpoch = response.producerEpoch;
      this.#sequences.clear();
    }
    return response.errorCode;
  }
}
