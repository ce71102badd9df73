import { BrokerError } from '../../base/broker-error.ts';
import type { Logger } from '../../base/logger.ts';
import { DiskError } from '../../io/disk.ts';
import type { LogEnvironment } from '../../log/log-environment.ts';
import {
  compareSnapshotIds,
  type MetadataSnapshotStore,
  type SnapshotId,
  type SnapshotWriter,
} from './snapshot-store.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { runSteps, type Steps } from '../../base/steps.ts';
import type { FrozenSnapshot } from '../../raft/raft-api.ts';
import { VoterSet } from '../../raft/voter-set.ts';
import { readSnapshot } from './snapshot-format.ts';

interface Download {
  readonly id: SnapshotId;
  readonly writer: SnapshotWriter;
  readonly chunks: Buffer[];
  isWriting: boolean;
  isFreezeRequested: boolean;
  isDiscarded: boolean;
}

/**
 * Stores a snapshot fetched from the leader, writing its chunks in order and then freezing it (flushing the
 * file and giving it its final name). Only one download is active at a time. A download discarded while
 * freezing is deleted once the freeze completes. The next freeze waits for that, because it may be for the
 * same snapshot and file name.
 */
export class SnapshotDownloader {
  readonly #environment: LogEnvironment;
  readonly #store: MetadataSnapshotStore;
  readonly #logger: Logger;
  readonly #onFrozen: (frozen: FrozenSnapshot | null) => void;
  readonly #onWriteFailed: (error: DiskError) => void;
  #download: Download | null = null;
  #isFreezing = false;

  /**
   * `onFrozen` receives the result of `freeze`, or null if the file could not be written or is not a valid
   * snapshot. `onWriteFailed` receives every disk error.
   */
  constructor(
    environment: LogEnvironment,
    store: MetadataSnapshotStore,
    onFrozen: (frozen: FrozenSnapshot | null) => void,
    onWriteFailed: (error: DiskError) => void,
  ) {
    this.#environment = environment;
    this.#store = store;
    this.#logger = environment.logger.child({ component: 'snapshots' });
    this.#onFrozen = onFrozen;
    this.#onWriteFailed = onWriteFailed;
  }

  begin(id: SnapshotId): void {
    try {
      const writer = this.#store.createWriter(id);
      this.#download = {
        id,
        writer,
        chunks: [],
        isWriting: false,
        isFreezeRequested: false,
        isDiscarded: false,
      };
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#onError(error);
    }
  }

  write(bytes: Buffer): void {
    this.#download?.chunks.push(bytes);
    this.#advance(this.#download);
  }

  freeze(): void {
    const download = this.#download;
    // The download has already failed with a disk error.
    if (download === null) return this.#environment.clock.defer(() => this.#onFrozen(null));
    download.isFreezeRequested = true;
    return this.#advance(download);
  }

  /** Deletes a partial download, or a frozen snapshot that will not be installed. */
  discard(id: SnapshotId): void {
    const download = this.#download;
    this.#download = null;
    if (download !== null) {
      download.isDiscarded = true;
      this.#advance(download);
    } else this.#delete(id);
  }

  #delete(id: SnapshotId): void {
    try {
      if (this.#store.has(id)) this.#store.delete(id);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#onError(error);
    }
  }

  /** Starts the next operation unless one is in flight: abort, write the next chunk, or freeze. */
  #advance(download: Download | null): void {
    if (download === null || download.isWriting) return;
    if (download.isDiscarded) return download.writer.abort();
    const chunk = download.chunks.shift();
    if (chunk === undefined) {
      if (download.isFreezeRequested && !this.#isFreezing) this.#freeze(download);
      return;
    }
    download.isWriting = true;
    download.writer.append(chunk, (error) => {
      download.isWriting = false;
      if (error !== null && !download.isDiscarded) {
        if (this.#download === download) this.#download = null;
        download.writer.abort();
        this.#onError(error);
        if (download.isFreezeRequested) this.#onFrozen(null);
        return;
      }
      this.#advance(download);
    });
  }

  #freeze(download: Download): void {
    download.isWriting = true;
    this.#isFreezing = true;
    runSteps(this.#environment.clock, this.#freezeSteps(download), (error, frozen) => {
      this.#isFreezing = false;
      if (this.#download === download) this.#download = null;
      if (error !== null) {
        if (!(error instanceof DiskError) && !(error instanceof BrokerError)) throw error;
        this.#onError(error);
      }
      if (!download.isDiscarded) return this.#onFrozen(frozen ?? null);
      this.#delete(download.id);
      return this.#advance(this.#download);
    });
  }

  /**
   * Flushes and renames the file, then validates it by reading it in full.
   * @throws BrokerError, DiskError
   */
  *#freezeSteps({ id, writer }: Download): Steps<FrozenSnapshot> {
    yield* completeDisk((done) => writer.freeze(done));
    const reader = this.#store.openReader(id);
    try {
      const { sizeBytes } = reader;
      const source = {
        path: this.#store.pathOf(id),
        sizeBytes,
        read: (position: number, target: Buffer, lengthBytes: number) =>
          reader.read(position, target, lengthBytes),
      };
      const preamble = yield* readSnapshot(source, this.#environment.compute, () => undefined);
      const voters = preamble.voters === null ? null : new VoterSet(preamble.voters);
      return { snapshot: { id, sizeBytes }, quorumInfo: { kraftVersion: preamble.kraftVersion, voters } };
    } catch (cause) {
      // Freezing added the snapshot to the store. Unless a newer snapshot supersedes it, remove it so that it
      // is not loaded or served.
      if (compareSnapshotIds(this.#store.latest ?? id, id) === 0) this.#delete(id);
      throw cause;
    } finally {
      reader.close();
    }
  }

  #onError(error: Error): void {
    this.#logger.warn('Failed to fetch metadata snapshot; retrying', {
      event: 'metadata.snapshot_fetch_failed',
      error,
    });
    if (error instanceof DiskError) this.#onWriteFailed(error);
  }
}
