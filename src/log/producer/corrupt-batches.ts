/** Decides how much a replay can learn from a flushed batch that may be corrupt. */
import type { Compute } from '../../io/compute.ts';
import { CURRENT_MAGIC } from '../../records/batch.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import type { ProducerStateManager } from './producer-state-manager.ts';

const MARKER_BATCH_BYTES = 78;

/**
 * Whether the current batch may belong to a producer and has an invalid CRC. Applying it could make a new
 * batch a duplicate, or change the outcome of a transaction.
 * @throws DiskError
 */
export function isCorruptProducerBatch(scanner: BatchScanner, compute: Compute): boolean {
  // No CRC covers the magic of a current batch, so a corrupt one can pass for a legacy entry.
  if (scanner.magic !== CURRENT_MAGIC) return !scanner.isValid(compute);
  const { hasProducerId, producerEpoch, isTransactional } = scanner.view;
  return (hasProducerId || producerEpoch >= 0 || isTransactional) && !scanner.isValid(compute);
}

/** Whether the producer state confirms the header of a corrupt batch, so that a retry can be deduplicated. */
export function continuesSequence(producers: ProducerStateManager<unknown>, scanner: BatchScanner): boolean {
  const { view } = scanner;
  if (scanner.magic !== CURRENT_MAGIC || view.isControl || !view.hasProducerId) return false;
  const entry = producers.get(view.producerId);
  return (
    entry !== null &&
    view.producerEpoch === entry.epoch &&
    view.baseSequence === entry.lastSequence + 1 &&
    view.recordCount === view.lastOffsetDelta + 1 &&
    view.isTransactional === entry.hasOpenTransaction
  );
}

/** Whether the current batch, which is corrupt, may be a transaction marker. */
export function mayBeMarker({ view, magic, sizeBytes }: BatchScanner): boolean {
  if (magic !== CURRENT_MAGIC) return sizeBytes === MARKER_BATCH_BYTES;
  // A marker has no sequence. The timestamp rules out a zeroed header.
  const isData = view.baseSequence >= 0 && view.maxTimestamp > 0;
  return view.isControl || (sizeBytes === MARKER_BATCH_BYTES && !isData);
}
