import type { DeliveryState } from '../../coordinator/share/share-state.ts';

/** An upper bound while the log starts among finished offsets, because only their number is known. */
export function shareLag(
  { startOffset, deliveryCompleteCount }: Omit<DeliveryState, 'stateBatches'>,
  highWatermark: number,
  logStartOffset: number,
): number {
  const finishedEnd = startOffset + Math.max(deliveryCompleteCount, 0);
  return Math.max(highWatermark - Math.max(finishedEnd, logStartOffset), 0);
}
