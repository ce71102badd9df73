import type { Steps } from '../../base/steps.ts';
import { type CompactionJob, type CompactionResult, DECLINED_JOB } from '../../io/compaction.ts';
import type { Compute } from '../../io/compute.ts';
import type { CleanedSegment } from './cleaned-segment.ts';
import type { CleaningStats } from './cleaning-stats.ts';
import { runCompactionJob } from './compaction-job.ts';
import type { IoThrottle } from './io-throttle.ts';

/** Output space per input byte. A batch can grow when it is recompressed or gets a delete horizon. */
const GROWTH_FACTOR = 2;
const NO_BYTES = Buffer.alloc(0);

/** Consecutive batches, and what the pass has decided for each. */
export interface BatchRun extends Pick<CompactionJob, 'batches' | 'decisions'> {
  /** Whether they were converted from one legacy entry, which is too little work for a thread. */
  readonly isConverted: boolean;
}

export interface JobContext
  extends Pick<CompactionJob, 'table' | 'firstDirtyOffset' | 'newHorizonMs' | 'maxBlockBytes'> {
  /** The output is written whenever it exceeds this size. */
  readonly bufferBytes: number;
  readonly throttle: IoThrottle;
  readonly stats: CleaningStats;
  readonly checkNotAborted: () => void;
}

/**
 * Processes the records of a pass on a cleaner thread, or on the main thread if the compute port declines
 * them. It waits for each job, so no thread uses the buffers of a pass that has ended. Its methods throw the
 * same errors as `CleaningPass.run`.
 */
export class JobRunner {
  readonly #compute: Compute;
  readonly #context: JobContext;
  #outputBuffer = NO_BYTES;

  constructor(compute: Compute, context: JobContext) {
    this.#compute = compute;
    this.#context = context;
  }

  /** Adds the keys to the table. Returns false if the table is full. */
  *map(run: BatchRun): Steps<boolean> {
    return yield* this.#process(run, null);
  }

  /** Adds the retained batches to `output`. Call `write` after the last run. */
  *filter(run: BatchRun, output: CleanedSegment): Steps<void> {
    yield* this.#process(run, output);
  }

  *write(output: CleanedSegment): Steps<void> {
    const writtenBytes = yield* output.write();
    this.#context.stats.addBytesWritten(writtenBytes);
    yield* this.#context.throttle.acquire(writtenBytes);
  }

  *#process(run: BatchRun, output: CleanedSegment | null): Steps<boolean> {
    const { table, firstDirtyOffset, newHorizonMs, maxBlockBytes, bufferBytes, stats } = this.#context;
    const phase = output === null ? 'map' : 'filter';
    let { batches, decisions, isConverted: isInline } = run;
    while (decisions.length > 0) {
      const target = output === null ? NO_BYTES : this.#targetFor(batches, output);
      const job: CompactionJob = {
        phase,
        batches,
        decisions,
        table,
        firstDirtyOffset,
        newHorizonMs,
        target,
        maxBlockBytes,
      };
      const result = yield* isInline ? runCompactionJob(job, this.#compute) : this.#offload(job);
      this.#context.checkNotAborted();
      if (result.status === 'map-full') return false;
      // The batches after a declined one usually share its cause, such as a codec without a library.
      isInline = result.status === 'declined';
      batches = batches.subarray(result.inputBytes);
      decisions = decisions.subarray(result.batchCount);
      if (output === null) continue;
      stats.addInvalidRecords(result.invalidRecords);
      stats.addRecordsWritten(output.addBatches(result.output));
      if (output.queuedBytes > bufferBytes) yield* this.write(output);
    }
    return true;
  }

  /** Returns the part of the output buffer that holds no queued batches. */
  #targetFor(batches: Buffer, output: CleanedSegment): Buffer {
    const { bufferBytes } = this.#context;
    const requiredBytes = bufferBytes + GROWTH_FACTOR * Math.max(batches.length, bufferBytes);
    if (this.#outputBuffer.length < requiredBytes) this.#outputBuffer = Buffer.allocUnsafeSlow(requiredBytes);
    return this.#outputBuffer.subarray(output.queuedBytes);
  }

  *#offload(job: CompactionJob): Steps<CompactionResult> {
    let result = DECLINED_JOB;
    if (this.#compute.compactBatches === undefined) return result;
    yield (resume) =>
      this.#compute.compactBatches?.(job, (outcome) => {
        result = outcome;
        resume();
      });
    return result;
  }
}
