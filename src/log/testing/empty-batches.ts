/** Checks `skipsEmptyBatches` and `endsAtEmptyRun`, which local and remote reads both implement. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { BATCH_HEADER_BYTES, BatchView } from '../../records/batch.ts';

interface ReadLimits {
  readonly maxBytes: number;
  readonly upperBoundOffset: number;
}

/** Whether each batch of a log is empty. The longest runs span several segments, chunks and index entries. */
export const batchLayout = fc
  .array(fc.constantFrom(0, 0, 1, 2, 3, 150), { minLength: 2, maxLength: 8 })
  .map((runs) => runs.flatMap((length) => [...Array<boolean>(length).fill(true), false]));

/** Consumes `batches`, which start at offset 0, up to several bounds and with several size limits. */
export function assertEmptyBatchesSkipped(
  batches: readonly Buffer[],
  read: (offset: number, limits: ReadLimits) => Buffer,
): void {
  const all = viewsOf(Buffer.concat(batches));
  const offsetsWithRecords = (views: readonly BatchView[]): number[] =>
    views.filter(({ recordCount }) => recordCount > 0).map(({ baseOffset }) => baseOffset);
  for (const visible of [all, all.slice(0, -1), all.slice(0, Math.ceil(all.length / 2))])
    for (const maxBytes of [1, 2 * BATCH_HEADER_BYTES, 1 << 20]) {
      const upperBoundOffset = (visible.at(-1) as BatchView).endOffset;
      const consumed: BatchView[] = [];
      for (let offset = 0; offset < upperBoundOffset;) {
        const response = viewsOf(read(offset, { maxBytes, upperBoundOffset }));
        const first = response[0] ?? assert.fail(`no batch at offset ${offset}`);
        assert.ok(first.recordCount > 0 || first.endOffset === upperBoundOffset, `empty batch at ${offset}`);
        for (const [i, { recordCount }] of response.entries())
          assert.ok(recordCount > 0 || response[i - 1]?.recordCount !== 0, 'two empty batches in a row');
        consumed.push(...response);
        offset = (response.at(-1) as BatchView).endOffset;
      }
      assert.deepEqual(offsetsWithRecords(consumed), offsetsWithRecords(visible));
    }
}

/** Omits a partial last batch. */
function viewsOf(bytes: Buffer): BatchView[] {
  const views: BatchView[] = [];
  for (let start = 0; start + BATCH_HEADER_BYTES <= bytes.length;) {
    const view = new BatchView().moveTo(bytes, start);
    start += view.sizeBytes;
    if (start <= bytes.length) views.push(view);
  }
  return views;
}
