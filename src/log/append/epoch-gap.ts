import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC } from '../../records/batch.ts';

/**
 * Whether a new leader epoch follows an offset gap if `records` are appended to `log`. It may then start in
 * the gap. A copy that started it later could not detect, once it leads, that a follower diverged there.
 */
export function hasEpochGap(
  records: Buffer,
  log: { readonly logEndOffset: number; readonly latestEpoch: number },
): boolean {
  let { logEndOffset: nextOffset, latestEpoch } = log;
  const view = new BatchView();
  for (let position = 0; position + BATCH_HEADER_BYTES <= records.length; position += view.sizeBytes) {
    const { magic, sizeBytes, baseOffset, endOffset, partitionLeaderEpoch } = view.moveTo(records, position);
    if (!(sizeBytes > 0)) break;
    if (magic !== CURRENT_MAGIC) continue;
    if (baseOffset > nextOffset && partitionLeaderEpoch > latestEpoch) return true;
    nextOffset = endOffset;
    latestEpoch = partitionLeaderEpoch;
  }
  return false;
}
