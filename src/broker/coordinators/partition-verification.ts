import { ErrorCode } from '../../base/errors.ts';
import type { ProducerIdentity } from '../../coordinator/transaction/transaction-shard.ts';
import {
  continuesTransaction,
  isMissingMarker,
  isVerified,
  type VerificationGuard,
} from '../../log/producer/verification-guard.ts';
import { NONE } from '../../records/batch.ts';
import type { Partition } from '../../replication/partition.ts';

/** The state of a partition at the moment its leader starts to verify a transactional write. */
export class PartitionVerification {
  readonly partition: Partition;
  readonly guard: VerificationGuard;
  readonly #producer: ProducerIdentity;
  readonly #leaderEpoch: number;

  /**
   * @param partition must be led by this broker.
   * @param bumpsEpoch whether each transaction has its own producer epoch (transaction version 2).
   */
  constructor(partition: Partition, producer: ProducerIdentity, bumpsEpoch: boolean) {
    const { log } = partition;
    this.partition = partition;
    this.#producer = producer;
    this.#leaderEpoch = partition.leaderEpoch;
    const isOpen = continuesTransaction(log?.producer(producer.producerId) ?? null, producer.producerEpoch);
    // A transaction that is already open in the partition needs no verification, which `NONE` indicates.
    this.guard = { verifiedAtOffset: isOpen ? NONE : (log?.logEndOffset ?? NONE), bumpsEpoch };
  }

  /** Whether the coordinator must be consulted. False if the transaction is already open in the partition. */
  get needsCoordinator(): boolean {
    return this.guard.verifiedAtOffset !== NONE;
  }

  /**
   * False once the leader epoch has ended. Another leader may then have written the marker or truncated the
   * log.
   */
  get isCurrent(): boolean {
    return this.partition.isLeader && this.partition.leaderEpoch === this.#leaderEpoch;
  }

  /**
   * Call after the coordinator has accepted the write. If the producer's previous transaction is still open
   * here, its marker was either lost or written by a new leader that this broker does not know about yet.
   */
  mayBeStaleLeader(): boolean {
    return this.#hangingOffset !== NONE && !this.partition.confirmLeadership(this.#hangingOffset);
  }

  /** The first offset of the producer's open transaction if it has an earlier epoch, otherwise `NONE`. */
  get #hangingOffset(): number {
    const { producerId, producerEpoch } = this.#producer;
    const entry = this.partition.log?.producer(producerId) ?? null;
    return entry !== null && isMissingMarker(entry, producerEpoch) ? entry.currentTxnFirstOffset : NONE;
  }

  /**
   * Checks the guard against the published state of the log. Valid only for the sole writer of a partition,
   * and only while it has no marker for this producer in flight. Other writers pass `guard` to the append.
   */
  check(): ErrorCode {
    if (!this.isCurrent || this.mayBeStaleLeader()) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (this.#hangingOffset !== NONE) return ErrorCode.TRANSACTION_ABORTABLE;
    const { producerId, producerEpoch } = this.#producer;
    const entry = this.partition.log?.producer(producerId) ?? null;
    if (entry !== null && producerEpoch < entry.epoch) return ErrorCode.INVALID_PRODUCER_EPOCH;
    return isVerified(this.guard, entry, producerEpoch) ? ErrorCode.NONE : ErrorCode.INVALID_TXN_STATE;
  }
}
