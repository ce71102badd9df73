/** Opens healthy and hanging transactions on partition 0 of a topic. */
import assert from 'node:assert/strict';
import { errorName } from '../../../src/base/errors.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import { PRODUCE } from '../../../src/client/apis.ts';
import type { ClientOptions } from '../../../src/client/cluster.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { batchOf } from '../../broker/helpers/broker-harness.ts';
import { realPorts } from '../clients/real-ports.ts';
import { retryUntilPasses } from '../wait.ts';

/** From the next version on, the leader adds the partition to the transaction itself (KIP-890). */
const UNVERIFIED_PRODUCE = { ...PRODUCE, maxVersion: 11 };

export class OpenTransactions {
  readonly #real = realPorts();
  readonly #options: ClientOptions;
  readonly #admin: Admin;
  readonly #producers: Producer[] = [];

  constructor(options: ClientOptions) {
    this.#options = options;
    this.#admin = new Admin(this.#real.ports, options);
  }

  async ongoing(transactionalId: string, topic: string): Promise<Producer> {
    const producer = new Producer(this.#real.ports, {
      ...this.#options,
      transactionalId,
      transactionTimeoutMs: 600_000,
    });
    this.#producers.push(producer);
    await producer.begin();
    await producer.send({ topic, partition: 0, value: Buffer.from('ongoing') });
    return producer;
  }

  /** Requires `transaction.partition.verification.enable=false`. */
  async hanging(producerId: number, topic: string, timestampMs = Date.now() - 3_600_000): Promise<void> {
    const batch = { producerId, producerEpoch: 0, baseSequence: 0, transactional: true };
    const records = batchOf(['hanging'], batch, timestampMs);
    const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }];
    const request = { transactionalId: 'unknown-to-the-coordinator', acks: -1, timeoutMs: 10_000, topicData };
    await retryUntilPasses(async () => {
      const [info] = await this.#admin.describeTopics([topic]);
      const { responses } = await this.#admin.request(
        UNVERIFIED_PRODUCE,
        () => request,
        info?.partitions[0]?.leader,
      );
      assert.equal(errorName(responses[0]?.partitionResponses[0]?.errorCode ?? -1), 'NONE');
    });
  }

  async close(): Promise<void> {
    for (const client of [this.#admin, ...this.#producers]) client.close();
    await this.#real.close();
  }
}
