import { PriorityQueue } from '../../base/priority-queue.ts';
import { runSteps, type StepClock, type Steps, stepsWhile } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import type { LogDirectory } from '../../log/directory/log-directory.ts';
import type { LogManager } from '../../log/log-manager.ts';
import type { LazyLog } from '../../log/manager/lazy-logs.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { type DiskReport, MAX_REPORTED_REPLICAS } from '../../protocol/extensions/balancer-messages.ts';

export interface DiskReporterOptions {
  readonly clock: StepClock;
  readonly logs: LogManager;
  readonly image: () => MetadataImage;
  /** Whether a call to the directory's disk would block the event loop. */
  readonly isStalled: (directory: LogDirectory) => boolean;
  /** Defaults to the protocol's limit. */
  readonly maxListedReplicas?: number;
}

type ReplicaSize = DiskReport['replicas'][number];

/** Measures this broker's disk usage for the controller's balancer. */
export class DiskReporter {
  readonly #options: DiskReporterOptions;
  /** A log's files do not change until it is loaded. */
  readonly #lazyBytes = new WeakMap<LazyLog, number>();

  constructor(options: DiskReporterOptions) {
    this.#options = options;
  }

  /** `done` is called asynchronously, with null if a disk fails or stalls, or `isWanted` turns false. */
  measure(isWanted: () => boolean, done: (report: DiskReport | null) => void): void {
    const { clock, logs, isStalled } = this.#options;
    const mayContinue = (): boolean =>
      isWanted() && logs.directories.every((directory) => directory.offline || !isStalled(directory));
    clock.defer(() =>
      runSteps(clock, stepsWhile(mayContinue, this.#measure()), (error, report) => {
        if (error !== null && !(error instanceof DiskError)) throw error;
        done(report ?? null);
      }),
    );
  }

  *#measure(): Steps<DiskReport> {
    const { logs, image, maxListedReplicas = MAX_REPORTED_REPLICAS } = this.#options;
    const largest = new PriorityQueue<ReplicaSize>();
    let [unlistedCount, unlistedBytes] = [0, 0];
    // A lazy log that is loaded meanwhile may be seen twice, but is never missed.
    for (const source of [() => logs.lazyLogs(), () => logs.all()])
      for (const log of source()) {
        yield;
        const topicId = image().topics.byName(log.topic)?.id;
        if (topicId === undefined || log.directory.offline) continue;
        const sizeBytes = 'sizeBytes' in log ? log.sizeBytes : this.#lazyLogBytes(log);
        if (sizeBytes === 0) unlistedCount++;
        else largest.add({ topicId, partition: log.partition, sizeBytes }, sizeBytes);
        if (largest.size <= maxListedReplicas) continue;
        unlistedCount++;
        unlistedBytes += largest.minPriority;
        largest.takeUpTo(Infinity, 1);
      }
    yield;
    const volumes = logs.directories
      .filter(({ offline, cordoned }) => !offline && !cordoned)
      .map((directory) => logs.diskSpace(directory));
    return { volumes, replicas: largest.takeUpTo(Infinity), unlistedCount, unlistedBytes };
  }

  #lazyLogBytes(log: LazyLog): number {
    const sizeBytes = this.#lazyBytes.get(log) ?? this.#options.logs.lazyLogBytes(log);
    this.#lazyBytes.set(log, sizeBytes);
    return sizeBytes;
  }
}
