import type { MetadataImage } from '../metadata/metadata-image.ts';
import type { TopicIdPartition } from './replica-index.ts';

/**
 * What the active controller remembers of a broker's heartbeats. Not in the log: a new controller starts
 * afresh.
 */
interface Contact {
  /** Epoch of the incarnation it belongs to. */
  readonly epoch: number;
  /**
   * Time the session counts from, monotonic: the last heartbeat or the start of the leadership; null without
   * either.
   */
  lastMs: number | null;
  /** When its connection was lost, monotonic; null while it has one, as far as is known. */
  lostMs: number | null;
  /** False for an incarnation that is known not to run any more, though its session has not ended. */
  readonly mayLive: boolean;
  /** Metadata offset the broker last said it had applied; -1 before. */
  metadataOffset: number;
  /**
   * Offset of the last record that moved leaders away for its controlled shutdown; -1 when not shutting down.
   */
  controlledShutdownOffset: number;
  /**
   * Its partitions are being moved in several batches, of which the next is due: for its shutdown, or to
   * fence it whether it is heard of again or not.
   */
  moving: 'no' | 'shutdown' | 'fence';
  /**
   * The partitions that it keeps leading while it is stopped and that have no new epoch yet; null before the
   * first has.
   */
  unrenewed: Iterator<TopicIdPartition> | null;
  /** All of them have their new epoch. */
  hasRenewed: boolean;
}

/**
 * Sessions of the brokers: who was heard of when, and how far each has come. Lives as long as one leadership.
 */
export class BrokerHeartbeats {
  readonly #sessionTimeoutMs: number;
  readonly #lostTimeoutMs: number;
  #contacts = new Map<number, Contact>();
  /** Brokers that were fenced because they were silent. */
  timedOutCount = 0;

  /** @param lostTimeoutMs the session timeout of a broker whose connection is gone, from then on */
  constructor(sessionTimeoutMs: number, lostTimeoutMs: number) {
    this.#sessionTimeoutMs = sessionTimeoutMs;
    this.#lostTimeoutMs = lostTimeoutMs;
  }

  /**
   * Begins a leadership: every unfenced broker has a full session from now on. `deadBrokerId` is known not to
   * run (it shares the controller's process, which has just started): its next incarnation need not wait for
   * the end of that session.
   */
  restart(image: MetadataImage, nowMs: number, deadBrokerId: number | null): void {
    this.#contacts = new Map();
    for (const broker of image.cluster.brokers.values()) {
      const mayLive = broker.id !== deadBrokerId;
      this.#contacts.set(broker.id, fresh(broker.epoch, broker.fenced ? null : nowMs, mayLive));
    }
  }

  /** A heartbeat of the incarnation with that epoch. */
  touch(brokerId: number, epoch: number, metadataOffset: number, nowMs: number): void {
    const contact = this.#contact(brokerId, epoch);
    contact.lastMs = nowMs;
    contact.lostMs = null;
    contact.metadataOffset = metadataOffset;
  }

  /** Extends a running session when a heartbeat arrives; it may wait in the queue for a long time. */
  arrived(brokerId: number, epoch: number, nowMs: number): void {
    const contact = this.#contacts.get(brokerId);
    if (contact?.epoch === epoch && contact.lastMs !== null)
      this.touch(brokerId, epoch, contact.metadataOffset, nowMs);
  }

  /**
   * The connection of that incarnation is gone, as that of a process that has ended: it is not waited for as
   * long as for one that only is silent.
   */
  lost(brokerId: number, epoch: number, nowMs: number): void {
    const contact = this.#contacts.get(brokerId);
    if (contact?.epoch === epoch) contact.lostMs ??= nowMs;
  }

  /** True if that incarnation was heard of within the session timeout. */
  hasValidSession(brokerId: number, epoch: number, nowMs: number): boolean {
    const contact = this.#contacts.get(brokerId);
    if (contact === undefined || contact.epoch !== epoch || contact.lastMs === null || !contact.mayLive) {
      return false;
    }
    return nowMs < this.#lastMoment(contact, contact.lastMs);
  }

  /** Notes that the leaders of a broker that is shutting down were moved by records up to `offset`. */
  setControlledShutdownOffset(brokerId: number, epoch: number, offset: number): void {
    this.#contact(brokerId, epoch).controlledShutdownOffset = offset;
  }

  /**
   * The partitions that a broker keeps while it is stopped, each once: whoever takes one gives it its new
   * epoch. `all` lists them for the first who asks.
   */
  unrenewedLeaders(
    brokerId: number,
    epoch: number,
    all: () => Iterator<TopicIdPartition>,
  ): Iterator<TopicIdPartition> {
    return (this.#contact(brokerId, epoch).unrenewed ??= all());
  }

  /** True once all leaders that a broker keeps have their new epoch. */
  hasRenewedLeaders(brokerId: number, epoch: number): boolean {
    return this.#contact(brokerId, epoch).hasRenewed;
  }

  /** Notes that they have. */
  setRenewedLeaders(brokerId: number, epoch: number): void {
    this.#contact(brokerId, epoch).hasRenewed = true;
  }

  /** Notes whether partitions of the broker are left to be moved away, and for what. */
  setMoving(brokerId: number, epoch: number, moving: 'no' | 'shutdown' | 'fence'): void {
    this.#contact(brokerId, epoch).moving = moving;
  }

  /** A broker whose shutdown waits for more of its partitions to be moved, null without one. */
  shuttingDown(image: MetadataImage): number | null {
    for (const [brokerId, { epoch, moving }] of this.#contacts) {
      const broker = image.cluster.broker(brokerId);
      if (moving === 'shutdown' && broker?.epoch === epoch && !broker.fenced) return brokerId;
    }
    return null;
  }

  /** Offset that all active brokers must have applied before this one may stop. */
  controlledShutdownOffset(brokerId: number, epoch: number): number {
    return this.#contact(brokerId, epoch).controlledShutdownOffset;
  }

  /** Least metadata offset that the unfenced brokers have said to have applied; Infinity without any. */
  lowestActiveOffset(image: MetadataImage): number {
    let lowest = Infinity;
    for (const broker of image.cluster.brokers.values()) {
      if (broker.fenced || broker.inControlledShutdown) continue;
      lowest = Math.min(lowest, this.#contact(broker.id, broker.epoch).metadataOffset);
    }
    return lowest;
  }

  /** Unfenced brokers whose session has ended, by id. */
  staleBrokers(image: MetadataImage, nowMs: number): number[] {
    const stale: number[] = [];
    for (const broker of image.cluster.brokers.values()) {
      if (!broker.fenced && this.#endOfSession(broker.id, broker.epoch) <= nowMs) stale.push(broker.id);
    }
    return stale.sort((a, b) => a - b);
  }

  /** When the next session of an unfenced broker ends, null without one. */
  nextDeadlineMs(image: MetadataImage): number | null {
    if (this.shuttingDown(image) !== null) return 0;
    let next = Infinity;
    for (const broker of image.cluster.brokers.values()) {
      if (!broker.fenced) next = Math.min(next, this.#endOfSession(broker.id, broker.epoch));
    }
    return next === Infinity ? null : next;
  }

  /**
   * Gives every running session its full time again: it was the controller that was away, not the brokers.
   */
  extendAll(nowMs: number): void {
    for (const contact of this.#contacts.values()) {
      if (contact.lastMs !== null) contact.lastMs = nowMs;
      if (contact.lostMs !== null) contact.lostMs = nowMs;
    }
  }

  /** An unfenced broker that was never heard of has no session: `-Infinity`. */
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
