import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Clock, TimerHandle } from '../io/clock.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import { DiskHeadroom } from '../log/volume/disk-headroom.ts';
import { DiskWatchdog } from '../log/volume/disk-watchdog.ts';
import { MonitoredDisk } from '../log/volume/monitored-disk.ts';
import type { BrokerPorts } from './broker-ports.ts';

const SPACE_CHECK_INTERVAL_MS = 2000;

/** Wraps the disk port with the safeguards for a node's log directories. */
export class NodeStorage {
  readonly disk: MonitoredDisk;
  readonly watchdog: DiskWatchdog;
  /** Resolves if a hung disk holds a request's memory, and possibly a replica fetcher, indefinitely. */
  readonly stuck: Promise<BrokerError>;
  /** By directory path. */
  readonly headrooms = new Map<string, DiskHeadroom>();
  readonly #clock: Clock;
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
    for (const path of new Set([...config.logDirs, config.metadataLogDir]))
      this.headrooms.set(path, new DiskHeadroom({ disk, clock, logger, path, configuredBytes }));
    this.disk = new MonitoredDisk(disk, this.watchdog, this.headrooms);
    this.#clock = clock;
  }

  /** Called once the directories are locked. */
  start(directories: readonly LogDirectory[]): void {
    this.#directories = directories;
    this.#checkSpace();
  }

  close(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    for (const headroom of this.headrooms.values()) headroom.close();
    this.watchdog.close();
  }

  #checkSpace(): void {
    for (const { path, offline } of this.#directories) {
      if (offline) this.headrooms.get(path)?.close();
      else if (this.watchdog.stalledMs(path) === 0) this.headrooms.get(path)?.check();
    }
    const deadlineMs = this.#clock.monotonicMs() + SPACE_CHECK_INTERVAL_MS;
    this.#timer = this.#clock.schedule(deadlineMs, () => this.#checkSpace());
  }
}
