import { NONE } from '../../records/batch.ts';

/**
 * What the leader verified with the transaction coordinator before a transactional append (KIP-890). A marker
 * may reach the log between the verification and the append, so the log checks the guard before it accepts
 * the batch. A guard is valid within one leader epoch.
 */
export interface VerificationGuard {
  /** Log end offset when the verification started; -1 if it was skipped because the transaction was open. */
  readonly verifiedAtOffset: number;
  /** Whether each transaction has its own producer epoch (transaction version 2) and starts at sequence 0. */
  readonly bumpsEpoch: boolean;
}

/** The state of a producer that a guard is checked against. */
export interface GuardedProducer {
  readonly epoch: number;
  readonly hasOpenTransaction: boolean;
  /** -1 if no marker was appended since the log was loaded. */
  readonly lastMarkerOffset: number;
}

/** Whether a batch with this epoch continues an open transaction, and so needs no verification. */
export function continuesTransaction(producer: GuardedProducer | null, epoch: number): boolean {
  return producer !== null && producer.hasOpenTransaction && producer.epoch === epoch;
}

/**
 * Whether a transaction of an earlier epoch is still open. If the coordinator has accepted `epoch`, this log
 * lacks that transaction's marker, and the next commit would include its records.
 */
export function isMissingMarker(producer: GuardedProducer, epoch: number): boolean {
  return producer.hasOpenTransaction && producer.epoch < epoch;
}

/**
 * Whether a transactional batch belongs to a transaction that its coordinator will still end with a marker.
 * The caller has already rejected epochs below the producer's.
 */
export function isVerified(
  guard: VerificationGuard,
  producer: GuardedProducer | null,
  epoch: number,
): boolean {
  if (continuesTransaction(producer, epoch)) return true;
  // Verification was skipped because the transaction was open, but it has ended since.
  if (guard.verifiedAtOffset === NONE) return false;
  // Without epoch bumps, a marker appended since the verification has ended the transaction. With them, that
  // marker would have fenced this epoch, so any marker with this epoch ended the previous transaction.
  return guard.bumpsEpoch || (producer?.lastMarkerOffset ?? NONE) < guard.verifiedAtOffset;
}
