import type { SimulationEvent } from '../events.ts';
import type { GroupAsk } from '../groups/group-events.ts';
import { type Checker, Violation } from './checker.ts';

/**
 * Requests from a former member are rejected once its leave, or its replacement by another static member, has
 * been acknowledged. Commits without a member ID are rejected while the group is guaranteed to have a member.
 * A broker restart resets both checks, because membership is only persisted once per generation.
 */
export class StrangersAreRefused implements Checker {
  readonly invariant = 'requests from non-members are rejected';
  /** The `seq` at which each membership ended, keyed by group and member ID. */
  readonly #strangers = new Map<string, number>();
  /** The current static member and the `seq` of its join request, keyed by group and instance ID. */
  readonly #places = new Map<string, { readonly memberId: string; readonly askedSeq: number }>();
  /** The period during which an actor is guaranteed to be a member, keyed by group and actor. */
  readonly #sure = new Map<
    string,
    {
      readonly group: string;
      readonly instanceId: string | null;
      readonly fromSeq: number;
      readonly untilMs: number;
    }
  >();

  #startedSeq = 0;

  on(event: SimulationEvent): void {
    if (event.kind === 'broker-started') {
      this.#startedSeq = event.seq;
      this.#strangers.clear();
      this.#places.clear();
      this.#sure.clear();
    }
    // Once the request is sent, the affected member may be removed at any time.
    if (event.kind === 'group-asked' && event.ask.api === 'leave') this.#leaving(event.ask);
    if (event.kind === 'group-asked' && event.ask.api === 'join') this.#replacing(event.ask);
    if (event.kind !== 'group-told') return;
    const { ask, seq, outcome } = event;
    if (outcome !== 'accepted' || ask.seq < this.#startedSeq) return;
    if (ask.api === 'leave') {
      if (ask.memberId !== '') this.#strangers.set(`${ask.group} ${ask.memberId}`, seq);
      return;
    }
    // Fetching offsets does not require membership.
    if (ask.api === 'fetch') return;
    // With the consumer protocol, a member may rejoin with the same member ID.
    if (ask.api === 'consumer-heartbeat' && ask.generation === 0)
      this.#strangers.delete(`${ask.group} ${ask.memberId}`);
    if (ask.memberId !== '') {
      const since = this.#strangers.get(`${ask.group} ${ask.memberId}`);
      if (since !== undefined && since < ask.seq) {
        throw new Violation(
          this.invariant,
          `${ask.api} #${ask.seq} from ${ask.memberId} was accepted, but its membership ended at #${since}`,
        );
      }
    } else if (ask.api === 'commit') this.#checkOutsider(event);
    if (ask.api === 'join' && ask.instanceId !== null) this.#takePlace(event);
    if (event.secureMs > 0) {
      const { group, actor, instanceId } = ask;
      const untilMs = ask.atMs + event.secureMs;
      this.#sure.set(`${group} ${actor}`, { group, instanceId, fromSeq: seq, untilMs });
    }
  }

  #takePlace({ ask, seq, memberId }: Extract<SimulationEvent, { kind: 'group-told' }>): void {
    const place = `${ask.group} ${ask.instanceId}`;
    const present = this.#places.get(place);
    // Concurrent joins with the same instance ID may have been processed in either order.
    if (
      present !== undefined &&
      present.memberId !== memberId &&
      present.askedSeq < ask.seq &&
      ask.memberId === ''
    )
      this.#strangers.set(`${ask.group} ${present.memberId}`, seq);
    if (present === undefined || present.askedSeq < ask.seq)
      this.#places.set(place, { memberId, askedSeq: ask.seq });
  }

  #leaving({ group, actor, memberId }: { group: string; actor: string; memberId: string }): void {
    if (memberId !== '') this.#sure.delete(`${group} ${actor}`);
    // An administrator's request does not identify the actor that it removes.
    else this.#sure.clear();
  }

  /** Joining with another member's instance ID replaces that member, even if the response is lost. */
  #replacing({ group, actor, instanceId }: GroupAsk): void {
    if (instanceId === null) return;
    for (const [member, sure] of this.#sure)
      if (sure.group === group && sure.instanceId === instanceId && member !== `${group} ${actor}`)
        this.#sure.delete(member);
  }

  #checkOutsider({ ask, atMs }: Extract<SimulationEvent, { kind: 'group-told' }>): void {
    for (const [member, { group, fromSeq, untilMs }] of this.#sure) {
      if (group === ask.group && fromSeq < ask.seq && untilMs > atMs)
        throw new Violation(
          this.invariant,
          `commit #${ask.seq} without a member ID was accepted for group ${group}, although ` +
            `${member} was a member`,
        );
    }
  }
}
