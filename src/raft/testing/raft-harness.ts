import { assert } from '../../base/assert.ts';
import type { Random } from '../../base/random.ts';
import type { ElectionState } from '../election-state.ts';
import { compareSnapshots, type LogSummary, type SnapshotId } from '../log-state.ts';
import type { FetchedBatch, QuorumRecord, RaftEffect, RaftOptions, RaftInitialState } from '../raft-api.ts';
import { RaftMachine } from '../raft-machine.ts';
import type { QuorumInfo } from '../voter-history.ts';
import { VoterSet, type Voter } from '../voter-set.ts';

/** A batch in a simulated log. `value` identifies it uniquely. */
export interface HarnessBatch extends FetchedBatch {
  readonly value: string;
}

interface HarnessSnapshot {
  readonly id: SnapshotId;
  readonly sizeBytes: number;
  readonly quorumInfo: QuorumInfo;
}

export interface HarnessDisk {
  election: ElectionState | null;
  startOffset: number;
  batches: readonly HarnessBatch[];
  snapshots: readonly HarnessSnapshot[];
}

type DiskOp = {
  readonly apply: (disk: HarnessDisk) => void;
  readonly done: () => void;
  readonly isSync: boolean;
};

/** A Raft machine with a simulated disk. Disk operations are queued until the test runs them. */
export class HarnessNode {
  readonly nodeId: number;
  readonly options: RaftOptions;
  machine: RaftMachine;
  /** The disk state after the operations executed so far. */
  disk: HarnessDisk;
  /** The disk state that survives a power loss. */
  durable: HarnessDisk;
  #queue: DiskOp[] = [];
  #unsynced: DiskOp[] = [];
  readonly #onEffect: (node: HarnessNode, effect: RaftEffect) => void;
  /** Fetched batches by correlation ID, kept until the response's effects have been executed. */
  readonly fetchedBatches = new Map<number, readonly HarnessBatch[]>();
  fetchedSnapshot: HarnessSnapshot | null = null;
  isLeader = false;
  /** The disk is stalled until this time. */
  stalledUntilMs = 0;
  /** The current time, set by the test. */
  nowMs: number;

  constructor(
    options: RaftOptions,
    disk: HarnessDisk,
    nowMs: number,
    onEffect: (node: HarnessNode, effect: RaftEffect) => void,
  ) {
    this.nodeId = options.nodeId;
    this.options = options;
    this.disk = { ...disk };
    this.durable = { ...disk };
    this.#onEffect = onEffect;
    this.nowMs = nowMs;
    this.machine = new RaftMachine(options, initialStateOf(disk), nowMs);
  }

  get hasDiskWork(): boolean {
    return this.#queue.length > 0;
  }

  get endOffset(): number {
    return this.disk.batches.at(-1)?.endOffset ?? this.disk.startOffset;
  }

  /** Executes the effects of the last event. Disk operations are only queued. */
  executeEffects(): void {
    for (const effect of this.machine.takeEffects()) this.#execute(effect);
  }

  /** Appends records as the controller would. */
  append(count: number, value: string): void {
    const { epoch } = this.machine;
    const baseOffset = this.machine.append(count, this.nowMs);
    const batch = { baseOffset, endOffset: baseOffset + count, epoch, controlRecords: [], value };
    this.#enqueue((disk) => (disk.batches = [...disk.batches, batch]));
  }

  /** Executes the next queued disk operation. */
  runDiskOperation(): void {
    const op = this.#queue.shift();
    if (op === undefined) return;
    op.apply(this.disk);
    if (op.isSync) {
      this.durable = { ...this.disk, election: this.durable.election };
      this.#unsynced = [];
    } else this.#unsynced.push(op);
    op.done();
  }

  /** Returns the disk after a power loss: the synced state plus a random prefix of the unsynced writes. */
  afterPowerLoss(random: Random): HarnessDisk {
    const disk = { ...this.durable };
    for (const op of this.#unsynced.slice(0, random.below(this.#unsynced.length + 1))) op.apply(disk);
    return disk;
  }

  batchesFrom(fromOffset: number, endOffset: number, maxBatches: number): HarnessBatch[] {
    return this.disk.batches
      .filter((batch) => batch.endOffset > fromOffset && batch.endOffset <= endOffset)
      .slice(0, maxBatches);
  }

  /**
   * Writes a snapshot at the last committed batch, and deletes the log prefix if that batch is durable.
   * @returns false if disk operations are pending or nothing has been committed since the last snapshot
   */
  snapshot(): boolean {
    const { machine, nowMs } = this;
    const batch = this.disk.batches.findLast((existing) => existing.endOffset <= machine.highWatermark);
    if (batch === undefined || this.#queue.length > 0) return false;
    const id = { endOffset: batch.endOffset, epoch: batch.epoch };
    if (this.disk.snapshots.some((existing) => compareSnapshots(existing.id, id) >= 0)) return false;
    // The size is arbitrary, since the harness stores no snapshot bytes.
    const snapshot = { id, sizeBytes: 10 + id.endOffset, quorumInfo: machine.quorumInfoAt(id.endOffset) };
    const deletePrefix = (disk: HarnessDisk): void => {
      disk.snapshots = [snapshot];
      disk.startOffset = id.endOffset;
      disk.batches = disk.batches.filter((existing) => existing.baseOffset >= id.endOffset);
    };
    machine.onSnapshotWritten({ id, sizeBytes: snapshot.sizeBytes }, nowMs);
    if (
      this.durable.batches.some(
        (existing) => existing.endOffset === id.endOffset && existing.epoch === id.epoch,
      )
    ) {
      deletePrefix(this.disk);
      deletePrefix(this.durable);
      machine.onLogStartAdvanced(id.endOffset, nowMs);
    } else {
      this.disk.snapshots = [...this.disk.snapshots, snapshot];
    }
    return true;
  }

  #enqueue(apply: (disk: HarnessDisk) => unknown, done: () => void = () => undefined, isSync = false): void {
    this.#queue.push({ apply, done, isSync });
  }

  #freeze(id: SnapshotId): void {
    const snapshot = this.fetchedSnapshot;
    this.#enqueue(
      () => undefined,
      () => {
        const fetched = snapshot !== null && compareSnapshots(snapshot.id, id) === 0 ? snapshot : null;
        this.machine.onSnapshotFrozen(
          fetched && { snapshot: fetched, quorumInfo: fetched.quorumInfo },
          this.nowMs,
        );
      },
    );
  }

  #install(): void {
    const snapshot = this.fetchedSnapshot;
    assert(snapshot !== null, 'a snapshot must be fetched before it is installed');
    this.#enqueue(
      (disk) => {
        disk.snapshots = [snapshot];
        disk.startOffset = snapshot.id.endOffset;
        disk.batches = [];
      },
      () => undefined,
      true,
    );
  }

  #execute(effect: RaftEffect): void {
    const { machine } = this;
    switch (effect.type) {
      case 'persist-election':
        return this.#enqueue(
          () => {
            this.disk.election = effect.state;
            this.durable.election = effect.state;
          },
          () => machine.onElectionPersisted(effect.ticket, this.nowMs),
        );
      case 'append-control': {
        const { baseOffset, epoch, records } = effect;
        const batch: HarnessBatch = {
          baseOffset,
          endOffset: baseOffset + records.length,
          epoch,
          controlRecords: records.flatMap((record, i) =>
            record.type === 'LEADER_CHANGE' ? [] : [{ offset: baseOffset + i, record }],
          ),
          value: `${records[0]?.type} by ${this.nodeId} in ${epoch}`,
        };
        return this.#enqueue((disk) => (disk.batches = [...disk.batches, batch]));
      }
      case 'append-fetched': {
        const batches = (this.fetchedBatches.get(effect.correlationId) ?? []).filter(
          (batch) => batch.endOffset <= effect.endOffset,
        );
        return this.#enqueue((disk) => (disk.batches = [...disk.batches, ...batches]));
      }
      case 'truncate':
        return this.#enqueue((disk) => {
          disk.batches = disk.batches.filter((batch) => batch.endOffset <= effect.endOffset);
        });
      case 'flush':
        return this.#enqueue(
          () => undefined,
          () => machine.onFlushed(effect.ticket, this.nowMs),
          true,
        );
      case 'freeze-snapshot':
        return this.#freeze(effect.id);
      case 'install-snapshot':
        return this.#install();
      case 'lead':
        this.isLeader = true;
        break;
      case 'stop-leading':
        this.isLeader = false;
        break;
      default:
        break;
    }
    this.#onEffect(this, effect);
  }
}

/** Returns an empty disk. If `voters` is not null, it is formatted for a dynamic quorum with those voters. */
export function emptyDisk(voters: readonly Voter[] | null): HarnessDisk {
  const quorumInfo: QuorumInfo = { kraftVersion: 1, voters: voters === null ? null : new VoterSet(voters) };
  const snapshots = voters === null ? [] : [{ id: { endOffset: 0, epoch: 0 }, sizeBytes: 10, quorumInfo }];
  return { election: null, startOffset: 0, batches: [], snapshots };
}

/** Returns the initial state that a machine would recover from the disk. */
export function initialStateOf(disk: HarnessDisk): RaftInitialState {
  const epochs: { epoch: number; startOffset: number }[] = [];
  for (const { epoch, baseOffset } of disk.batches) {
    if (epochs.at(-1)?.epoch !== epoch) epochs.push({ epoch, startOffset: baseOffset });
  }
  const log: LogSummary = {
    startOffset: disk.startOffset,
    endOffset: disk.batches.at(-1)?.endOffset ?? disk.startOffset,
    epochs,
    snapshots: disk.snapshots.map(({ id, sizeBytes }) => ({ id, sizeBytes })),
  };
  const snapshot = disk.snapshots.at(-1) ?? null;
  const from = snapshot?.id.endOffset ?? 0;
  const controlRecords: { offset: number; record: QuorumRecord }[] = disk.batches
    .flatMap((batch) => batch.controlRecords)
    .filter(({ offset }) => offset >= from);
  return {
    election: disk.election,
    log,
    snapshot: snapshot && { id: snapshot.id, quorumInfo: snapshot.quorumInfo },
    controlRecords,
  };
}
