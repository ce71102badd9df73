import { assert } from '../base/assert.ts';
import type { Random } from '../base/random.ts';
import type { ElectionState } from './election-state.ts';
import { compareSnapshots, type LogFacts, type SnapshotId } from './log-state.ts';
import type { FetchedBatch, QuorumRecord, RaftEffect, RaftOptions, RaftStart } from './raft-api.ts';
import { RaftMachine } from './raft-machine.ts';
import type { QuorumFacts } from './voter-history.ts';
import { VoterSet, type Voter } from './voter-set.ts';

/** A batch in a simulated log. `value` identifies it uniquely. */
export interface HarnessBatch extends FetchedBatch {
  readonly value: string;
}

interface HarnessSnapshot {
  readonly id: SnapshotId;
  readonly sizeBytes: number;
  readonly facts: QuorumFacts;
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
  readonly #sent: (node: HarnessNode, effect: RaftEffect) => void;
  /** Fetched batches by correlation ID, kept until the response's effects have been executed. */
  readonly incoming = new Map<number, readonly HarnessBatch[]>();
  incomingSnapshot: HarnessSnapshot | null = null;
  isLeading = false;
  /** The disk is stalled until this time. */
  stalledUntilMs = 0;
  /** The current time, set by the test. */
  nowMs: number;

  constructor(
    options: RaftOptions,
    disk: HarnessDisk,
    nowMs: number,
    sent: (node: HarnessNode, effect: RaftEffect) => void,
  ) {
    this.nodeId = options.nodeId;
    this.options = options;
    this.disk = { ...disk };
    this.durable = { ...disk };
    this.#sent = sent;
    this.nowMs = nowMs;
    this.machine = new RaftMachine(options, startOf(disk), nowMs);
  }

  get hasDiskWork(): boolean {
    return this.#queue.length > 0;
  }

  get endOffset(): number {
    return this.disk.batches.at(-1)?.endOffset ?? this.disk.startOffset;
  }

  /** Executes the effects of the last event. Disk operations are only queued. */
  carryOut(): void {
    for (const effect of this.machine.takeEffects()) this.#carryOut(effect);
  }

  /** Appends records as the controller would. */
  append(count: number, value: string): void {
    const { epoch } = this.machine;
    const baseOffset = this.machine.append(count, this.nowMs);
    const batch = { baseOffset, endOffset: baseOffset + count, epoch, controlRecords: [], value };
    this.#write((disk) => (disk.batches = [...disk.batches, batch]));
  }

  /** Executes the next queued disk operation. */
  work(): void {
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

  /** Writes a snapshot at the last committed batch, and deletes the log prefix if that batch is durable. */
  snapshot(): boolean {
    const { machine, nowMs } = this;
    const batch = this.disk.batches.findLast((one) => one.endOffset <= machine.highWatermark);
    if (batch === undefined || this.#queue.length > 0) return false;
    const id = { endOffset: batch.endOffset, epoch: batch.epoch };
    if (this.disk.snapshots.some((one) => compareSnapshots(one.id, id) >= 0)) return false;
    const snapshot = { id, sizeBytes: 10 + id.endOffset, facts: machine.quorumAt(id.endOffset) };
    const drop = (disk: HarnessDisk): void => {
      disk.snapshots = [snapshot];
      disk.startOffset = id.endOffset;
      disk.batches = disk.batches.filter((one) => one.baseOffset >= id.endOffset);
    };
    machine.snapshotWritten({ id, sizeBytes: snapshot.sizeBytes }, nowMs);
    if (this.durable.batches.some((one) => one.endOffset === id.endOffset && one.epoch === id.epoch)) {
      drop(this.disk);
      drop(this.durable);
      machine.logStartMoved(id.endOffset, nowMs);
    } else {
      this.disk.snapshots = [...this.disk.snapshots, snapshot];
    }
    return true;
  }

  #write(apply: (disk: HarnessDisk) => unknown, done: () => void = () => undefined, isSync = false): void {
    this.#queue.push({ apply, done, isSync });
  }

  #freeze(id: SnapshotId): void {
    const snapshot = this.incomingSnapshot;
    this.#write(
      () => undefined,
      () => {
        const found = snapshot !== null && compareSnapshots(snapshot.id, id) === 0 ? snapshot : null;
        this.machine.snapshotFrozen(found && { fact: found, facts: found.facts }, this.nowMs);
      },
    );
  }

  #install(): void {
    const snapshot = this.incomingSnapshot;
    assert(snapshot !== null, 'a snapshot must be fetched before it is installed');
    this.#write(
      (disk) => {
        disk.snapshots = [snapshot];
        disk.startOffset = snapshot.id.endOffset;
        disk.batches = [];
      },
      () => undefined,
      true,
    );
  }

  #carryOut(effect: RaftEffect): void {
    const { machine } = this;
    switch (effect.type) {
      case 'persist-election':
        return this.#write(
          () => {
            this.disk.election = effect.state;
            this.durable.election = effect.state;
          },
          () => machine.electionPersisted(effect.ticket, this.nowMs),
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
        return this.#write((disk) => (disk.batches = [...disk.batches, batch]));
      }
      case 'append-fetched': {
        const batches = (this.incoming.get(effect.correlationId) ?? []).filter(
          (batch) => batch.endOffset <= effect.endOffset,
        );
        return this.#write((disk) => (disk.batches = [...disk.batches, ...batches]));
      }
      case 'truncate':
        return this.#write((disk) => {
          disk.batches = disk.batches.filter((batch) => batch.endOffset <= effect.endOffset);
        });
      case 'flush':
        return this.#write(
          () => undefined,
          () => machine.flushed(effect.ticket, this.nowMs),
          true,
        );
      case 'freeze-snapshot':
        return this.#freeze(effect.id);
      case 'install-snapshot':
        return this.#install();
      case 'lead':
        this.isLeading = true;
        break;
      case 'stop-leading':
        this.isLeading = false;
        break;
      default:
        break;
    }
    this.#sent(this, effect);
  }
}

/** Returns an empty disk. If `voters` is not null, it is formatted for a dynamic quorum with those voters. */
export function emptyDisk(voters: readonly Voter[] | null): HarnessDisk {
  const facts: QuorumFacts = { kraftVersion: 1, voters: voters === null ? null : new VoterSet(voters) };
  const snapshots = voters === null ? [] : [{ id: { endOffset: 0, epoch: 0 }, sizeBytes: 10, facts }];
  return { election: null, startOffset: 0, batches: [], snapshots };
}

/** Returns the initial state that a machine would recover from the disk. */
export function startOf(disk: HarnessDisk): RaftStart {
  const epochs: { epoch: number; startOffset: number }[] = [];
  for (const { epoch, baseOffset } of disk.batches) {
    if (epochs.at(-1)?.epoch !== epoch) epochs.push({ epoch, startOffset: baseOffset });
  }
  const log: LogFacts = {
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
    snapshot: snapshot && { id: snapshot.id, facts: snapshot.facts },
    controlRecords,
  };
}
