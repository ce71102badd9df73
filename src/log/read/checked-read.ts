import { ColdRead, DiskError, type FileRange } from '../../io/disk.ts';
import type { LogCore } from '../log-core.ts';
import type { ReadResult, ReadOptions } from './read-types.ts';
import { checkOffsets } from './offset-check.ts';
import { EMPTY_RESULT, readLog, STORAGE_ERROR } from './range-lookup.ts';
import { CHUNK_BYTES } from '../log-resources.ts';
import type { Segment } from '../segment/segment.ts';

/**
 * Implements `PartitionLog.read`. A disk error is reported to the log and returned as KAFKA_STORAGE_ERROR.
 */
export function checkedRead(core: LogCore, offset: number, options: ReadOptions): ReadResult {
  if (core.offline) return STORAGE_ERROR;
  const { disk } = core.resources.environment;
  const { segments, unreadableSegments } = core;
  const hadReadError =
    unreadableSegments?.has(segments.at(Math.max(segments.floor(offset), 0)) as Segment) === true;
  const read = hadReadError ? readAndProbe : readLog;
  try {
    const result =
      options.nonBlocking === true
        ? disk.nonBlocking(() => read(core, offset, options))
        : read(core, offset, options);
    return checkOffsets(core, result, options);
  } catch (error) {
    if (error instanceof ColdRead) return { ...EMPTY_RESULT, cold: error };
    if (!(error instanceof DiskError)) throw error;
    core.onReadFailed(offset, error);
    return STORAGE_ERROR;
  }
}

/**
 * Reads at most `CHUNK_BYTES` (or one batch) and checks that the bytes are readable before returning the
 * range. Used after a read error in the segment: an error during `sendfile` would close the connection and
 * stall every partition on it, whereas an error here fails only this partition.
 * @throws DiskError, ColdRead
 */
function readAndProbe(core: LogCore, offset: number, options: ReadOptions): ReadResult {
  try {
    return probeRange(
      core,
      readLog(core, offset, { ...options, maxBytes: Math.min(options.maxBytes, CHUNK_BYTES) }),
    );
  } catch (error) {
    if (!(error instanceof DiskError) || !options.minOneBatch) throw error;
    // The first batch may still be readable.
    return probeRange(core, readLog(core, offset, { ...options, maxBytes: 1 }));
  }
}

function probeRange(core: LogCore, result: ReadResult): ReadResult {
  const { range } = result;
  const segment = core.segments.all().find(({ file }) => range !== null && file.isSourceOf(range));
  if (range === null || segment === undefined) return result;
  try {
    readAll(segment, range);
    return result;
  } catch (error) {
    range.release();
    throw error;
  }
}

function readAll({ file }: Segment, { position, lengthBytes }: FileRange): void {
  if (file.read(position, Buffer.allocUnsafe(lengthBytes), 0, lengthBytes) < lengthBytes)
    throw new DiskError('ESHORT', file.path, 'read');
}
