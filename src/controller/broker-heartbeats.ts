import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { TopicIdPartition } from './replica-index.ts';

/** A broker's heartbeat state. It is not persisted, so a new active controller starts from scratch. */
interface Contact {
  /** Broker epoch that this state belongs to. */
  readonly epoch: number;
  /** Monotonic time of the last heartbeat or of controller activation; null if the broker has no session. */
  lastMs: number | null;
  /** Monotonic time at which the connection was lost; null while the broker is presumed connected. */
  lostMs: number | null;
  /** False if this incarnation is known to have exited, even though its session has not expired. */
  readonly mayLive: boolean;
  /** Last metadata offset that the broker reported as applied; -1 before its first heartbeat. */
  metadataOffset: number;
  /** Offset of the last leadership change written for controlled shutdown; -1 if not shutting down. */
  controlledShutdownOffset: number;
  /**
   * The multi-batch transition in progress, if any. Once started, fencing completes even if heartbeats
   * resume.
   */
  moving: 'no' | 'shutdown' | 'fence';
  /** Retained partitions that still need a leader epoch bump; null until the first bump. */
  unrenewed: Iterator<TopicIdPartition> | null;
  /** Whether the leader epochs of all retained partitions have been bumped. */
  hasRenewed: boolean;
}

/** Tracks each broker's session and metadata offset. The state is reset on controller activation. */
export class BrokerHeartbeats {
  readonly #sessionTimeoutMs: number;
  readonly #lostTimeoutMs: number;
  #contacts = new Map<number, Contact>();
  /** Number of brokers fenced because their session expired. */
  timedOutCount = 0;

  /** @param disconnectTimeoutMs how long a session survives after the broker's connection is lost */
  constructor(sessionTimeoutMs: number, lostTimeoutMs: number) {
    this.#sessionTimeoutMs = sessionTimeoutMs;
    this.#lostTimeoutMs = lostTimeoutMs;
  }

  /**
   * Gives every unfenced broker a new session. Called on controller activation.
   * @param deadBrokerId a broker known to have exited because it shares the controller's process, which has
   * just started. Its next incarnation can register without waiting for the session to expire.
   */
  restart(image: MetadataImage, nowMs: number, deadBrokerId: number | null): void {
    this.#contacts = new Map();
    for (const broker of image.cluster.brokers.values()) {
      const mayLive = broker.id !== deadBrokerId;
      this.#contacts.set(broker.id, fresh(broker.epoch, broker.fenced ? null : nowMs, mayLive));
    }
  }

  /** Records a heartbeat. */
  touch(brokerId: number, epoch: number, metadataOffset: number, nowMs: number): void {
    const contact = this.#contact(brokerId, epoch);
    contact.lastMs = nowMs;
    contact.lostMs = null;
    contact.metadataOffset = metadataOffset;
  }

  /**
   * Extends an existing session as soon as a heartbeat is received, since the request may be queued for a
   * long time.
   */
  arrived(brokerId: number, epoch: number, nowMs: number): void {
    const contact = this.#contacts.get(brokerId);
    if (contact?.epoch === epoch && contact.lastMs !== null)
      this.touch(brokerId, epoch, contact.metadataOffset, nowMs);
  }

  /**
   * Shortens the session when the broker's connection closes, which usually means that its process has
   * exited.
   */
  lost(brokerId: number, epoch: number, nowMs: number): void {
    const contact = this.#contacts.get(brokerId);
    if (contact?.epoch === epoch) contact.lostMs ??= nowMs;
  }

  hasValidSession(brokerId: number, epoch: number, nowMs: number): boolean {
    const contact = this.#contacts.get(brokerId);
    if (contact === undefined || contact.epoch !== epoch || contact.lastMs === null || !contact.mayLive) {
      return false;
    }
    return nowMs < this.#lastMoment(contact, contact.lastMs);
  }

  setControlledShutdownOffset(brokerId: number, epoch: number, offset: number): void {
    this.#contact(brokerId, epoch).controlledShutdownOffset = offset;
  }

  /**
   * Returns the shared iterator over the retained partitions that still need a leader epoch bump. The caller
   * must bump every partition it consumes. The first call creates the iterator with `listPartitions`.
   */
  unrenewedLeaders(
    brokerId: number,
    epoch: number,
    all: () => Iterator<TopicIdPartition>,
  ): Iterator<TopicIdPartition> {
    return (this.#contact(brokerId, epoch).unrenewed ??= all());
  }

  /** Whether the leader epochs of all retained partitions have been bumped. */
  hasRenewedLeaders(brokerId: number, epoch: number): boolean {
    return this.#contact(brokerId, epoch).hasRenewed;
  }

  setRenewedLeaders(brokerId: number, epoch: number): void {
    this.#contact(brokerId, epoch).hasRenewed = true;
  }

  setMoving(brokerId: number, epoch: number, moving: 'no' | 'shutdown' | 'fence'): void {
    this.#contact(brokerId, epoch).moving = moving;
  }

  /** Returns a broker whose controlled shutdown needs another batch of partition changes, or null. */
  shuttingDown(image: MetadataImage): number | null {
    for (const [brokerId, { epoch, moving }] of this.#contacts) {
      const broker = image.cluster.broker(brokerId);
      if (moving === 'shutdown' && broker?.epoch === epoch && !broker.fenced) return brokerId;
    }
    return null;
  }

  /** Offset that all active brokers must have applied before this broker may shut down. */
  controlledShutdownOffset(brokerId: number, epoch: number): number {
    return this.#contact(brokerId, epoch).controlledShutdownOffset;
  }

  /** Lowest metadata offset reported by an active broker; Infinity if there are no active brokers. */
  lowestActiveOffset(image: MetadataImage): number {
    let lowest = Infinity;
    for (const broker of image.cluster.brokers.values()) {
      if (broker.fenced || broker.inControlledShutdown) continue;
      lowest = Math.min(lowest, this.#contact(broker.id, broker.epoch).metadataOffset);
    }
    return lowest;
  }

  /** Returns the ids of unfenced brokers whose session has expired, in ascending order. */
  staleBrokers(image: MetadataImage, nowMs: number): number[] {
    const stale: number[] = [];
    for (const broker of image.cluster.brokers.values()) {
      if (!broker.fenced && this.#endOfSession(broker.id, broker.epoch) <= nowMs) stale.push(broker.id);
    }
    return stale.sort((a, b) => a - b);
  }

  /**
   * Returns the next session expiry, 0 if a controlled shutdown has work pending, or null if neither applies.
   */
  nextDeadlineMs(image: MetadataImage): number | null {
    if (this.shuttingDown(image) !== null) return 0;
    let next = Infinity;
    for (const broker of image.cluster.brokers.values()) {
      if (!broker.fenced) next = Math.min(next, this.#endOfSession(broker.id, broker.epoch));
    }
    return next === Infinity ? null : next;
  }

  /**
   * Restarts all session timers. Called after a controller stall, which must not cause brokers to be fenced.
   */
  extendAll(nowMs: number): void {
    for (const contact of this.#contacts.values()) {
      if (contact.lastMs !== null) contact.lastMs = nowMs;
      if (contact.lostMs !== null) contact.lostMs = nowMs;
    }
  }

  /** Returns `-Infinity` if the broker has no session or is already being fenced. */
  #endOfSession(brokerId: number, epoch: number): number {
    const contact = this.#contact(brokerId, epoch);
    const { lastMs, moving } = contact;
    return lastMs === null || moving === 'fence' ? -Infinity : this.#lastMoment(contact, lastMs);
  }

  #lastMoment({ lostMs }: Contact, lastMs: number): number {
    const endMs = lastMs + this.#sessionTimeoutMs;
    return lostMs === null ? endMs : Math.min(endMs, lostMs + this.#lostTimeoutMs);
  }

  #contact(brokerId: number, epoch: number): Contact {
    const known = this.#contacts.get(brokerId);
    if (known !== undefined && known.epoch === epoch) return known;
    const contact = fresh(epoch, null, true);
    this.#contacts.set(brokerId, contact);
    return contact;
  }
}

function fresh(epoch: number, lastMs: number | null, mayLive: boolean): Contact {
  return {
    epoch,
    lastMs,
    lostMs: null,
    mayLive,
    metadataOffset: -1,
    controlledShutdownOffset: -1,
    moving: 'no',
    unrenewed: null,
    hasRenewed: false,
  };
}
