import type { Uuid } from '../../base/uuid.ts';
import type { DiskLock } from '../../io/disk.ts';
import type { DirectoryListing } from './directory-listing.ts';

/** The state read from a log directory's files when it is opened. */
export interface DirectoryProperties {
  readonly path: string;
  readonly directoryId: Uuid;
  readonly clusterId: string;
  readonly hadCleanShutdown: boolean;
  readonly markerBrokerEpoch: number;
  /** Whether the system rebooted without a clean broker shutdown, or null if that is unknown. */
  readonly mayHaveLostWrites: boolean | null;
}

export interface OfflineListener {
  onOffline(cause: Error): void;
}

/**
 * A locked log directory. Its state is shared by all logs in it: if the directory fails, they all go offline.
 */
export class LogDirectory {
  /** Absolute path. */
  readonly path: string;
  readonly directoryId: Uuid;
  readonly clusterId: string;
  /** Whether the clean shutdown marker was present at startup. It has since been durably removed. */
  readonly hadCleanShutdown: boolean;
  /** The broker epoch in the clean shutdown marker, or -1 if the marker was missing or malformed. */
  readonly markerBrokerEpoch: number;
  /** Whether the system rebooted without a clean broker shutdown, or null if that is unknown. */
  readonly mayHaveLostWrites: boolean | null;
  /** The listing prefetched when the directory was opened. The initial load consumes it. */
  listing: DirectoryListing | null = null;
  /**
   * Whether an individual log has gone offline. The shutdown is then treated as unclean, so that the log is
   * recovered and the controller does not assume that it has every committed record.
   */
  hasFailedLog = false;
  /** Whether new replicas should be placed elsewhere (KIP-1066). Existing logs are unaffected. */
  cordoned = false;
  readonly #lock: DiskLock;
  #offlineCause: Error | null = null;
  readonly #listeners = new Set<OfflineListener>();

  constructor(properties: DirectoryProperties, lock: DiskLock) {
    this.path = properties.path;
    this.directoryId = properties.directoryId;
    this.clusterId = properties.clusterId;
    this.hadCleanShutdown = properties.hadCleanShutdown;
    this.markerBrokerEpoch = properties.markerBrokerEpoch;
    this.mayHaveLostWrites = properties.mayHaveLostWrites;
    this.#lock = lock;
  }

  /** Whether a fatal disk error has occurred. The directory stays offline until the broker restarts. */
  get offline(): boolean {
    return this.#offlineCause !== null;
  }

  get offlineCause(): Error | null {
    return this.#offlineCause;
  }

  /** Takes the directory offline. Later calls have no effect. */
  fail(cause: Error): void {
    if (this.#offlineCause !== null) return;
    this.#offlineCause = cause;
    for (const listener of this.#listeners) listener.onOffline(cause);
  }

  /** Registers a listener for the directory going offline, and returns a function that removes it. */
  onOffline(onOffline: (cause: Error) => void): () => void {
    const listener = { onOffline };
    this.addListener(listener);
    return () => this.removeListener(listener);
  }

  /** Like `onOffline`, without a closure for each of the many logs. */
  addListener(listener: OfflineListener): void {
    this.#listeners.add(listener);
  }

  removeListener(listener: OfflineListener): void {
    this.#listeners.delete(listener);
  }

  /** Releases the lock. Call last during shutdown, after all logs are closed. */
  release(): void {
    this.#lock.release();
  }
}
