import type { Steps } from '../../base/steps.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { CleaningAbortedError } from '../cleaner/cleaning-error.ts';
import type { LogCore } from '../log-core.ts';
import { newScanner } from '../log-resources.ts';
import { replayAbortedTransactions } from '../recovery/transaction-index-recovery.ts';
import type { Segment } from '../segment/segment.ts';

/**
 * Fills the transaction index of `output`, the repaired copy of `source`. The entries for markers that came
 * from the leader may have been lost with them, so they are derived again. Existing entries take precedence.
 * @param check throws if the log has changed
 * @throws DiskError
 */
export function* restoreAbortedTransactions(
  core: LogCore,
  { source, output }: { readonly source: Segment; readonly output: Segment },
  hasNewMarkers: boolean,
  check: () => void,
): Steps<void> {
  let copied = 0;
  const copyThrough = (offset: number): void => {
    while (copied < source.txnIndex.count && source.txnIndex.at(copied).lastOffset <= offset)
      output.addAborted(source.txnIndex.at(copied++));
  };
  if (hasNewMarkers) {
    const { snapshots, segments, resources, compute } = core;
    const replay = replayAbortedTransactions(
      { snapshots, scanner: newScanner(), compute, nowMs: resources.environment.clock.wallMs() },
      segments.all().filter(({ baseOffset }) => baseOffset < source.baseOffset),
      { segment: output, endOffset: Number.POSITIVE_INFINITY },
      (aborted) => {
        copyThrough(aborted.lastOffset);
        if (aborted.lastOffset <= output.txnIndex.lastOffset) return;
        output.addAborted(aborted);
        // If a corrupt batch is the producer's commit marker, the entry covers that transaction too.
        for (const [start] of core.unrecoverableRanges ?? [])
          if (start > aborted.firstOffset && start < aborted.lastOffset)
            core.gaps.addUndecided(aborted.firstOffset, start);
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
 * Lets READ_COMMITTED fetches pass the losses from `rebuiltOffset` on. Restoring a batch is not enough: the
 * index may lack its abort, or the next abort may also cover a transaction whose marker was unreadable.
 * @param rebuiltOffset the result of `rebuildProducerState`
 * @throws DiskError
 */
export function* resolveUndecidedTransactions(core: LogCore, rebuiltOffset: number): Steps<void> {
  const { gaps, offsets } = core;
  const { keepsUndecided } = gaps;
  gaps.dropUndecided((lostOffset) => lostOffset >= rebuiltOffset || lostOffset < offsets.start);
  if (keepsUndecided) yield* completeDisk((done) => core.saveGaps(done));
}
