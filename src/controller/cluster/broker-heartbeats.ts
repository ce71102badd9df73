import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { ExhaustiveScan } from '../partitions/change-batches.ts';
import type { TopicIdPartition } from '../partitions/replica-index.ts';

/** The progress of the multi-batch changes to the partitions of one broker incarnation. */
export interface BrokerScans {
  /** Removal from the ISRs, for fencing or controlled shutdown. */
  readonly removal: ExhaustiveScan;
  /** Cleanup before the next incarnation registers. */
  readonly replacement: ExhaustiveScan;
  /** Partitions that still need a leader epoch bump (see `retainsLeadership`); null until the first bump. */
  epochBumps: Iterator<TopicIdPartition> | null;
}

/** A broker's heartbeat state. It is not persisted, so a new active controller starts from scratch. */
interface HeartbeatState {
  /** Broker epoch that this state belongs to. */
  readonly epoch: number;
  /** Monotonic time of the last heartbeat or of controller activation; null if the broker has no session. */
  lastContactMs: number | null;
  /** Monotonic time at which the connection was lost; null while the broker is presumed connected. */
  disconnectedAtMs: number | null;
  /** False if this incarnation is presumed to have exited, even though its session has not expired. */
  isPossiblyAlive: boolean;
  /** Last metadata offset that the broker reported as applied; -1 before its first heartbeat. */
  metadataOffset: number;
  /** Offset of the last leadership change written for controlled shutdown; -1 if not shutting down. */
  controlledShutdownOffset: number;
  /**
   * The multi-batch transition in progress, if any. Once started, fencing completes even if heartbeats
   * resume.
   */
  pendingTransition: 'none' | 'shutdown' | 'fence';
  readonly scans: BrokerScans;
  /** Whether the leader epochs of all retained partitions have been bumped. */
  hasBumpedEpochs: boolean;
}

/** Tracks each broker's session and metadata offset. The state is reset on controller activation. */
export class BrokerHeartbeats {
  readonly #sessionTimeoutMs: number;
  readonly #disconnectTimeoutMs: number;
  #states = new Map<number, HeartbeatState>();
  /**
   * The last result of `nextDeadlineMs` and the registrations that it was computed from. Heartbeats only move
   * deadlines later, so it remains a lower bound until another kind of change clears it.
   */
  #lastDeadline: { readonly cluster: MetadataImage['cluster']; readonly deadlineMs: number } | null = null;
  /** Number of brokers fenced because their session expired. */
  timedOutCount = 0;

  /** @param disconnectTimeoutMs how long a session survives after the broker's connection is lost */
  constructor(sessionTimeoutMs: number, disconnectTimeoutMs: number) {
    this.#sessionTimeoutMs = sessionTimeoutMs;
    this.#disconnectTimeoutMs = disconnectTimeoutMs;
  }

  /**
   * Gives every unfenced broker a new session. Called on controller activation.
   * @param deadBrokerId a broker known to have exited because it shares the controller's process, which has
   * just started. Its next incarnation can register without waiting for the session to expire. So can those
   * of its workers until they send a heartbeat; the directory lock keeps a worker from running twice.
   */
  reset(image: MetadataImage, nowMs: number, deadBrokerId: number | null): void {
    this.#states = new Map();
    this.#lastDeadline = null;
    for (const broker of image.cluster.brokers.values()) {
      const isPossiblyAlive = broker.machineId !== deadBrokerId;
      this.#states.set(
        broker.id,
        newHeartbeatState(broker.epoch, broker.fenced ? null : nowMs, isPossiblyAlive),
      );
    }
  }

  /** Records a heartbeat. */
  touch(brokerId: number, epoch: number, metadataOffset: number, nowMs: number): void {
    const state = this.#getOrCreate(brokerId, epoch);
    state.lastContactMs = nowMs;
    state.disconnectedAtMs = null;
    state.isPossiblyAlive = true;
    state.metadataOffset = metadataOffset;
  }

  /**
   * Extends an existing session as soon as a heartbeat is received, since the request may be queued for a
   * long time.
   */
  onHeartbeatReceived(brokerId: number, epoch: number, nowMs: number): void {
    const state = this.#states.get(brokerId);
    if (state?.epoch === epoch && state.lastContactMs !== null)
      this.touch(brokerId, epoch, state.metadataOffset, nowMs);
  }

  /**
   * Shortens the session when the broker's connection closes, which usually means that its process has
   * exited.
   */
  onDisconnect(brokerId: number, epoch: number, nowMs: number): void {
    const state = this.#states.get(brokerId);
    if (state?.epoch === epoch) state.disconnectedAtMs ??= nowMs;
    this.#lastDeadline = null;
  }

  hasValidSession(brokerId: number, epoch: number, nowMs: number): boolean {
    const state = this.#states.get(brokerId);
    if (
      state === undefined ||
      state.epoch !== epoch ||
      state.lastContactMs === null ||
      !state.isPossiblyAlive
    ) {
      return false;
    }
    return nowMs < this.#expiryMs(state, state.lastContactMs);
  }

  setControlledShutdownOffset(brokerId: number, epoch: number, offset: number): void {
    this.#getOrCreate(brokerId, epoch).controlledShutdownOffset = offset;
  }

  scansOf(brokerId: number, epoch: number): BrokerScans {
    return this.#getOrCreate(brokerId, epoch).scans;
  }

  /** Whether the leader epochs of all retained partitions have been bumped. */
  hasBumpedLeaderEpochs(brokerId: number, epoch: number): boolean {
    return this.#getOrCreate(brokerId, epoch).hasBumpedEpochs;
  }

  markLeaderEpochsBumped(brokerId: number, epoch: number): void {
    this.#getOrCreate(brokerId, epoch).hasBumpedEpochs = true;
  }

  setPendingTransition(
    brokerId: number,
    epoch: number,
    pendingTransition: 'none' | 'shutdown' | 'fence',
  ): void {
    const state = this.#getOrCreate(brokerId, epoch);
    if (state.pendingTransition !== pendingTransition) this.#lastDeadline = null;
    state.pendingTransition = pendingTransition;
  }

  /** Returns a broker whose controlled shutdown needs another batch of partition changes, or null. */
  brokerWithPendingShutdown(image: MetadataImage): number | null {
    for (const [brokerId, { epoch, pendingTransition }] of this.#states) {
      const broker = image.cluster.broker(brokerId);
      if (pendingTransition === 'shutdown' && broker?.epoch === epoch && !broker.fenced) return brokerId;
    }
    return null;
  }

  /** Offset that all active brokers must have applied before this broker may shut down. */
  controlledShutdownOffset(brokerId: number, epoch: number): number {
    return this.#getOrCreate(brokerId, epoch).controlledShutdownOffset;
  }

  /**
   * Lowest metadata offset reported by an active broker, which is one that is neither fenced nor in
   * controlled shutdown; Infinity if there are none.
   */
  lowestActiveOffset(image: MetadataImage): number {
    let lowest = Infinity;
    for (const broker of image.cluster.brokers.values()) {
      if (broker.fenced || broker.inControlledShutdown) continue;
      lowest = Math.min(lowest, this.#getOrCreate(broker.id, broker.epoch).metadataOffset);
    }
    return lowest;
  }

  /**
   * Returns the ids of the unfenced brokers whose session has expired or whose fencing is in progress, in
   * ascending order.
   */
  staleBrokers(image: MetadataImage, nowMs: number): number[] {
    const stale: number[] = [];
    for (const broker of image.cluster.brokers.values()) {
      if (!broker.fenced && this.#sessionDeadlineMs(broker.id, broker.epoch) <= nowMs) stale.push(broker.id);
    }
    return stale.sort((a, b) => a - b);
  }

  /**
   * Returns the earliest session expiry of an unfenced broker, or null if there is none. Returns a time in
   * the past if a controlled shutdown or a fencing has work pending.
   */
  nextDeadlineMs(image: MetadataImage): number | null {
    if (this.brokerWithPendingShutdown(image) !== null) return 0;
    let next = Infinity;
    for (const broker of image.cluster.brokers.values()) {
      if (!broker.fenced) next = Math.min(next, this.#sessionDeadlineMs(broker.id, broker.epoch));
    }
    this.#lastDeadline = { cluster: image.cluster, deadlineMs: next };
    return next === Infinity ? null : next;
  }

  /** Returns a time at or before `nextDeadlineMs`, without visiting every broker. */
  earliestPossibleDeadlineMs(image: MetadataImage): number {
    return this.#lastDeadline?.cluster === image.cluster ? this.#lastDeadline.deadlineMs : -Infinity;
  }

  /**
   * Restarts all session timers. Called after a controller stall, which must not cause brokers to be fenced.
   */
  extendAll(nowMs: number): void {
    for (const state of this.#states.values()) {
      if (state.lastContactMs !== null) state.lastContactMs = nowMs;
      if (state.disconnectedAtMs !== null) state.disconnectedAtMs = nowMs;
    }
  }

  /**
   * Returns the time at which the session expires, or `-Infinity` if the broker has no session or is already
   * being fenced.
   */
  #sessionDeadlineMs(brokerId: number, epoch: number): number {
    const state = this.#getOrCreate(brokerId, epoch);
    const { lastContactMs, pendingTransition } = state;
    return lastContactMs === null || pendingTransition === 'fence'
      ? -Infinity
      : this.#expiryMs(state, lastContactMs);
  }

  #expiryMs({ disconnectedAtMs }: HeartbeatState, lastContactMs: number): number {
    const endMs = lastContactMs + this.#sessionTimeoutMs;
    return disconnectedAtMs === null ? endMs : Math.min(endMs, disconnectedAtMs + this.#disconnectTimeoutMs);
  }

  #getOrCreate(brokerId: number, epoch: number): HeartbeatState {
    const existing = this.#states.get(brokerId);
    if (existing !== undefined && existing.epoch === epoch) return existing;
    const state = newHeartbeatState(epoch, null, true);
    this.#states.set(brokerId, state);
    this.#lastDeadline = null;
    return state;
  }
}

function newHeartbeatState(
  epoch: number,
  lastContactMs: number | null,
  isPossiblyAlive: boolean,
): HeartbeatState {
  return {
    epoch,
    lastContactMs,
    disconnectedAtMs: null,
    isPossiblyAlive,
    metadataOffset: -1,
    controlledShutdownOffset: -1,
    pendingTransition: 'none',
    scans: { removal: new ExhaustiveScan(), replacement: new ExhaustiveScan(), epochBumps: null },
    hasBumpedEpochs: false,
  };
}
