/**
 * Copies the valid batches that follow a corrupt one to a separate file before recovery truncates them. The
 * replica normally fetches them again, but it may have the only copy.
 */
import type { Steps } from '../../base/steps.ts';
import { type DiskCallback, DiskError, type DiskFile } from '../../io/disk.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { BatchField, CURRENT_MAGIC } from '../../records/batch.ts';
import { readInt64 } from '../../records/int64.ts';
import { offsetFileName } from '../directory/file-names.ts';
import { CHUNK_BYTES } from '../log-resources.ts';
import { MAX_INDEX_VALUE } from '../segment/roll-policy.ts';
import type { Segment } from '../segment/segment.ts';
import type { LoadContext } from './load-context.ts';

/**
 * Salvages the part of the file beyond the segment's size. A failure does not stop recovery.
 * @param endOffset the end of the batches that stay in the segment
 */
export function* salvageTail(context: LoadContext, segment: Segment, endOffset: number): Steps<void> {
  const { logger, resources } = context;
  const { disk, clock } = resources.environment;
  const path = `${context.path}/${offsetFileName(endOffset, `.${clock.wallMs()}.salvaged`)}`;
  let output: DiskFile | undefined;
  try {
    for (const bytes of validBatches(context, segment)) {
      if (bytes === null) yield;
      else {
        output ??= disk.open(path, 'open-or-create');
        yield* complete((done) => output?.append([bytes], done));
      }
    }
    if (output === undefined) return;
    yield* complete((done) => output?.flush(done));
    yield* complete((done) => disk.flushDirectory(context.path, done));
    logger.warn('Saved the valid batches after a corrupt one; delete the file if a replica has them', {
      event: 'log.batches_salvaged',
      path,
      sizeBytes: output.sizeBytes,
    });
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    logger.error('Failed to save all valid batches after a corrupt one; check the disk', {
      event: 'log.salvage_failed',
      path,
      error,
    });
  } finally {
    output?.close();
  }
}

function* complete(start: (done: DiskCallback) => void): Steps<void> {
  const error = yield* awaitDisk(start);
  if (error !== null) throw error;
}

/** Yields runs of whole batches with valid CRCs, or null after a step that found none. */
function* validBatches({ scanner, resources }: LoadContext, segment: Segment): Generator<Buffer | null> {
  const { file } = segment;
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  for (let start = segment.sizeBytes; start < file.sizeBytes; ) {
    let end = start;
    scanner.over(file, start, file.sizeBytes);
    while (end - start < CHUNK_BYTES && scanner.next() && scanner.isValid(resources.environment.compute))
      end = scanner.endPosition;
    if (end === start) {
      start = skipToHeader(segment, start + 1, chunk);
      yield null;
    } else {
      const bytes = Buffer.allocUnsafe(end - start);
      yield bytes.subarray(0, file.read(start, bytes, 0, bytes.length));
      start = end;
    }
  }
}

/** Returns the next position that may start a batch of the segment, searching at most one chunk. */
function skipToHeader({ file, baseOffset }: Segment, position: number, chunk: Buffer): number {
  const bytes = chunk.subarray(0, file.read(position, chunk, 0, chunk.length));
  for (
    let i = bytes.indexOf(CURRENT_MAGIC, BatchField.magic);
    i >= 0;
    i = bytes.indexOf(CURRENT_MAGIC, i + 1)
  ) {
    const start = i - BatchField.magic;
    const relativeOffset = readInt64(bytes, start) - baseOffset;
    if (relativeOffset >= 0 && relativeOffset <= MAX_INDEX_VALUE) return position + start;
  }
  return position + chunk.length - BatchField.magic;
}
