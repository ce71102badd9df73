/**
 * Saves the valid batches that follow a corrupt one before recovery truncates their segment, because this
 * replica may have the only copy. They become segments of their own if their place in the log is certain.
 */
import type { Steps } from '../../base/steps.ts';
import { DiskError, type DiskFile } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { LOG_SUFFIX, offsetFileName } from '../directory/file-names.ts';
import { CHUNK_BYTES } from '../log-resources.ts';
import { skipToHeader } from '../segment/header-search.ts';
import { MAX_INDEX_VALUE } from '../segment/roll-policy.ts';
import type { Segment } from '../segment/segment.ts';
import { mayBeTorn, recordLoss } from './gap-loading.ts';
import type { LoadContext } from './load-context.ts';

/** Adjacent batches with valid CRCs and ascending offsets. */
interface Run {
  readonly position: number;
  readonly baseOffset: number;
  /** Set for a single batch whose base offset or epoch may be corrupt. */
  readonly isSuspect: boolean;
  endPosition: number;
  endOffset: number;
}

/** The end of the batches before a corrupt one. */
type RunEnd = Pick<Run, 'endPosition' | 'endOffset'>;

/**
 * Salvages the part of the file beyond the segment's size, which may add segments to `context`. A failure
 * does not stop recovery.
 * @param endOffset the end of the batches that stay in the segment
 */
export function* salvageTail(context: LoadContext, segment: Segment, endOffset: number): Steps<void> {
  const { logger, resources, baseOffsets, files } = context;
  const modifiedMs = resources.environment.clock.wallMs();
  const uncertain: Run[] = [];
  let previous: RunEnd = { endPosition: segment.sizeBytes, endOffset };
  let nextIndex = baseOffsets.indexOf(segment.baseOffset) + 1;
  try {
    const nextOffset = baseOffsets[nextIndex];
    if (nextOffset !== undefined && endOffset < nextOffset && !mayBeTorn(context, nextOffset))
      yield* recordLoss(context, nextOffset);
    for (const run of yield* findRuns(context, segment, writtenOffset(context, segment, nextOffset))) {
      const name = offsetFileName(run.baseOffset, LOG_SUFFIX);
      const sizeBytes = run.endPosition - run.position;
      // An interrupted startup has already saved this run.
      const isSaved = run.baseOffset > endOffset && (files.get(name)?.sizeBytes ?? 0) >= sizeBytes;
      if (isSaved && !run.isSuspect) continue;
      if (!belongsInLog(context, segment, [previous, run], nextOffset)) {
        uncertain.push(run);
        continue;
      }
      yield* recordLoss(context, run.baseOffset);
      yield* save(context, segment.file, [run], name);
      files.set(name, { name, kind: 'file', sizeBytes, modifiedMs });
      baseOffsets.splice(nextIndex++, 0, run.baseOffset);
      previous = run;
    }
    if (uncertain.length > 0)
      yield* save(context, segment.file, uncertain, offsetFileName(endOffset, `.${modifiedMs}.salvaged`));
    else if (previous.endOffset === endOffset) return;
    yield* completeDisk((done) => resources.environment.disk.flushDirectory(context.path, done));
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    logger.error('Failed to save the valid batches after a corrupt one; check the disk', {
      event: 'log.salvage_failed',
      error,
    });
  }
}

/**
 * A record value may itself contain batches, so valid CRCs are not enough. The run must start where the
 * corrupt batch says that it ends, or else fill the rest of a file that cannot be torn there.
 */
function belongsInLog(
  context: LoadContext,
  segment: Segment,
  [previous, run]: readonly [RunEnd, Run],
  nextSegmentOffset: number | undefined,
): boolean {
  const { scanner } = context;
  const { file } = segment;
  if (run.isSuspect || mayBeTorn(context, run.baseOffset)) return false;
  if (run.baseOffset <= previous.endOffset || run.endOffset > (nextSegmentOffset ?? Infinity)) return false;
  if (
    run.baseOffset <= writtenOffset(context, segment, nextSegmentOffset) &&
    run.endPosition === file.sizeBytes
  )
    return true;
  return (
    scanner.over(file, previous.endPosition, file.sizeBytes).next() && scanner.endPosition === run.position
  );
}

/** The offset up to which a segment is known to have been written. */
function writtenOffset(
  { request: { checkpointed }, gaps }: LoadContext,
  segment: Segment,
  nextSegmentOffset: number | undefined,
): number {
  const [, digestedOffset = 0] = gaps.activeDigestOf(segment) ?? [];
  // An interrupted truncation may have deleted the next segment.
  const [, sealedOffset = 0] = gaps.digests.find(([baseOffset]) => baseOffset === segment.baseOffset) ?? [];
  return (
    nextSegmentOffset ??
    Math.max(checkpointed.recoveryPoint, checkpointed.highWatermark, digestedOffset, sealedOffset)
  );
}

function* save(context: LoadContext, source: DiskFile, runs: readonly Run[], name: string): Steps<void> {
  const path = `${context.path}/${name}`;
  const output = context.resources.environment.disk.open(`${path}.tmp`, 'create');
  try {
    for (const run of runs) yield* copy(source, run, output);
    yield* completeDisk((done) => output.flush(done));
    output.renameTo(path);
  } catch (error) {
    output.unlink();
    throw error;
  } finally {
    output.close();
  }
  context.logger.warn('Moved the valid batches after a corrupt one to a new file', {
    event: 'log.batches_salvaged',
    path,
    baseOffset: (runs[0] as Run).baseOffset,
    endOffset: (runs.at(-1) as Run).endOffset,
  });
}

function* copy(source: DiskFile, run: Run, target: DiskFile): Steps<void> {
  for (let { position } = run; position < run.endPosition; position += CHUNK_BYTES) {
    const bytes = Buffer.alloc(Math.min(CHUNK_BYTES, run.endPosition - position));
    if (source.read(position, bytes, 0, bytes.length) < bytes.length)
      throw new DiskError('ESHORT', source.path, 'read');
    yield* completeDisk((done) => target.append([bytes], done));
  }
}

function* findRuns(
  { scanner, resources, gaps }: LoadContext,
  segment: Segment,
  knownEndOffset: number,
): Steps<Run[]> {
  const { file } = segment;
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  const runs: Run[] = [];
  for (
    let start = segment.sizeBytes;
    start < file.sizeBytes;
    start = skipToHeader(segment, start + 1, chunk)
  ) {
    scanner.over(file, start, file.sizeBytes);
    while (scanner.next() && scanner.isValid(resources.environment.compute)) {
      const { position, baseOffset, endPosition, lastOffset } = scanner;
      const end = { endPosition, endOffset: lastOffset + 1 };
      const last = runs.at(-1);
      const isAdjacent = last?.endPosition === position;
      const overlaps = isAdjacent && baseOffset < last.endOffset;
      const nextOffset = scanner.peekNext()?.baseOffset;
      const isContiguous = isAdjacent && !last.isSuspect && baseOffset === last.endOffset;
      const isConfirmed =
        (nextOffset ?? knownEndOffset) === end.endOffset ||
        gaps.digestedOffsetAt(segment, position) === baseOffset ||
        // The previous batch leaves no room for this one, so the previous one has moved.
        (overlaps &&
          last.isSuspect &&
          nextOffset !== undefined &&
          lastOffset < nextOffset &&
          last.endOffset + lastOffset - baseOffset >= nextOffset);
      // Either of two overlapping batches may be misplaced, unless its other neighbor confirms it.
      const isSuspect =
        position === segment.sizeBytes ||
        lastOffset - segment.baseOffset > MAX_INDEX_VALUE ||
        (gaps.digestedOffsetAt(segment, endPosition) ?? end.endOffset) !== end.endOffset ||
        (overlaps && !isConfirmed) ||
        (!isContiguous && lastOffset >= Math.max(nextOffset ?? Infinity, knownEndOffset));
      if (isAdjacent && !overlaps && !last.isSuspect && !isSuspect) Object.assign(last, end);
      else runs.push({ position, baseOffset, isSuspect, ...end });
      start = endPosition;
      yield;
    }
    yield;
  }
  return runs;
}
