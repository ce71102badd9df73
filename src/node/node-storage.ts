import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Clock, TimerHandle } from '../io/clock.ts';
import { META_PROPERTIES_FILE } from '../log/directory/file-names.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import { DiskHeadroom } from '../log/volume/disk-headroom.ts';
import { DiskWatchdog } from '../log/volume/disk-watchdog.ts';
import { MonitoredDisk } from '../log/volume/monitored-disk.ts';
import type { BrokerPorts } from './broker-ports.ts';

const SPACE_CHECK_INTERVAL_MS = 2000;
const PROBE_INTERVAL_MS = 10_000;

/** Wraps the disk port with the safeguards for a node's log directories. */
export class NodeStorage {
  readonly disk: MonitoredDisk;
  readonly watchdog: DiskWatchdog;
  /** Resolves if a hung disk holds a request's memory, and possibly a replica fetcher, indefinitely. */
  readonly stuck: Promise<BrokerError>;
  /** By directory path. */
  readonly headrooms = new Map<string, DiskHeadroom>();
  readonly #clock: Clock;
  /** By directory path. Infinite while a probe is pending, and absent if there is no deadline. */
  readonly #nextProbeMs = new Map<string, number>();
  #timer: TimerHandle | null = null;
  #directories: readonly LogDirectory[] = [];

  constructor(config: BrokerConfig, { disk, clock }: BrokerPorts, logger: Logger) {
    const { promise, resolve } = Promise.withResolvers<BrokerError>();
    this.stuck = promise;
    this.watchdog = new DiskWatchdog({
      clock,
      logger,
      timeoutMs: config.get('odradek.disk.timeout.ms'),
      onHung: (directory, error) => this.#directories.find(({ path }) => path === directory)?.fail(error),
      onStuck: (cause) => {
        const message = `I/O on ${cause.path} hangs and cannot be canceled. Repair the disk or change log.dirs, then restart the broker`;
        resolve(new BrokerError('STORAGE_LOST', message, { cause }));
      },
    });
    const configuredBytes = config.get('odradek.disk.headroom.bytes');
    const { workerCount } = config;
    for (const path of new Set([...config.logDirs, config.metadataLogDir]))
      this.headrooms.set(path, new DiskHeadroom({ disk, clock, logger, path, configuredBytes, workerCount }));
    this.disk = new MonitoredDisk(disk, this.watchdog, this.headrooms);
    this.#clock = clock;
    if (config.get('odradek.disk.timeout.ms') > 0)
      for (const path of config.logDirs) this.#nextProbeMs.set(path, clock.monotonicMs() + PROBE_INTERVAL_MS);
  }

  /** Called once the directories are locked. */
  start(directories: readonly LogDirectory[]): void {
    this.#directories = directories;
    this.#checkDirectories();
  }

  close(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    for (const headroom of this.headrooms.values()) headroom.close();
    this.watchdog.close();
  }

  /** Gives the watchdog a call to time in a directory that is read only through `sendfile`. */
  #probeIfDue(path: string): void {
    if (this.#clock.monotonicMs() < (this.#nextProbeMs.get(path) ?? Infinity)) return;
    this.#nextProbeMs.set(path, Infinity);
    this.disk.probe(`${path}/${META_PROPERTIES_FILE}`, () =>
      this.#nextProbeMs.set(path, this.#clock.monotonicMs() + PROBE_INTERVAL_MS),
    );
  }

  #checkDirectories(): void {
    for (const { path, offline } of this.#directories) {
      if (offline) this.headrooms.get(path)?.close();
      else if (this.watchdog.stalledMs(path) === 0) {
        this.headrooms.get(path)?.check();
        this.#probeIfDue(path);
      }
    }
    const deadlineMs = this.#clock.monotonicMs() + SPACE_CHECK_INTERVAL_MS;
    this.#timer = this.#clock.schedule(deadlineMs, () => this.#checkDirectories());
  }
}
