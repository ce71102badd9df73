import { assert } from '../base/assert.ts';
import { BrokerError } from '../base/broker-error.ts';
import { ErrorCode } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { limitRepeats } from '../base/repeat-limiter.ts';
import type { TimerHandle } from '../io/clock.ts';
import { DiskError } from '../io/disk.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import type { MetadataSnapshotStore } from './snapshots/snapshot-store.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type {
  OutboundResponse,
  FetchedBatch,
  RaftApis,
  RaftEffect,
  RaftOptions,
  RaftRequest,
  RaftInitialState,
  OutboundRequest,
  UpgradeOutcome,
} from '../raft/raft-api.ts';
import { RaftMachine } from '../raft/raft-machine.ts';
import { buildControlBatch } from '../records/control-records.ts';
import { CommitCheckpoint } from './commit-checkpoint.ts';
import { FlushCheckpoint } from './flush-checkpoint.ts';
import { OriginGuard } from './origin-guard.ts';
import { QuorumStateWriter } from './quorum-state-writer.ts';
import { SnapshotDownloader } from './snapshots/snapshot-downloader.ts';
import { RaftLog, type RaftLogListener } from './raft-log.ts';
import { parseBatches, sliceBatches } from './raft-records.ts';
import { quorumStatePath } from './raft-startup.ts';
import type { PeerResponseCallback, PeerRequest, RaftSendResult, RaftTransport } from './raft-transport.ts';
import { ResponseReader } from './response-reader.ts';
import type { QuorumFile, WriteOutageMonitor } from './write-outage-monitor.ts';

/** The offset range, epoch and timestamp assigned to a batch. */
export interface BatchPosition {
  readonly baseOffset: number;
  /** Exclusive. */
  readonly endOffset: number;
  readonly epoch: number;
  /** Wall-clock time. */
  readonly timestampMs: number;
}

/** Callbacks from the Raft client to the controller or observer that owns it. */
export interface RaftClientListener {
  /** Called when this node becomes the leader. */
  onBecomeLeader(epoch: number, epochStartOffset: number): void;
  /** Called when this node loses leadership. Uncommitted records may be lost. */
  onResign(): void;
  /** Called when the leader or the epoch changes. */
  onLeaderChange(): void;
  /** Called before this leader writes a batch, including a control batch. */
  onLeaderAppend(buffer: Buffer, position: BatchPosition): void;
  /** Called when the high watermark, written end offset or role may have changed. */
  onProgress(): void;
  /** Called when a write fails for a transient reason such as a full disk. */
  onWriteFailure(reason: string): void;
  /** Called after an unrecoverable failure. */
  onFatalError(error: Error): void;
}

interface RaftClientOptions {
  readonly environment: LogEnvironment;
  readonly log: PartitionLog;
  readonly store: MetadataSnapshotStore;
  /** Null for a single-node quorum. */
  readonly transport: RaftTransport | null;
  readonly raft: RaftOptions;
  readonly initialState: RaftInitialState;
  /** The timestamp of the last record in the loaded snapshot, or -1. */
  readonly snapshotTimestampMs: number;
  readonly listener: RaftClientListener;
  readonly outageMonitor: WriteOutageMonitor;
  /** Called for disk errors that are not transient. */
  readonly onDiskError: (error: DiskError) => void;
}

/** Warnings are rate limited because a misconfigured quorum triggers them on every request. */
const WARNING_LIMITS = { maxPerInterval: 1, intervalMs: 60_000 };
/** Maximum time that a leader waits during shutdown for the other voters to acknowledge its resignation. */
const HAND_OVER_TIMEOUT_MS = 2_000;

/** Drives the Raft machine, connecting it to the log, the `quorum-state` file, the clock and the network. */
export class RaftClient {
  readonly machine: RaftMachine;
  readonly outageMonitor: WriteOutageMonitor;
  /** Records that this node has appended as the leader, and fetched as a follower or observer. */
  appendedRecords = 0;
  fetchedRecords = 0;
  readonly #environment: LogEnvironment;
  readonly #logger: Logger;
  readonly #log: PartitionLog;
  readonly #store: MetadataSnapshotStore;
  readonly #transport: OriginGuard | null;
  readonly #listener: RaftClientListener;
  readonly #raftLog: RaftLog;
  readonly #quorumState: QuorumStateWriter;
  /** Null on a broker, which can fetch any lost records again. */
  readonly #checkpoint: CommitCheckpoint | null;
  readonly #downloader: SnapshotDownloader;
  readonly #reader: ResponseReader;
  /** Response callbacks of inbound requests, keyed by request ID. */
  readonly #responseCallbacks = new Map<number, PeerResponseCallback>();
  /** The payload of the response that is currently being processed. */
  #currentResponse: { readonly correlationId: number; readonly bytes: Buffer | null } | null = null;
  #requestId = 0;
  #isDraining = false;
  #closed = false;
  /** Called when the other voters have acknowledged this node's resignation. */
  #onHandedOver: (() => void) | null = null;
  #timer: { readonly handle: TimerHandle; readonly deadlineMs: number } | null = null;

  constructor(options: RaftClientOptions) {
    const { environment, log, store, listener, outageMonitor } = options;
    const { clock, disk } = environment;
    this.#environment = environment;
    this.#logger = createLogger(environment);
    this.#log = log;
    this.#store = store;
    this.#listener = listener;
    this.outageMonitor = outageMonitor;
    const reportWriteFailure = (file: QuorumFile, reason: string): void => {
      listener.onWriteFailure(reason);
      // If this node is the only voter, the metadata cannot change without it, so it can safely wait for disk
      // space.
      if (!this.machine.isOnlyVoter) outageMonitor.recordFailure(file, reason);
    };
    const logListener: RaftLogListener = {
      onWritten: () => {
        outageMonitor.recordSuccess('log');
        this.#notifyProgress();
      },
      onFlushed: (ticket) => this.dispatch((nowMs) => this.machine.onFlushed(ticket, nowMs)),
      onWriteFailed: (endOffset, why) => {
        this.#logger.warn('Failed to write to the metadata log; check the disk and the open file limit', {
          event: 'metadata.log_write_failed',
          why,
          epoch: this.machine.epoch,
        });
        this.dispatch((nowMs) => this.machine.onWriteFailed(endOffset, nowMs));
        reportWriteFailure('log', why);
      },
      onFatalError: (error) => listener.onFatalError(error),
    };
    this.#raftLog = this.#createRaftLog(logListener, options.raft);
    this.#quorumState = new QuorumStateWriter({
      disk,
      clock,
      path: quorumStatePath(log),
      onPersisted: (ticket) => {
        outageMonitor.recordSuccess('quorum-state');
        this.dispatch((nowMs) => this.machine.onElectionPersisted(ticket, nowMs));
      },
      onError: (error, isTransient) =>
        isTransient ? reportWriteFailure('quorum-state', error.message) : options.onDiskError(error),
    });
    const { committedOffset = 0 } = options.initialState;
    this.#checkpoint = options.raft.canBecomeVoter
      ? new CommitCheckpoint(clock, disk, log.path, committedOffset)
      : null;
    this.#downloader = new SnapshotDownloader(
      environment,
      store,
      (frozen) => {
        if (frozen !== null) outageMonitor.recordSuccess('log');
        this.dispatch((nowMs) => this.machine.onSnapshotFrozen(frozen, nowMs));
      },
      (error) => outageMonitor.recordFailure('log', error.message),
    );
    this.machine = new RaftMachine(options.raft, options.initialState, clock.monotonicMs());
    this.#reader = this.#createReader(options);
    this.#transport =
      options.transport &&
      new OriginGuard({
        ...options,
        transport: options.transport,
        machine: this.machine,
        clusterId: options.raft.clusterId,
        hasCommitted: () => Math.max(committedOffset, this.readableEndOffset) > 0,
        onFatalError: (error) => listener.onFatalError(error),
      });
  }

  #createReader({ environment, log, store }: RaftClientOptions): ResponseReader {
    const { machine } = this;
    const resign = (): void => this.dispatch((nowMs) => machine.resign(machine.epoch, nowMs));
    return new ResponseReader({ environment, logger: this.#logger, log, store, machine, resign });
  }

  #createRaftLog(listener: RaftLogListener, { canBecomeVoter }: RaftOptions): RaftLog {
    const { clock, disk } = this.#environment;
    const checkpoint = new FlushCheckpoint(disk, this.#log.path, {
      hasPeers: () => canBecomeVoter && !this.machine.isOnlyVoter,
      votersEndOffset: () => this.machine.votersEndOffset,
    });
    return new RaftLog(this.#log, clock, listener, checkpoint);
  }

  /** Starts participating in the quorum. The client is idle until this is called. */
  start(): void {
    this.#transport?.serve((request, done) => this.handle(request, done));
    // Execute the effects that the machine produced in its constructor.
    this.dispatch(() => undefined);
  }

  /** Exclusive end offset of the records that are both committed and written locally. */
  get readableEndOffset(): number {
    return Math.min(this.machine.highWatermark, this.#raftLog.writtenEndOffset);
  }

  /** Null if the leader is unknown, or a controller of another cluster has taken its address. */
  get leaderAddress(): RaftMachine['leaderAddress'] {
    const address = this.machine.leaderAddress;
    return address !== null && this.#transport?.isForeignAddress(address) === true ? null : address;
  }

  /** Delivers an event to the machine and executes the resulting effects. */
  dispatch(event: (nowMs: number) => void): void {
    if (this.#closed) return;
    event(this.#environment.clock.monotonicMs());
    this.#drain();
    this.#notifyProgress();
    if (this.#onHandedOver !== null && this.machine.hasHandedOver) this.#onHandedOver();
  }

  /** Reserves offsets for `count` records and returns the base offset. The caller must call `write` next. */
  reserve(count: number): number {
    return this.machine.append(count, this.#environment.clock.monotonicMs());
  }

  /**
   * Upgrades kraft.version (KIP-853), unless `validateOnly` is set. If the upgrade is accepted, the append of
   * its control records has been started on return.
   */
  upgradeKraftVersion(level: number, validateOnly: boolean): UpgradeOutcome {
    let outcome: UpgradeOutcome = { errorCode: ErrorCode.NOT_CONTROLLER, errorMessage: null };
    this.dispatch((nowMs) => {
      outcome = this.machine.upgradeKraftVersion(level, validateOnly, nowMs);
    });
    return outcome;
  }

  /** Appends a batch at the offsets reserved by `reserve`. */
  write(buffer: Buffer, position: BatchPosition): void {
    const { baseOffset, endOffset, epoch, timestampMs } = position;
    this.appendedRecords += endOffset - baseOffset;
    this.#listener.onLeaderAppend(buffer, position);
    this.#raftLog.append({ buffer, baseOffset, endOffset, epoch, origin: 'raft', nowMs: timestampMs });
    this.#drain();
  }

  /** Handles an inbound request. `done` is called exactly once. */
  handle(request: PeerRequest, done: PeerResponseCallback): void {
    if (this.#closed) return done(null);
    const { clock } = this.#environment;
    const requestId = ++this.#requestId;
    this.#responseCallbacks.set(requestId, done);
    const wallClockOffsetMs = clock.wallMs() - clock.monotonicMs();
    this.dispatch((nowMs) =>
      this.machine.onRequest({ requestId, ...request } as RaftRequest, nowMs, wallClockOffsetMs),
    );
  }

  /** Notifies the machine of newly written snapshots and of changes to the log start offset. */
  onSnapshotsChanged(): void {
    const { machine } = this;
    this.dispatch((nowMs) => {
      // Ignore a snapshot beyond the high watermark: it was fetched, and the machine decides whether to
      // install it.
      const latest = this.#store.ids.findLast(({ endOffset }) => endOffset <= machine.highWatermark);
      if (latest !== undefined && latest.endOffset > machine.latestSnapshotEndOffset) {
        machine.onSnapshotWritten({ id: latest, sizeBytes: this.#store.sizeOf(latest) }, nowMs);
      }
      const { logStartOffset } = this.#log;
      if (logStartOffset > machine.logStartOffset) machine.onLogStartAdvanced(logStartOffset, nowMs);
    });
  }

  /**
   * Call before `close`. A leader resigns so that the other voters can elect a successor without waiting for
   * an election timeout. `done` is called once: when they have acknowledged, after `HAND_OVER_TIMEOUT_MS`, or
   * immediately if this node is not the leader or there are no other voters.
   */
  handOver(done: () => void): void {
    const { clock } = this.#environment;
    const { machine } = this;
    if (this.#closed || machine.role !== 'leader' || machine.voters.ids.length < 2) return done();
    const finish = (): void => {
      if (this.#onHandedOver === null) return;
      this.#onHandedOver = null;
      clock.cancel(timer);
      done();
    };
    const timer = clock.schedule(clock.monotonicMs() + HAND_OVER_TIMEOUT_MS, finish);
    this.#onHandedOver = finish;
    return this.dispatch((nowMs) => machine.shutdown(nowMs));
  }

  /** Stops immediately, without resigning. */
  close(): void {
    this.#closed = true;
    this.#raftLog.close();
    this.#reader.close();
    this.#quorumState.close();
    this.#checkpoint?.close();
    this.#transport?.close();
    if (this.#timer !== null) this.#environment.clock.cancel(this.#timer.handle);
    this.#timer = null;
    const callbacks = [...this.#responseCallbacks.values()];
    this.#responseCallbacks.clear();
    for (const done of callbacks) done(null);
  }

  #notifyProgress(): void {
    if (this.#closed || this.#isDraining) return;
    this.#armTimer();
    this.#checkpoint?.advance(Math.min(this.machine.highWatermark, this.machine.flushedOffset));
    this.#listener.onProgress();
  }

  /** Executes the machine's effects in order, including those produced while draining. */
  #drain(): void {
    if (this.#isDraining) return;
    const { machine } = this;
    this.#isDraining = true;
    try {
      for (let effects = machine.takeEffects(); effects.length > 0; effects = machine.takeEffects()) {
        for (const effect of effects) if (!this.#closed) this.#execute(effect);
      }
    } catch (error) {
      // The remaining effects are lost. A request handler would only log the exception, and leave a node that
      // is running but no longer takes part in the quorum.
      const message = 'unexpected error in the Raft client; please report this as a bug';
      this.#listener.onFatalError(new BrokerError('INTERNAL', message, { cause: error }));
      throw error;
    }
    this.#isDraining = false;
  }

  #execute(effect: RaftEffect): void {
    switch (effect.type) {
      case 'persist-election':
        return this.#quorumState.write(effect.state, effect.ticket);
      case 'append-control': {
        const { baseOffset, epoch, records } = effect;
        const timestampMs = this.#environment.clock.wallMs();
        const input = { records, timestampMs, baseOffset, partitionLeaderEpoch: epoch };
        const buffer = buildControlBatch(input, this.#environment.compute);
        return this.write(buffer, { baseOffset, endOffset: baseOffset + records.length, epoch, timestampMs });
      }
      case 'append-fetched': {
        const { baseOffset, endOffset } = effect;
        this.fetchedRecords += endOffset - baseOffset;
        const buffer = sliceBatches(this.#responsePayload(effect.correlationId), baseOffset, endOffset);
        const { epoch } = this.machine;
        const nowMs = this.#environment.clock.wallMs();
        return this.#raftLog.append({ buffer, baseOffset, endOffset, epoch, origin: 'replica', nowMs });
      }
      case 'flush':
        return this.#raftLog.flush(effect.endOffset, effect.ticket);
      case 'truncate':
        return this.#raftLog.truncate(effect.endOffset);
      case 'begin-snapshot':
        return this.#downloader.begin(effect.id);
      case 'write-snapshot':
        return this.#downloader.write(this.#responsePayload(effect.correlationId));
      case 'freeze-snapshot':
        return this.#downloader.freeze();
      case 'discard-snapshot':
        return this.#downloader.discard(effect.id);
      case 'install-snapshot':
        return this.#raftLog.restartAt(effect.id.endOffset);
      case 'send':
        return this.#send(effect);
      case 'respond':
        return this.#respond(effect);
      default:
        return this.#notifyListener(effect);
    }
  }

  #notifyListener(
    effect: Extract<
      RaftEffect,
      { type: 'lead' | 'stop-leading' | 'leader' | 'high-watermark' | 'warn' | 'fatal' }
    >,
  ): void {
    switch (effect.type) {
      case 'lead':
        return this.#listener.onBecomeLeader(effect.epoch, effect.epochStartOffset);
      case 'stop-leading':
        return this.#listener.onResign();
      case 'leader':
        return this.#environment.clock.defer(() => this.#listener.onLeaderChange());
      case 'high-watermark':
        // Reported by the `onProgress` call that follows.
        return undefined;
      case 'warn':
        return this.#logger.warn(effect.message, effect.fields);
      case 'fatal':
        return this.#listener.onFatalError(new BrokerError('METADATA_CORRUPT', effect.message));
    }
  }

  #responsePayload(correlationId: number): Buffer {
    const received = this.#currentResponse;
    assert(
      received?.correlationId === correlationId && received.bytes !== null,
      'the payload must belong to the response being processed',
    );
    return received.bytes;
  }

  #send(effect: OutboundRequest): void {
    if (this.#transport === null) {
      // A single-node quorum has no transport. It only sends requests to a voter being added, and they fail.
      const { correlationId } = effect;
      this.#environment.clock.defer(() =>
        this.dispatch((nowMs) =>
          this.machine.onRequestFailed(correlationId, ErrorCode.BROKER_NOT_AVAILABLE, nowMs),
        ),
      );
      return;
    }
    this.#transport.send(effect, (result) => this.dispatch((nowMs) => this.#receive(effect, result, nowMs)));
  }

  #receive(effect: OutboundRequest, result: RaftSendResult, nowMs: number): void {
    const { correlationId } = effect;
    if (result.body === null) return this.machine.onRequestFailed(correlationId, result.errorCode, nowMs);
    const bytes = extractPayload(effect.apiKey, result.body);
    const batches: FetchedBatch[] =
      effect.apiKey === ApiKey.FETCH && bytes !== null ? parseBatches(bytes, this.#environment.compute) : [];
    this.#currentResponse = { correlationId, bytes };
    this.machine.onResponse(correlationId, result.body, batches, nowMs);
    // Drain now, while the effects can still refer to the payload.
    this.#drain();
    this.#currentResponse = null;
  }

  #respond(effect: OutboundResponse): void {
    const done = this.#responseCallbacks.get(effect.requestId);
    this.#responseCallbacks.delete(effect.requestId);
    if (done === undefined) return;
    try {
      done(this.#reader.complete(effect));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#logger.warn('Failed to read metadata snapshot; failing the FetchSnapshot request', {
        event: 'metadata.snapshot_read_failed',
        error,
      });
      done({ ...effect.body, errorCode: ErrorCode.UNKNOWN_SERVER_ERROR });
    }
  }

  /** Ensures that a timer fires no later than the machine's next deadline. */
  #armTimer(): void {
    const deadlineMs = this.machine.nextDeadlineMs;
    if (deadlineMs === Infinity || (this.#timer !== null && this.#timer.deadlineMs <= deadlineMs)) return;
    const { clock } = this.#environment;
    if (this.#timer !== null) clock.cancel(this.#timer.handle);
    const handle = clock.schedule(deadlineMs, () => {
      this.#timer = null;
      this.dispatch((nowMs) => this.machine.tick(nowMs));
    });
    this.#timer = { handle, deadlineMs };
  }
}

function createLogger({ clock, logger }: LogEnvironment): Logger {
  const limits = { ...WARNING_LIMITS, monotonicMs: () => clock.monotonicMs() };
  return limitRepeats(logger.child({ component: 'raft' }), limits).logger;
}

/** Returns the records of a Fetch response or the snapshot chunk of a FetchSnapshot response. */
function extractPayload(apiKey: number, body: RaftApis[keyof RaftApis]['response']): Buffer | null {
  if (apiKey === ApiKey.FETCH)
    return (body as RaftApis[typeof ApiKey.FETCH]['response']).responses[0]?.partitions[0]?.records ?? null;
  if (apiKey !== ApiKey.FETCH_SNAPSHOT) return null;
  return (
    (body as RaftApis[typeof ApiKey.FETCH_SNAPSHOT]['response']).topics[0]?.partitions[0]?.unalignedRecords ??
    null
  );
}
