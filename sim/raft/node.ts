import { assert } from '../../src/base/assert.ts';
import type { Random } from '../../src/base/random.ts';
import { compareSnapshots, type SnapshotId } from '../../src/raft/log-state.ts';
import type {
  OutboundResponse,
  LeaderRecord,
  RaftEffect,
  RaftOptions,
  OutboundRequest,
} from '../../src/raft/raft-api.ts';
import { RaftMachine } from '../../src/raft/raft-machine.ts';
import { VoterSet } from '../../src/raft/voter-set.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import { type Batch, EMPTY_IMAGE, applyBatch, type Snapshot } from './batch.ts';
import type { Disk } from './disk.ts';
import type { MemoryLog } from './memory-log.ts';
import type { NodeClock } from './node-clock.ts';
import { type DiskSpeed, ElectionWriter, LogWriter } from './disk-writers.ts';

/** A vote or pre-vote that was sent to another node. */
export interface CastVote {
  readonly epoch: number;
  readonly candidateId: number;
  readonly preVote: boolean;
}

/** Callbacks through which invariants observe a node. */
export interface Hooks {
  /** A process has started and loaded its state from disk. */
  onStarted?(node: SimNode): void;
  /** An event has been processed and its effects dispatched. */
  afterEvent?(node: SimNode): void;
  onBecameLeader?(node: SimNode, epoch: number): void;
  /** A leader appended a batch. */
  onAppended?(node: SimNode, batch: Batch): void;
  /** A follower accepted a batch from its leader. */
  onFetched?(node: SimNode, batch: Batch): void;
  onTruncating?(node: SimNode, endOffset: number): void;
  /** The records from `endOffset` on never reached the disk. */
  onWriteFailed?(node: SimNode, endOffset: number): void;
  /** The high watermark advanced. */
  onCommitted?(node: SimNode, offset: number): void;
  onVote?(node: SimNode, vote: CastVote): void;
  /** The node sent a message with this epoch. */
  onEpochSent?(node: SimNode, epoch: number): void;
  onInstallingSnapshot?(node: SimNode, snapshot: Snapshot): void;
  /** The node wrote a local snapshot. */
  onSnapshotWritten?(node: SimNode, snapshot: Snapshot): void;
  /** The node published the image of all records before `offset`. */
  onPublished?(node: SimNode, offset: number, image: number): void;
}

/** The simulated environment that a process runs in. */
export interface SimWorld {
  readonly nowMs: number;
  readonly random: Random;
  /** Schedules an event on the process. The event is dropped if the process has crashed by then. */
  scheduleOn(simProcess: SimProcess, delayMs: number, run: () => void): void;
  send(simProcess: SimProcess, effect: OutboundRequest): void;
  sendResponse(simProcess: SimProcess, effect: OutboundResponse): void;
  notifyInvariants(call: (hooks: Hooks) => void): void;
  note(nodeId: number, message: string): void;
  nextValue(): number;
  fatal(message: string): void;
}

/** The state of a node that survives process restarts. */
export interface SimNode {
  readonly id: number;
  disk: Disk;
  clock: NodeClock;
  speed: DiskSpeed;
  /** The running process, or null while the node is down. */
  simProcess: SimProcess | null;
  isPaused: boolean;
  /** Events that became due while the process was paused. */
  deferred: (() => void)[];
}

/**
 * The payload of a response: the batches of a Fetch, or the snapshot that a FetchSnapshot chunk belongs to.
 */
export interface ResponsePayload {
  readonly correlationId: number;
  readonly batches: readonly Batch[];
  readonly snapshot: Snapshot | null;
}

/**
 * Tracks when a follower last received a response to its current Fetch, which proves that its leader was
 * alive.
 */
class LeaderContact {
  /** The leader's epoch, or -1 if there has been no contact in the current role. */
  epoch = -1;
  /** Time of the last contact, by the node's clock. */
  atMs = -Infinity;
  #role = '';
  #roleChanges = 0;
  #lastFetch = { correlationId: -1, roleChanges: -1, endOffset: -1, deadlineMs: -Infinity };

  observeRole(machine: RaftMachine): void {
    const role = `${machine.role} ${machine.epoch} ${machine.leaderId}`;
    if (role === this.#role) return;
    this.#role = role;
    this.#roleChanges++;
    this.epoch = -1;
  }

  /** Records a Fetch sent at log end offset `endOffset` that times out at `deadlineMs`. */
  onFetchSent(correlationId: number, endOffset: number, deadlineMs: number): void {
    this.#lastFetch = { correlationId, roleChanges: this.#roleChanges, endOffset, deadlineMs };
  }

  /** Whether the follower is still waiting for the response to this Fetch. */
  isAwaited(correlationId: number, endOffset: number, nowMs: number): boolean {
    const lastFetch = this.#lastFetch;
    if (lastFetch.correlationId !== correlationId || nowMs >= lastFetch.deadlineMs) return false;
    return lastFetch.roleChanges === this.#roleChanges && lastFetch.endOffset === endOffset;
  }
}

/** One run of a node's process, from startup to crash: a Raft machine, its driver, and a stub controller. */
export class SimProcess {
  readonly node: SimNode;
  readonly disk: Disk;
  readonly machine: RaftMachine;
  readonly options: RaftOptions;
  /** The log as the machine sees it, which is what the disk will hold once all pending operations succeed. */
  readonly localLog: MemoryLog;
  isLeader = false;
  /** The controller's image includes all records before this offset. */
  publishedOffset: number;
  image: number;
  readonly leaderContact = new LeaderContact();
  /** Whether a graceful shutdown is in progress. */
  isShuttingDown = false;
  /** Virtual time of the next scheduled tick, or `Infinity` if there is none. */
  nextTickMs = Infinity;
  readonly #world: SimWorld;
  readonly #logWriter: LogWriter;
  readonly #electionWriter: ElectionWriter;
  #payload: ResponsePayload | null = null;
  /** The snapshot whose chunks are being fetched. */
  #downloaded: Snapshot | null = null;
  /** The downloaded snapshot, once it is durable and can be installed. */
  #frozen: Snapshot | null = null;
  /** Incremented whenever a snapshot download begins or is discarded. */
  #downloadGeneration = 0;
  #isWritingSnapshot = false;
  #ticksAtSameTime = 0;
  #lastTickMs = -1;

  constructor(node: SimNode, options: RaftOptions, world: SimWorld) {
    this.node = node;
    this.disk = node.disk;
    this.options = options;
    this.#world = world;
    const start = this.disk.open();
    this.localLog = this.disk.written.copy();
    const snapshot = this.disk.latestSnapshot;
    this.publishedOffset = snapshot?.id.endOffset ?? 0;
    this.image = snapshot?.image ?? EMPTY_IMAGE;
    const schedule = (delayMs: number, run: () => void): void => world.scheduleOn(this, delayMs, run);
    this.#logWriter = new LogWriter(this, world.random, schedule);
    this.#electionWriter = new ElectionWriter(this, world.random, schedule);
    this.machine = new RaftMachine(options, start, this.localMs);
  }

  get id(): number {
    return this.node.id;
  }

  get localMs(): number {
    return this.node.clock.toLocalMs(this.#world.nowMs);
  }

  /** Applies an input to the machine, then executes the resulting effects. */
  drive(
    event: (machine: RaftMachine, localMs: number) => void,
    payload: ResponsePayload | null = null,
  ): void {
    this.#payload = payload;
    event(this.machine, this.localMs);
    this.leaderContact.observeRole(this.machine);
    for (const effect of this.machine.takeEffects()) this.#execute(effect);
    this.#payload = null;
    this.machine.checkInvariants();
    this.#world.notifyInvariants((hooks) => hooks.afterEvent?.(this.node));
  }

  tick(): void {
    const { localMs } = this;
    this.#ticksAtSameTime = localMs === this.#lastTickMs ? this.#ticksAtSameTime + 1 : 0;
    this.#lastTickMs = localMs;
    // Detect a machine that busy-loops on a deadline in the past.
    assert(this.#ticksAtSameTime < 50, 'a tick must advance the deadline');
    this.drive((machine, nowMs) => machine.tick(nowMs));
  }

  /** Appends `count` records on behalf of the controller. */
  append(count: number): void {
    this.drive((machine, nowMs) => {
      const { epoch } = machine;
      const baseOffset = machine.append(count, nowMs);
      const value = this.#world.nextValue();
      this.#appendAsLeader({ baseOffset, endOffset: baseOffset + count, epoch, controlRecords: [], value });
    });
  }

  /**
   * Starts writing a snapshot of the published image. Returns false if there is nothing new, or if a snapshot
   * is already being written or installed.
   */
  beginSnapshot(): boolean {
    const { publishedOffset: endOffset, disk, image, machine } = this;
    const latest = disk.latestSnapshot?.id.endOffset ?? 0;
    if (this.#isWritingSnapshot || endOffset <= latest || this.isInstallingSnapshot) return false;
    const epoch = disk.written.batches[disk.written.indexAfter(endOffset - 1)]?.epoch;
    if (epoch === undefined) return false;
    const id = { endOffset, epoch };
    const snapshot: Snapshot = {
      id,
      // An arbitrary size that takes several FetchSnapshot chunks.
      sizeBytes: 30 + (endOffset % 30),
      quorumInfo: machine.quorumInfoAt(endOffset),
      image,
    };
    this.#isWritingSnapshot = true;
    this.#world.scheduleOn(this, this.node.speed.flushMs(this.#world.random), () => {
      this.#isWritingSnapshot = false;
      // A newer snapshot may have been fetched in the meantime.
      const isStale = disk.snapshots.some((existing) => compareSnapshots(existing.id, id) >= 0);
      if (isStale || this.isInstallingSnapshot) return;
      disk.addSnapshot(snapshot);
      this.#world.note(this.id, `wrote snapshot ${endOffset}-${epoch}`);
      this.#world.notifyInvariants((hooks) => hooks.onSnapshotWritten?.(this.node, snapshot));
      this.drive((_, nowMs) => machine.onSnapshotWritten({ id, sizeBytes: snapshot.sizeBytes }, nowMs));
    });
    return true;
  }

  /**
   * Deletes the log before the latest snapshot. The log need not have been flushed, because the snapshot is
   * durable.
   * @returns false if there is nothing to delete, or if a fetched snapshot has not yet been installed
   */
  deleteLogBeforeSnapshot(): boolean {
    const startOffset = this.disk.latestSnapshot?.id.endOffset ?? 0;
    if (this.isInstallingSnapshot || startOffset <= this.localLog.startOffset) return false;
    if (this.publishedOffset < startOffset) return false;
    this.localLog.advanceStartOffset(startOffset);
    this.disk.apply({ kind: 'drop', startOffset });
    this.#world.note(this.id, `drops the log before ${startOffset}`);
    this.drive((machine, nowMs) => machine.onLogStartAdvanced(startOffset, nowMs));
    return true;
  }

  get isInstallingSnapshot(): boolean {
    return this.#logWriter.hasPendingInstall;
  }

  /** Applies committed, written batches up to `offset` to the image. */
  publish(offset: number): void {
    const { written } = this.disk;
    for (let i = written.indexAfter(this.publishedOffset); i < written.batches.length; i++) {
      const batch = written.batches[i] as Batch;
      if (batch.endOffset > offset) break;
      assert(batch.baseOffset === this.publishedOffset, 'published batches must be contiguous');
      this.image = applyBatch(this.image, batch);
      this.publishedOffset = batch.endOffset;
      this.#world.notifyInvariants((hooks) =>
        hooks.onPublished?.(this.node, this.publishedOffset, this.image),
      );
    }
  }

  /** Called after a snapshot has replaced the log. */
  load(snapshot: Snapshot): void {
    this.publishedOffset = snapshot.id.endOffset;
    this.image = snapshot.image;
  }

  /** Reports a failed write to the machine, along with the log end offset on disk. */
  writeFailed(): void {
    const { endOffset } = this.disk.written;
    this.#world.note(this.id, `a write failed at ${endOffset}`);
    this.#world.notifyInvariants((hooks) => hooks.onWriteFailed?.(this.node, endOffset));
    this.drive((machine, nowMs) => machine.onWriteFailed(endOffset, nowMs));
  }

  /** Simulates a crash. Writes in progress may or may not reach the disk. */
  crash(): void {
    this.#logWriter.crash();
    this.#electionWriter.crash();
  }

  #appendAsLeader(batch: Batch): void {
    assert(batch.baseOffset === this.localLog.endOffset, 'log batches must be contiguous');
    this.localLog.batches.push(batch);
    this.#world.notifyInvariants((hooks) => hooks.onAppended?.(this.node, batch));
    this.#logWriter.push({ kind: 'append', batch });
  }

  #appendControl(baseOffset: number, epoch: number, records: readonly LeaderRecord[]): void {
    const controlRecords = records.flatMap((record, i) =>
      record.type === 'LEADER_CHANGE' ? [] : [{ offset: baseOffset + i, record }],
    );
    for (const { record } of controlRecords) {
      const detail =
        record.type === 'KRAFT_VOTERS' ? new VoterSet(record.voters).toString() : record.kraftVersion;
      this.#world.note(this.id, `appends ${record.type} ${detail}`);
    }
    const value = this.#world.nextValue();
    this.#appendAsLeader({
      baseOffset,
      endOffset: baseOffset + records.length,
      epoch,
      controlRecords,
      value,
    });
  }

  #appendFetched(endOffset: number): void {
    for (const batch of this.#payload?.batches ?? []) {
      if (batch.endOffset > endOffset || batch.baseOffset < this.localLog.endOffset) continue;
      this.#world.notifyInvariants((hooks) => hooks.onFetched?.(this.node, batch));
      this.localLog.batches.push(batch);
      this.#logWriter.push({ kind: 'append', batch });
    }
    assert(this.localLog.endOffset === endOffset, 'log batches must be contiguous');
  }

  #freeze(id: SnapshotId): void {
    const snapshot = this.#downloaded;
    const generation = this.#downloadGeneration;
    this.#logWriter.push({
      kind: 'freeze',
      done: (isUsable) => {
        // A download that was discarded in the meantime is dropped without notifying the machine.
        if (generation !== this.#downloadGeneration) return;
        const frozen =
          isUsable && snapshot !== null && compareSnapshots(snapshot.id, id) === 0 ? snapshot : null;
        this.#frozen = frozen;
        // The snapshot file exists from this point, even though it has not yet replaced the log.
        if (frozen !== null) this.disk.addSnapshot(frozen);
        this.drive((machine, nowMs) =>
          machine.onSnapshotFrozen(frozen && { snapshot: frozen, quorumInfo: frozen.quorumInfo }, nowMs),
        );
      },
    });
  }

  #install(id: SnapshotId): void {
    const snapshot = this.#frozen;
    assert(
      snapshot !== null && compareSnapshots(snapshot.id, id) === 0,
      'a snapshot must be frozen before it is installed',
    );
    this.#world.notifyInvariants((hooks) => hooks.onInstallingSnapshot?.(this.node, snapshot));
    this.localLog.resetTo(id.endOffset);
    this.#logWriter.push({ kind: 'install', snapshot });
  }

  #execute(effect: RaftEffect): void {
    const world = this.#world;
    switch (effect.type) {
      case 'send':
        if (effect.apiKey === ApiKey.FETCH) {
          const deadlineMs = this.localMs + this.options.timeouts.requestTimeoutMs;
          this.leaderContact.onFetchSent(effect.correlationId, this.localLog.endOffset, deadlineMs);
        }
        return world.send(this, effect);
      case 'respond':
        return world.sendResponse(this, effect);
      case 'persist-election':
        return this.#electionWriter.push(effect.ticket, effect.state);
      case 'append-control':
        return this.#appendControl(effect.baseOffset, effect.epoch, effect.records);
      case 'append-fetched':
        return this.#appendFetched(effect.endOffset);
      case 'flush':
        return this.#logWriter.push({ kind: 'flush', ticket: effect.ticket });
      case 'truncate':
        world.note(this.id, `truncates to ${effect.endOffset}`);
        world.notifyInvariants((hooks) => hooks.onTruncating?.(this.node, effect.endOffset));
        this.localLog.truncate(effect.endOffset);
        return this.#logWriter.push({ kind: 'truncate', endOffset: effect.endOffset });
      case 'begin-snapshot':
      case 'discard-snapshot':
        this.#downloadGeneration++;
        this.#downloaded = null;
        return;
      case 'write-snapshot':
        this.#downloaded = this.#payload?.snapshot ?? null;
        return;
      case 'freeze-snapshot':
        return this.#freeze(effect.id);
      case 'install-snapshot':
        world.note(this.id, `installs snapshot ${effect.id.endOffset}-${effect.id.epoch}`);
        return this.#install(effect.id);
      case 'high-watermark':
        world.notifyInvariants((hooks) => hooks.onCommitted?.(this.node, effect.offset));
        return this.#logWriter.push({ kind: 'publish', offset: effect.offset });
      case 'leader':
        return world.note(this.id, `sees leader ${effect.leaderId} in epoch ${effect.epoch}`);
      case 'lead':
        this.isLeader = true;
        world.note(this.id, `leads epoch ${effect.epoch} from offset ${effect.epochStartOffset}`);
        return world.notifyInvariants((hooks) => hooks.onBecameLeader?.(this.node, effect.epoch));
      case 'stop-leading':
        this.isLeader = false;
        return world.note(this.id, `stops leading epoch ${effect.epoch}`);
      case 'warn':
        return world.note(this.id, `warns: ${JSON.stringify(effect.fields)}`);
      case 'fatal':
        return world.fatal(effect.message);
    }
  }
}
