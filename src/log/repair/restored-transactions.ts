import type { Steps } from '../../base/steps.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { CleaningAbortedError } from '../cleaner/cleaning-error.ts';
import type { LogCore } from '../log-core.ts';
import { newScanner } from '../log-resources.ts';
import { replayAbortedTransactions } from '../recovery/transaction-index-recovery.ts';
import type { Segment } from '../segment/segment.ts';
import type { UnrecoverableRanges } from './corruption-report.ts';

/**
 * Fills the transaction index of `output`, the repaired copy of `source`. Existing entries take precedence.
 * @param mayLackAborts see `Rewrite`. If set, the entries are derived again.
 * @param check throws if the log has changed
 * @throws DiskError
 */
export function* restoreAbortedTransactions(
  core: LogCore,
  { source, output }: { readonly source: Segment; readonly output: Segment },
  mayLackAborts: boolean,
  check: () => void,
): Steps<void> {
  let copied = 0;
  const copyThrough = (offset: number): void => {
    while (copied < source.txnIndex.count && source.txnIndex.at(copied).lastOffset <= offset)
      output.addAborted(source.txnIndex.at(copied++));
  };
  if (mayLackAborts) {
    const { snapshots, segments, resources, compute } = core;
    const replay = replayAbortedTransactions(
      { snapshots, scanner: newScanner(), compute, nowMs: resources.environment.clock.wallMs() },
      segments.all().filter(({ baseOffset }) => baseOffset < source.baseOffset),
      { segment: output, endOffset: Number.POSITIVE_INFINITY },
      (aborted) => {
        copyThrough(aborted.lastOffset);
        if (aborted.lastOffset > output.txnIndex.lastOffset) output.addAborted(aborted);
      },
    );
    const { first } = segments;
    for (const step of replay) {
      yield step;
      check();
      if (segments.first !== first) throw new CleaningAbortedError('segments were deleted');
    }
  }
  copyThrough(Number.POSITIVE_INFINITY);
}

/**
 * Lets READ_COMMITTED fetches pass the segments from `offset` on that are now intact. Call it only after the
 * producer state is rebuilt: while a marker was unreadable, the next abort may have covered its transaction.
 * @throws DiskError
 */
export function* resolveUndecidedTransactions(
  core: LogCore,
  offset: number,
  unrecoverableRanges: UnrecoverableRanges,
): Steps<void> {
  const { gaps, segments, offsets } = core;
  const first = segments.floor(Math.max(offset, offsets.localStart));
  const corrupt = new Set([...unrecoverableRanges.keys()].map((start) => segments.floor(start)));
  const { keepsUndecided } = gaps;
  gaps.dropUndecided((lostOffset) => {
    const index = segments.floor(lostOffset);
    return index >= first && !corrupt.has(index);
  });
  if (keepsUndecided) yield* completeDisk((done) => core.saveGaps(done));
}
