import type { SimulationEvent } from '../../core/events.ts';
import type { ShareCall, ShareEvent } from '../../share/share-events.ts';
import { type Checker, Violation } from '../checker.ts';

interface Hold {
  readonly call: ShareCall;
  readonly leaderEpoch: number | null;
  readonly deliveryCount: number;
  readonly receivedMs: number;
  /** The earliest time at which the lock may end, unless its session ends. */
  untilMs: number;
}

/**
 * A record is not acquired again before its holder has sent an acknowledgement or the lock has expired. Locks
 * are not persisted, so only deliveries in the same leader epoch are compared. Locks also end with their
 * session, which the member may learn late, so an overlap counts once a later request finds that session
 * open.
 */
export class ExclusiveLocksChecker implements Checker {
  readonly invariant = 'no record is locked by two members at once';
  readonly #lockMs: number;
  readonly #holds = new Map<string, Hold[]>();
  /** The first overlap of each session. */
  readonly #overlaps = new Map<string, { readonly atMs: number; readonly detail: string }>();

  constructor(lockMs: number) {
    this.#lockMs = lockMs;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'share-acquired') this.#onAcquired(event);
    if (event.kind === 'share-acknowledgement') this.#onAcknowledgement(event);
    if (event.kind !== 'share-session-alive') return;
    const overlap = this.#overlaps.get(sessionOf(event.call));
    if (overlap !== undefined && event.call.sentMs >= overlap.atMs)
      throw new Violation(this.invariant, overlap.detail);
  }

  #onAcquired({
    call,
    partition,
    atMs,
    leaderEpoch,
    offsets,
  }: ShareEvent & { kind: 'share-acquired' }): void {
    for (const [offset, deliveryCount] of offsets) {
      const record = `${partition}@${offset}`;
      const hold = {
        call,
        leaderEpoch,
        deliveryCount,
        receivedMs: atMs,
        untilMs: call.sentMs + this.#lockMs,
      };
      const holds = this.#holds.get(record) ?? [];
      this.#holds.set(record, [...holds, hold]);
      for (const other of holds) {
        if (leaderEpoch === null || other.leaderEpoch !== leaderEpoch) continue;
        // Responses on different connections can arrive out of order.
        const [first, second] = other.deliveryCount <= deliveryCount ? [other, hold] : [hold, other];
        if (second.receivedMs >= first.untilMs || this.#overlaps.has(sessionOf(first.call))) continue;
        const detail = `${second.call.link} acquired ${record} at ${second.receivedMs} ms, while ${first.call.link} held it`;
        this.#overlaps.set(sessionOf(first.call), { atMs, detail });
      }
    }
  }

  #onAcknowledgement({
    call,
    partition,
    atMs,
    outcome,
    verdicts,
  }: ShareEvent & { kind: 'share-acknowledgement' }): void {
    for (const [offset, verdict] of verdicts) {
      if (outcome !== (verdict === 'renew' ? 'confirmed' : 'sent')) continue;
      const hold = this.#holds
        .get(`${partition}@${offset}`)
        ?.findLast((other) => other.call.link === call.link);
      if (hold === undefined) continue;
      // The renewal of a finished record is confirmed too, so it only extends a lock that was still held.
      if (verdict !== 'renew') hold.untilMs = Math.min(hold.untilMs, call.sentMs);
      else if (atMs < hold.untilMs) hold.untilMs = call.sentMs + this.#lockMs;
    }
  }
}

function sessionOf({ link, session }: ShareCall): string {
  return `${link} ${session}`;
}
