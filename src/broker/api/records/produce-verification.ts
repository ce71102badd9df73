import { ErrorCode } from '../../../base/errors.ts';
import type { ProducerIdentity } from '../../../coordinator/transaction/transaction-shard.ts';
import type { VerificationGuard } from '../../../log/producer/verification-guard.ts';
import type { ProduceRequest } from '../../../protocol/messages/produce.ts';
import { BATCH_HEADER_BYTES, BatchAttribute, BatchField } from '../../../records/batch.ts';
import { readInt64 } from '../../../records/int64.ts';
import type { Partition } from '../../../replication/partition.ts';
import { PartitionVerification } from '../../coordinators/partition-verification.ts';
import type { TransactionVerifier, VerificationCodes } from '../../coordinators/transaction-verifier.ts';
import type { Partitions } from '../../replicas/partitions.ts';

/**
 * From this version, the partition leader adds partitions to the transaction instead of the client (KIP-890).
 */
const FIRST_VERSION_WITH_IMPLICIT_ADD = 12;
/** The first version that supports TRANSACTION_ABORTABLE. */
const FIRST_VERSION_WITH_ABORTABLE = 11;

/** Dependencies for verifying transactional Produce requests. */
export interface ProduceVerification {
  readonly verifier: TransactionVerifier;
  /** Reads the dynamic config `transaction.partition.verification.enable`. */
  readonly isEnabled: () => boolean;
}

export function isTransactional(records: Buffer | null): boolean {
  if (records === null || records.length < BATCH_HEADER_BYTES) return false;
  return (records.readInt16BE(BatchField.attributes) & BatchAttribute.transactional) !== 0;
}

/** Whether the transactional batches of a request differ in producer id or epoch. */
export function hasMultipleProducers({ topicData }: ProduceRequest): boolean {
  let first: ProducerIdentity | null = null;
  for (const { partitionData } of topicData)
    for (const { records } of partitionData) {
      if (records === null || !isTransactional(records)) continue;
      const producer = producerOf(records);
      first ??= producer;
      const isSameId = Object.is(producer.producerId, first.producerId);
      if (!isSameId || producer.producerEpoch !== first.producerEpoch) return true;
    }
  return false;
}

/** The result of verifying the transactional batches of a request. */
export class VerificationResult {
  readonly #verifications: ReadonlyMap<Partition, PartitionVerification>;
  readonly #codes: VerificationCodes | null;
  readonly #apiVersion: number;

  /** @param codes null if no partition needed verification by the coordinator. */
  constructor(
    verifications: ReadonlyMap<Partition, PartitionVerification>,
    codes: VerificationCodes | null,
    apiVersion: number,
  ) {
    this.#verifications = verifications;
    this.#codes = codes;
    this.#apiVersion = apiVersion;
  }

  /**
   * Returns `NONE` if a transactional batch may be appended to the partition, otherwise the error for the
   * producer. The append must pass `guardOf(partition)` as its guard.
   */
  errorFor(partition: Partition): ErrorCode {
    const verification = this.#verifications.get(partition);
    // This broker was not the leader when verification began, or leadership has changed since.
    if (verification === undefined || !verification.isCurrent) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (!verification.needsCoordinator || this.#codes === null) return ErrorCode.NONE;
    const code = this.#codes(partition.topic, partition.partition);
    switch (code) {
      case ErrorCode.NONE:
        // The log would report a hanging transaction, which forces the producer to abort.
        return verification.mayBeStaleLeader() ? ErrorCode.NOT_LEADER_OR_FOLLOWER : code;
      case ErrorCode.TRANSACTION_ABORTABLE:
        return this.#apiVersion < FIRST_VERSION_WITH_ABORTABLE ? ErrorCode.INVALID_TXN_STATE : code;
      case ErrorCode.CONCURRENT_TRANSACTIONS:
        // Older producers do not expect this error from Produce, but they retry on NOT_ENOUGH_REPLICAS.
        return this.#apiVersion < FIRST_VERSION_WITH_IMPLICIT_ADD ? ErrorCode.NOT_ENOUGH_REPLICAS : code;
      // Not all producers retry a Produce request that fails with a coordinator error.
      case ErrorCode.COORDINATOR_NOT_AVAILABLE:
        return ErrorCode.NOT_ENOUGH_REPLICAS;
      default:
        return code;
    }
  }

  /** The verification guard to pass when appending a transactional batch. */
  guardOf(partition: Partition): VerificationGuard | undefined {
    return this.#verifications.get(partition)?.guard;
  }
}

/**
 * Verifies with the coordinator each partition in which the request starts a transaction. `done` is called
 * synchronously if there is no such partition. It receives null if verification does not apply to the
 * request.
 *
 * @param request must have at most one producer; see `hasMultipleProducers`.
 */
export function verifyTransaction(
  { verifier, isEnabled }: ProduceVerification,
  partitions: Partitions,
  request: ProduceRequest,
  apiVersion: number,
  topicName: (topic: ProduceRequest['topicData'][number]) => string,
  done: (result: VerificationResult | null) => void,
): void {
  const addsPartitions = apiVersion >= FIRST_VERSION_WITH_IMPLICIT_ADD;
  const { transactionalId } = request;
  if (transactionalId === null || (!addsPartitions && !isEnabled())) return done(null);
  const verifications = new Map<Partition, PartitionVerification>();
  const topics = new Map<string, number[]>();
  let producer: ProducerIdentity | null = null;
  for (const topic of request.topicData) {
    const name = topicName(topic);
    for (const { index, records } of topic.partitionData) {
      if (records === null || !isTransactional(records)) continue;
      producer ??= producerOf(records);
      // An invalid producer id cannot be verified. The log rejects the batch, unless the id is -1: as in
      // Kafka, that batch is appended outside any transaction.
      if (!Number.isSafeInteger(producer.producerId) || producer.producerId < 0) return done(null);
      const partition = partitions.find(name, index);
      if (partition === null || !partition.isLeader || verifications.has(partition)) continue;
      // A mirror topic writes no marker, so nothing would fence the batch if it were promoted meanwhile.
      if (partition.mirror !== null) continue;
      const verification = new PartitionVerification(partition, producer, addsPartitions);
      verifications.set(partition, verification);
      if (!verification.needsCoordinator) continue;
      const indexes = topics.get(name);
      if (indexes === undefined) topics.set(name, [index]);
      else indexes.push(index);
    }
  }
  if (producer === null || topics.size === 0)
    return done(new VerificationResult(verifications, null, apiVersion));
  return verifier.verify({ transactionalId, producer, topics, addsPartitions }, (codes) =>
    done(new VerificationResult(verifications, codes, apiVersion)),
  );
}

function producerOf(records: Buffer): ProducerIdentity {
  return {
    producerId: readInt64(records, BatchField.producerId),
    producerEpoch: records.readInt16BE(BatchField.producerEpoch),
  };
}
