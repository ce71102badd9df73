/**
 * Seeds transactional IDs with producer epochs near exhaustion, because no run is long enough to bump an
 * epoch some 32,000 times.
 */
import { ErrorCode } from '../../src/base/errors.ts';
import { INIT_PRODUCER_ID, PRODUCE } from '../../src/client/apis.ts';
import { encodeCoordinatorRecord } from '../../src/coordinator/runtime/coordinator-record.ts';
import { partitionFor } from '../../src/coordinator/runtime/partition-for.ts';
import { NO_PARTITIONS, NONE, TransactionState } from '../../src/coordinator/transaction/transaction.ts';
import { transactionRecord } from '../../src/coordinator/transaction/transaction-records.ts';
import { TRANSACTION_STATE_TOPIC } from '../../src/metadata/topics/internal-topics.ts';
import { buildBatch } from '../../src/records/builder.ts';
import type { ClientHost } from '../replication/client-host.ts';
import { InlineCompute } from '../virtual/compute.ts';
import { RetryingClient } from './retrying-client.ts';

/** The client ID that is allowed to write to internal topics. */
const ADMIN_CLIENT_ID = '__admin_client';
/** Far above the producer IDs that the controller allocates in a run. */
const FIRST_PRODUCER_ID = 1_000_000_000;
const TIMEOUT_MS = 30_000;
const PRODUCE_VERSION = 12;
const INIT_VERSION = 5;

/**
 * Appends a state record for each transactional ID to `__transaction_state`. Call it before the producers
 * start.
 * @param epochs initial producer epoch by transactional ID
 */
export async function seedProducerEpochs(
  host: ClientHost,
  epochs: ReadonlyMap<string, number>,
  statePartitions: number,
): Promise<void> {
  const client = new RetryingClient({ ...host, options: { ...host.options, clientId: ADMIN_CLIENT_ID } });
  let producerId = FIRST_PRODUCER_ID;
  for (const [transactionalId, producerEpoch] of epochs) {
    const partition = partitionFor(transactionalId, statePartitions);
    // Find another transactional ID that maps to the same partition, and so to the same coordinator.
    let neighbor = 0;
    while (partitionFor(`neighbor-${neighbor}`, statePartitions) !== partition) neighbor++;
    // This call creates `__transaction_state` if necessary. The identical call below makes the coordinator
    // notice the externally written record and reload.
    await initProducerId(client, `neighbor-${neighbor}`);
    const records = stateBatch(transactionalId, producerId++, producerEpoch, host.world.clock.wallMs());
    await client.send({
      destination: { kind: 'leader', topic: TRANSACTION_STATE_TOPIC, partition },
      call: PRODUCE,
      request: {
        transactionalId: null,
        acks: -1,
        timeoutMs: TIMEOUT_MS,
        topicData: [{ name: TRANSACTION_STATE_TOPIC, partitionData: [{ index: partition, records }] }],
      },
      maxVersion: PRODUCE_VERSION,
      retryTimeoutMs: TIMEOUT_MS,
      errorCodeOf: ({ responses }) =>
        responses[0]?.partitionResponses[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR,
    });
    await initProducerId(client, `neighbor-${neighbor}`);
  }
  client.close();
}

async function initProducerId(client: RetryingClient, transactionalId: string): Promise<void> {
  await client.send({
    destination: { kind: 'transaction', key: transactionalId },
    call: INIT_PRODUCER_ID,
    request: { transactionalId, transactionTimeoutMs: TIMEOUT_MS, producerId: NONE, producerEpoch: NONE },
    maxVersion: INIT_VERSION,
    retryTimeoutMs: TIMEOUT_MS,
    errorCodeOf: ({ errorCode }) => errorCode,
  });
}

function stateBatch(
  transactionalId: string,
  producerId: number,
  producerEpoch: number,
  wallMs: number,
): Buffer {
  const state = {
    producerId,
    previousProducerId: NONE,
    nextProducerId: NONE,
    producerEpoch,
    lastProducerEpoch: NONE,
    timeoutMs: TIMEOUT_MS,
    state: TransactionState.EMPTY,
    partitions: NO_PARTITIONS,
    startMs: NONE,
    updatedMs: wallMs,
    version: 0,
  };
  const record = encodeCoordinatorRecord(transactionRecord(transactionalId, state, 0));
  return buildBatch({ records: [{ ...record, timestampMs: wallMs }] }, new InlineCompute());
}
