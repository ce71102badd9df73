import type { Steps } from '../../base/steps.ts';
import { completeStore } from '../../io/object-store-steps.ts';
import { segmentKeys } from '../layout/object-keys.ts';
import type { PendingSegment, RemotePartition } from '../metadata/remote-partition.ts';
import { type RemoteSegment, SegmentState, type TopicIdPartition } from '../metadata/remote-segment.ts';
import { commitState, type TieringContext } from './tiering-context.ts';
import { attempt, TieringError } from './tiering-error.ts';

/** Bounds the time for which one partition occupies the pool. */
export const MAX_SEGMENTS_PER_ROUND = 32;
/** How long the objects of an unfinished upload may still arrive. S3 rejects requests older than this. */
export const LATE_WRITE_MS = 15 * 60_000;
/** The delay between repeated deletions grows with the upload's age. */
const MIN_SWEEP_DELAY_MS = 1000;

/** Deletes remote segments: commits DELETE_STARTED, deletes the objects, and commits DELETE_FINISHED. */
export class RemoteDeleter {
  readonly #context: TieringContext;
  /** When this broker first deleted the objects of each unfinished upload, and when it will again. */
  readonly #swept = new WeakMap<RemoteSegment, { readonly firstMs: number; readonly nextMs: number }>();
  /** A segment that cannot be deleted must not hold up the others. */
  readonly #attempts = new WeakMap<RemoteSegment, number>();

  constructor(context: TieringContext) {
    this.#context = context;
  }

  /** The segments in DELETE_STARTED whose objects have not been deleted yet. */
  backlog(remote: RemotePartition): PendingSegment[] {
    return [...remote.pending.values()].filter(
      ({ state, segment }) => state === SegmentState.DELETE_STARTED && !this.#swept.has(segment),
    );
  }

  /** Starts deleting `obsolete`, and continues the earlier deletions. Returns whether more work is left. */
  *delete(
    remote: RemotePartition,
    obsolete: readonly RemoteSegment[],
    isWanted?: () => boolean,
  ): Steps<boolean> {
    const context = this.#context;
    yield* commitState(
      context,
      remote,
      obsolete.slice(0, MAX_SEGMENTS_PER_ROUND),
      SegmentState.DELETE_STARTED,
      isWanted,
    );
    const nowMs = context.clock.monotonicMs();
    const nextSweepMs = ({ segment }: PendingSegment): number => this.#swept.get(segment)?.nextMs ?? Infinity;
    const repeated = [...remote.pending.values()]
      .filter((pending) => nextSweepMs(pending) <= nowMs)
      .sort((a, b) => nextSweepMs(a) - nextSweepMs(b));
    const attempts = ({ segment }: PendingSegment): number => this.#attempts.get(segment) ?? 0;
    const due = [...this.backlog(remote), ...repeated]
      .sort((a, b) => attempts(a) - attempts(b))
      .slice(0, MAX_SEGMENTS_PER_ROUND);
    if (due.length === 0) return false;
    const deleted: RemoteSegment[] = [];
    const failure = yield* attempt(context.pools.expiration.run(this.#sweep(remote, due, deleted)));
    if (failure instanceof TieringError) context.countersOf(remote.topic).deleteErrors++;
    yield* commitState(context, remote, deleted, SegmentState.DELETE_FINISHED);
    const fields = { topic: remote.topic, partition: remote.partition, count: deleted.length };
    if (deleted.length > 0)
      context.logger.info('Deleted remote segments', { event: 'tiering.segments_deleted', ...fields });
    if (failure instanceof TieringError) throw failure;
    return obsolete.length > MAX_SEGMENTS_PER_ROUND || this.backlog(remote).length > 0;
  }

  *#sweep(remote: RemotePartition, due: readonly PendingSegment[], deleted: RemoteSegment[]): Steps<void> {
    const { clock, countersOf } = this.#context;
    for (const { segment, wasFinished } of due) {
      const lastMs = clock.monotonicMs();
      countersOf(remote.topic).deleteRequests++;
      this.#attempts.set(segment, (this.#attempts.get(segment) ?? 0) + 1);
      yield* deleteObjects(this.#context, remote, segment, wasFinished);
      this.#attempts.delete(segment);
      const firstMs = this.#swept.get(segment)?.firstMs ?? clock.monotonicMs();
      if (wasFinished || lastMs - firstMs >= LATE_WRITE_MS) deleted.push(segment);
      else
        this.#swept.set(segment, {
          firstMs,
          nextMs: lastMs + Math.max(MIN_SWEEP_DELAY_MS, (lastMs - firstMs) / 4),
        });
    }
  }
}

/** Deletes the manifest first, so that it always implies the other objects. */
export function* deleteObjects(
  { store, keyPrefix }: TieringContext,
  partition: TopicIdPartition,
  segment: RemoteSegment,
  wasFinished: boolean,
): Steps<void> {
  const { base, manifest, indexes, log } = segmentKeys(keyPrefix, partition, segment);
  for (const key of [manifest, indexes, log]) yield* completeStore((done) => store.delete(key, done));
  if (!wasFinished) yield* abortUploads(store, base);
}

/** Aiven's plugin needs no permission to list uploads, so a migrated cluster may lack it. */
export function abortUploads(store: TieringContext['store'], prefix: string): Steps<null> {
  return completeStore((done) =>
    store.abortUploads(prefix, (error) => done(error?.code === 'denied' ? null : error)),
  );
}

/** The segments whose deletion has not started. */
export function liveSegments({ finished, pending }: RemotePartition): RemoteSegment[] {
  const uploads = [...pending.values()].filter(({ state }) => state === SegmentState.COPY_STARTED);
  return finished.concat(uploads.map(({ segment }) => segment));
}
