/**
 * After `sendfile`, a socket references the file's pages until the peer has received them. Truncating the
 * file zeroes part of those pages, and later appends overwrite it (ADR 6).
 */
import { runSteps, type Steps } from '../../base/steps.ts';
import { DiskError, type DiskFile } from '../../io/disk.ts';
import { completeDisk, retryOnColdRead } from '../../io/disk-steps.ts';
import { METADATA_TOPIC } from '../directory/file-names.ts';
import type { LogCore } from '../log-core.ts';
import type { Segment } from './segment.ts';
import { inspectCut } from './truncation-cut.ts';

const COPY_CHUNK_BYTES = 1 << 20;
/** How often a queued copy checks whether it is still needed. */
const QUEUE_CHECK_INTERVAL_MS = 100;

interface Truncation {
  readonly offset: number;
  /** Receives the copy to pass to `Segment.truncate`, or null to truncate in place. */
  readonly truncate: (prefix: DiskFile | null) => void;
  /** See `PartitionLog.truncateTo`. */
  readonly isCanceled: () => boolean;
  /** Called instead of `truncate` if the copy was canceled. */
  readonly onCanceled: () => void;
}

interface Cut {
  readonly segment: Segment;
  readonly position: number;
}

/**
 * Calls `truncate` once truncating at `offset` cannot alter a response that is queued for a consumer, or the
 * log is offline. The log must be idle with its appends paused, and is idle again during the call.
 */
export function protectQueuedPages(core: LogCore, truncation: Truncation): void {
  const { offset, truncate, isCanceled, onCanceled } = truncation;
  // Followers and voters verify the CRC and the leader epoch of what they fetch.
  const mayBeQueued = offset < core.offsets.exposedEnd && core.topic !== METADATA_TOPIC;
  const cut = mayBeQueued ? findCut(core, offset) : null;
  if (cut === null) return truncate(null);
  // Cleaning and deletion may replace the segment between the tasks.
  const isCurrent = (): boolean => {
    const current = findCut(core, offset);
    return current?.segment === cut.segment && current.position === cut.position;
  };
  return runTask(core, flush(core, cut.segment), () => {
    if (!isCurrent()) return protectQueuedPages(core, truncation);
    cut.segment.file.revokeLeases(cut.position);
    if (cut.segment.file.evict(cut.position)) return truncate(null);
    const shouldStop = (): boolean => core.offline || isCanceled();
    return runTask(core, copyPrefix(core, cut, shouldStop), (prefix) => {
      if (prefix === null && isCanceled()) return onCanceled();
      const isUsable = isCurrent();
      if (isUsable) truncate(prefix);
      if (prefix !== null && prefix !== cut.segment.file) discard(core, prefix);
      if (!isUsable) protectQueuedPages(core, truncation);
    });
  });
}

/** Returns null if no segment has to be shortened. */
function findCut(core: LogCore, offset: number): Cut | null {
  const segment = core.segments.at(core.segments.floor(offset));
  if (core.offline || segment === undefined) return null;
  try {
    const { position } = inspectCut(core, segment, offset);
    return position < segment.sizeBytes ? { segment, position } : null;
  } catch (error) {
    // The truncation repeats the read and handles its failure.
    if (!(error instanceof DiskError)) throw error;
    return null;
  }
}

/** Runs `steps` as a background task, and calls `done` when the log is next idle. */
function runTask<T>({ background, resources }: LogCore, steps: Steps<T>, done: (result: T) => void): void {
  background.begin();
  runSteps(resources.environment.clock, steps, (error, value) => {
    if (error !== null) throw error;
    background.endAndContinue(() => done(value as T));
  });
}

/** Dirty pages cannot be evicted. */
function* flush(core: LogCore, { file }: Segment): Steps<void> {
  try {
    yield* completeDisk((done) => file.flush(done));
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    core.takeOffline(error);
  }
}

/** Returns a flushed copy of the bytes before the cut, or null if none can be written. */
function* copyPrefix(core: LogCore, cut: Cut, shouldStop: () => boolean): Steps<DiskFile | null> {
  const { environment } = core.resources;
  const startNext = yield* awaitEarlierCopies(core, shouldStop);
  if (startNext === null) return null;
  let copy: DiskFile | null = null;
  try {
    requireSpace(core, cut.position);
    copy = environment.disk.open(`${cut.segment.file.path}.tmp`, 'open-or-create');
    yield* writePrefix(core, cut, copy, shouldStop);
    return copy;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    if (copy !== null) discard(core, copy);
    // Waiting instead would let one stalled consumer keep the replica out of the ISR.
    if (!shouldStop())
      core.logger.warn(
        'Failed to copy segment; truncating it in place, which may corrupt a fetch response in transit',
        { event: 'log.truncation_copy_failed', segment: cut.segment.file.path, error },
      );
    return null;
  } finally {
    environment.clock.defer(startNext);
  }
}

/** Returns the function that starts the log directory's next copy, or null if this one should stop. */
function* awaitEarlierCopies(core: LogCore, shouldStop: () => boolean): Steps<(() => void) | null> {
  const { environment, prefixCopies } = core.resources;
  const { clock } = environment;
  let startNext: (() => void) | null = null;
  let wake = (): void => {};
  prefixCopies.run(core.directory.path, (done) => {
    if (shouldStop()) clock.defer(done);
    else startNext = done;
    wake();
  });
  while (startNext === null && !shouldStop()) {
    const timer = clock.schedule(clock.monotonicMs() + QUEUE_CHECK_INTERVAL_MS, () => wake());
    yield (resume) => (wake = resume);
    wake = () => {};
    clock.cancel(timer);
  }
  return startNext;
}

/** @throws DiskError */
function* writePrefix(
  core: LogCore,
  { segment: { file }, position }: Cut,
  copy: DiskFile,
  shouldStop: () => boolean,
): Steps<void> {
  const { disk } = core.resources.environment;
  const chunk = Buffer.allocUnsafeSlow(Math.min(position, COPY_CHUNK_BYTES));
  if (copy.sizeBytes > 0) copy.truncate(0);
  while (copy.sizeBytes < position) {
    const lengthBytes = Math.min(chunk.length, position - copy.sizeBytes);
    const readBytes = yield* retryOnColdRead(disk, () => file.read(copy.sizeBytes, chunk, 0, lengthBytes));
    if (readBytes === 0) throw new DiskError('ESHORT', file.path, 'read');
    if (shouldStop()) throw new DiskError('ECANCELED', file.path, 'copy');
    requireSpace(core, readBytes);
    yield* completeDisk((done) => copy.append([chunk.subarray(0, readBytes)], done));
    yield;
  }
  yield* completeDisk((done) => copy.flush(done));
}

/** @throws DiskError if the bytes would not leave the headroom free */
function requireSpace({ location, resources }: LogCore, bytes: number): void {
  if (resources.environment.headroomOf?.(location.path)?.fits(bytes) === false)
    throw new DiskError('ENOSPC', location.path, 'copy a segment of');
}

/** The next startup deletes a copy that is left behind. */
function discard({ directory }: LogCore, copy: DiskFile): void {
  // On a hung disk, the unlink would block the event loop.
  if (directory.offline) return copy.close();
  try {
    copy.unlink();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    copy.close();
  }
}
