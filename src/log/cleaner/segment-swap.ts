import { DiskError } from '../../io/disk.ts';
import { CLEANED_SUFFIX, DELETED_SUFFIX, LOG_SUFFIX, SWAP_SUFFIX } from '../directory/file-names.ts';
import type { CleanedSegment } from './cleaned-segment.ts';
import { flushPartitionDirectory, retryWhileExhausted } from '../flush/required-steps.ts';
import type { LogCore } from '../log-core.ts';
import type { Segment } from '../segment/segment.ts';
import type { SegmentDeleter } from '../segment/segment-deleter.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { type Steps } from '../../base/steps.ts';

export interface SegmentSwap {
  readonly sources: readonly Segment[];
  readonly output: CleanedSegment;
  /** Base offset of the segment after the sources. */
  readonly endOffset: number;
  /**
   * Whether the output lacks the tail of its source; see `LogTruncation.swapAndTruncateTo`. Later segments
   * are then renamed to `.deleted` before step 2, so that a crash leaves a shorter log rather than a gap.
   */
  readonly endsLog?: boolean;
  /** Throws if the sources have changed. */
  readonly check: () => void;
}

/**
 * Replaces the source segments with a flushed, cleaned segment. Each step is durable before the next starts:
 *
 * 1. Rename the new indexes from `.cleaned` to `.swap`.
 * 2. Rename the new log file from `.cleaned` to `.swap`.
 * 3. Rename the source files to `.deleted`.
 * 4. Remove the `.swap` suffix from the log file.
 * 5. Remove the `.swap` suffix from the indexes.
 *
 * A `.log.swap` file is therefore always complete and indexed, and while it exists, files with the final
 * names belong to the sources. `completeInterruptedOperations` finishes the swap after a crash. Reads use the
 * cleaned segment from step 3 on, and leases on the sources stay valid.
 * @throws DiskError
 */
export function* swapSegments(core: LogCore, deleter: SegmentDeleter, swap: SegmentSwap): Steps<void> {
  const { background } = core;
  const { sources, output, endOffset, check } = swap;
  const digest = output.digest(endOffset);
  const cleaned = output.segment;
  // Truncation, deletion and close wait for the swap.
  yield (resume) => background.beginExclusive(resume);
  core.isSwappingSegments = true;
  try {
    check();
    if (digest !== null) core.gaps.addDigest(digest);
    // The evidence for the new segment's gaps must be durable before the gaps are.
    yield* completeDisk((done) => core.saveGaps(done));
    yield* renameDurably(core, () => cleaned.indexes.rename(CLEANED_SUFFIX, SWAP_SUFFIX));
    const commit = (): Steps<void> =>
      renameDurably(core, () => cleaned.renameLog(CLEANED_SUFFIX, SWAP_SUFFIX));
    if (swap.endsLog === true) {
      check();
      yield* runRequired(core, [() => renameDurably(core, () => markDeletedFrom(core, endOffset)), commit]);
    } else {
      yield* commit();
      check();
    }
    core.segments.replace(sources, cleaned);
    output.isSwappedIn = true;
    core.pendingSegment = null;
    core.attachSegment(cleaned);
    core.gaps.isDirty ||= sources.length > 1;
    deleter.enqueue(sources);
    yield* completeSwap(core, deleter, cleaned, new Set(sources));
    if (digest !== null) core.gaps.dropReplacedDigests(digest);
  } finally {
    core.isSwappingSegments = false;
    background.end();
  }
}

/** The segments stay readable until the truncation removes them. */
function markDeletedFrom({ segments }: LogCore, offset: number): void {
  for (const segment of segments.all().toReversed())
    if (segment.baseOffset >= offset) segment.renameLog(LOG_SUFFIX, LOG_SUFFIX + DELETED_SUFFIX);
}

function completeSwap(
  core: LogCore,
  deleter: SegmentDeleter,
  cleaned: Segment,
  sources: ReadonlySet<Segment>,
): Steps<void> {
  return runRequired(core, [
    () => deleter.renameQueued({ mayUnlink: false, isDue: (segment) => sources.has(segment) }),
    () => flushPartitionDirectory(core),
    () => renameDurably(core, () => cleaned.renameLog(SWAP_SUFFIX, '')),
    function* () {
      yield* renameDurably(core, () => cleaned.indexes.rename(SWAP_SUFFIX, ''));
      core.snapshots.removeStrays(new Set(core.segments.all().map(({ baseOffset }) => baseOffset)));
    },
  ]);
}

/** Runs steps that cannot be undone, and takes the log offline if one fails. */
function* runRequired(core: LogCore, steps: readonly (() => Steps<void>)[]): Steps<void> {
  const onDelayed = (error: DiskError): void =>
    core.logger.warn('Segment swap ran out of disk space or file descriptors; retrying', {
      event: 'log.swap_delayed',
      error,
    });
  try {
    for (const step of steps) yield* retryWhileExhausted(core, step, onDelayed);
  } catch (error) {
    // Only the next startup can complete the swap. The log must not stay online until then: a second swap or
    // a truncation would use the names of the files that are left.
    if (!(error instanceof DiskError)) core.tasks.contain('segment-swap', error);
    else if (!core.closed) {
      if (isResourceExhausted(error)) core.takeOffline(error);
      else core.directory.fail(error);
    }
    throw error;
  }
}

function* renameDurably(core: LogCore, action: () => void): Steps<void> {
  action();
  yield* flushPartitionDirectory(core);
}
