import { runSteps, type Steps } from '../../base/steps.ts';
import type { TimerHandle } from '../../io/clock.ts';
import { TaskPool } from '../../tiering/tasks/task-pool.ts';
import type { RecordSink, RecordSource, SourceThrottle } from '../record-source.ts';
import { SourceError } from '../source-catalog.ts';
import { forEachConcurrently } from './bucket-steps.ts';
import {
  type BucketOptions,
  BucketView,
  MAX_CONCURRENT_LOOKUPS,
  POLL_MS_PER_LIST_REQUEST,
} from './bucket-view.ts';
import { PartitionRestore, type RestoreContext } from './partition-restore.ts';
import type { SegmentReader } from './segment-reader.ts';

const MAX_DOWNLOADS = 8;
const MAX_DOWNLOAD_BYTES = 4 << 20;
/** Lets the sinks that are added at about the same time share a listing. */
const ADD_DELAY_MS_PER_LIST_REQUEST = 100;
const MAX_THROTTLE_WAIT_MS = 1000;

export interface BucketSourceOptions extends BucketOptions {
  readonly throttle: SourceThrottle;
  /** How often to check for new uploads. */
  readonly pollMs: number;
}

/** Reads remote segments and the copies of compacted partitions. It never writes to the store. */
export class BucketSource implements RecordSource {
  readonly #options: BucketSourceOptions;
  readonly #context: RestoreContext;
  readonly #restores = new Map<RecordSink, PartitionRestore>();
  #view: BucketView | null = null;
  #timer: TimerHandle | null = null;
  #isPolling = false;
  /** A new sink needs a new listing, since the previous leader may have seen more than the last one has. */
  #hasNewSinks = false;

  constructor(options: BucketSourceOptions) {
    const { clock } = options.ports;
    const admissions = new TaskPool(clock, () => 1);
    this.#options = options;
    this.#context = {
      ...options,
      downloads: new TaskPool(clock, () => MAX_DOWNLOADS),
      failures: new Map(),
      admit: (reader) => admissions.run(this.#admit(reader)),
    };
  }

  add(sink: RecordSink): void {
    this.#restores.set(sink, new PartitionRestore(this.#context, sink));
    if (this.#hasNewSinks && this.#timer !== null) return;
    this.#hasNewSinks = true;
    this.#schedule();
  }

  remove(sink: RecordSink): void {
    this.#restores.get(sink)?.close();
    this.#restores.delete(sink);
    if (this.#restores.size === 0) this.#schedule();
  }

  confirmedMs(sink: RecordSink): number {
    return this.#restores.get(sink)?.confirmedMs ?? 0;
  }

  close(): void {
    for (const sink of this.#restores.keys()) this.remove(sink);
    this.#options.store.close();
  }

  #schedule(): void {
    const { clock } = this.#options.ports;
    if (this.#timer !== null) clock.cancel(this.#timer);
    this.#timer = null;
    if (this.#isPolling || this.#restores.size === 0) return;
    const requestCount = this.#view?.listing.requestCount ?? 0;
    const delayMs = this.#hasNewSinks
      ? requestCount * ADD_DELAY_MS_PER_LIST_REQUEST
      : Math.max(this.#options.pollMs, (requestCount - 1) * POLL_MS_PER_LIST_REQUEST);
    this.#timer = clock.schedule(clock.monotonicMs() + delayMs, () => {
      this.#isPolling = true;
      this.#hasNewSinks = false;
      const restores = [...this.#restores];
      runSteps(clock, this.#poll(restores), (error) => {
        if (error !== null) for (const [, restore] of restores) restore.fail(error);
        this.#isPolling = false;
        this.#schedule();
      });
    });
  }

  *#poll(restores: readonly [RecordSink, PartitionRestore][]): Steps<void> {
    const { clock } = this.#options.ports;
    const listedMs = clock.wallMs();
    const topicIds = new Set(restores.map(([sink]) => sink.sourceTopicId));
    const view = yield* BucketView.open(
      this.#options,
      (_topic, topicId) => topicIds.has(topicId),
      this.#view,
    );
    this.#view = view;
    if (!view.listing.hasSegments && view.listing.backups.size === 0)
      throw new SourceError('This broker finds no segments and no backup in the store');
    yield* forEachConcurrently(clock, restores, MAX_CONCURRENT_LOOKUPS, function* ([sink, restore]) {
      try {
        restore.update(yield* view.log(sink.sourceTopicId, sink.partition), listedMs);
      } catch (error) {
        restore.fail(error);
      }
    });
  }

  *#admit(reader: SegmentReader): Steps<number> {
    const {
      throttle,
      ports: { clock },
    } = this.#options;
    while (this.#restores.size > 0 && throttle.delayMs() > 0) {
      const delayMs = Math.min(Math.ceil(throttle.delayMs()), MAX_THROTTLE_WAIT_MS);
      yield (resume) => void clock.schedule(clock.monotonicMs() + delayMs, resume);
    }
    const lengthBytes = reader.readBytes(Math.floor(Math.min(throttle.maxReadBytes, MAX_DOWNLOAD_BYTES)));
    throttle.record(lengthBytes);
    return lengthBytes;
  }
}
