import type { Random } from '../../src/base/random.ts';
import type { Uuid } from '../../src/base/uuid.ts';
import type { ElectionState } from '../../src/raft/election-state.ts';
import { compareSnapshots, type LogSummary, reachesSnapshot } from '../../src/raft/log-state.ts';
import type { QuorumRecord, RaftInitialState } from '../../src/raft/raft-api.ts';
import type { Batch, Snapshot } from './batch.ts';
import { MemoryLog } from './memory-log.ts';

/** A log change that is not necessarily durable yet. */
export type LogChange =
  | { readonly kind: 'append'; readonly batch: Batch }
  | { readonly kind: 'truncate'; readonly endOffset: number }
  | { readonly kind: 'drop'; readonly startOffset: number };

/**
 * One log directory, tracking both what was written and what would survive a power failure. `quorum-state`
 * and snapshots are durable as soon as they are written.
 */
export class Disk {
  readonly directoryId: Uuid;
  /** The log as processes see it, including unsynced changes. */
  written = new MemoryLog();
  /** The log as of the last sync. */
  durable = new MemoryLog();
  /** Snapshots in ascending order of ID. */
  snapshots: Snapshot[] = [];
  election: ElectionState | null = null;
  #unsynced: LogChange[] = [];

  constructor(directoryId: Uuid) {
    this.directoryId = directoryId;
  }

  get latestSnapshot(): Snapshot | null {
    return this.snapshots.at(-1) ?? null;
  }

  /**
   * Applies a change without syncing it. Returns false for an append that is not contiguous because an
   * earlier one failed.
   */
  apply(change: LogChange): boolean {
    if (!applyTo(this.written, change)) return false;
    if (change.kind === 'drop') {
      this.snapshots = this.snapshots.filter(({ id }) => id.endOffset >= change.startOffset);
    }
    this.#unsynced.push(change);
    return true;
  }

  sync(): void {
    for (const change of this.#unsynced) applyTo(this.durable, change);
    this.#unsynced = [];
  }

  addSnapshot(snapshot: Snapshot): void {
    this.snapshots = this.snapshots
      .filter(({ id }) => compareSnapshots(id, snapshot.id) !== 0)
      .concat(snapshot)
      .sort((a, b) => compareSnapshots(a.id, b.id));
  }

  /** Durably replaces the log with a snapshot. */
  install(snapshot: Snapshot): void {
    this.#unsynced = [];
    this.addSnapshot(snapshot);
    this.snapshots = this.snapshots.filter(({ id }) => id.endOffset >= snapshot.id.endOffset);
    this.written.resetTo(snapshot.id.endOffset);
    this.durable.resetTo(snapshot.id.endOffset);
  }

  /** Simulates a power failure, which keeps only a random prefix of the unsynced changes. */
  losePower(random: Random): void {
    this.#unsynced.length = random.below(this.#unsynced.length + 1);
    this.written = this.durable.copy();
    for (const change of this.#unsynced) applyTo(this.written, change);
  }

  /**
   * Recovers the directory at startup: syncs its contents and discards a log that does not reach the latest
   * snapshot. Returns the initial state for the Raft machine.
   */
  open(): RaftInitialState {
    const latest = this.latestSnapshot;
    const lastEpoch = this.written.batches.at(-1)?.epoch ?? null;
    if (latest !== null && !reachesSnapshot(this.written.endOffset, lastEpoch, latest.id)) {
      this.written.resetTo(latest.id.endOffset);
    }
    this.#unsynced = [];
    this.durable = this.written.copy();
    return readInitialState(this);
  }

  /** Whether the batch, or a snapshot that includes it, would survive a power failure. */
  isDurable(batch: Batch): boolean {
    if (this.durable.batchAt(batch.baseOffset) === batch) return true;
    const latest = this.latestSnapshot;
    return latest !== null && latest.id.endOffset >= batch.endOffset;
  }
}

function applyTo(log: MemoryLog, change: LogChange): boolean {
  switch (change.kind) {
    case 'append':
      if (change.batch.baseOffset !== log.endOffset) return false;
      log.batches.push(change.batch);
      return true;
    case 'truncate':
      log.truncate(change.endOffset);
      return true;
    case 'drop':
      log.advanceStartOffset(change.startOffset);
      return true;
  }
}

function readInitialState(disk: Disk): RaftInitialState {
  const { written, election } = disk;
  const epochs: { epoch: number; startOffset: number }[] = [];
  const controlRecords: { readonly offset: number; readonly record: QuorumRecord }[] = [];
  const snapshotEndOffset = disk.latestSnapshot?.id.endOffset ?? 0;
  for (const batch of written.batches) {
    if (epochs.at(-1)?.epoch !== batch.epoch) {
      epochs.push({ epoch: batch.epoch, startOffset: batch.baseOffset });
    }
    if (batch.baseOffset >= snapshotEndOffset) controlRecords.push(...batch.controlRecords);
  }
  const log: LogSummary = {
    startOffset: written.startOffset,
    endOffset: written.endOffset,
    epochs,
    snapshots: disk.snapshots.map(({ id, sizeBytes }) => ({ id, sizeBytes })),
  };
  const snapshot = disk.latestSnapshot;
  return {
    election,
    log,
    snapshot: snapshot && { id: snapshot.id, quorumInfo: snapshot.quorumInfo },
    controlRecords,
  };
}
