import { BrokerError } from '../base/broker-error.ts';
import type { Logger } from '../base/logger.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import { DiskWatchdog } from '../log/volume/disk-watchdog.ts';
import { MonitoredDisk } from '../log/volume/monitored-disk.ts';
import type { BrokerPorts } from './broker-ports.ts';

/** Wraps the disk port with the safeguards for a node's log directories. */
export class NodeStorage {
  readonly disk: MonitoredDisk;
  readonly watchdog: DiskWatchdog;
  /** Resolves if a hung disk holds a request's memory, and possibly a replica fetcher, indefinitely. */
  readonly stuck: Promise<BrokerError>;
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
    const paths = [...new Set([...config.logDirs, config.metadataLogDir])];
    this.disk = new MonitoredDisk(disk, this.watchdog, paths);
  }

  /** Called once the directories are locked. */
  start(directories: readonly LogDirectory[]): void {
    this.#directories = directories;
  }

  close(): void {
    this.watchdog.close();
  }
}
