import type { SimulationEvent } from '../../core/events.ts';
import type { GroupRequest } from '../../groups/group-events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * Requests from a former member are rejected once its leave, or its replacement by another static member, has
 * been acknowledged. Commits without a member ID are rejected while the group is guaranteed to have a member.
 * A broker restart resets both checks, because membership is only persisted once per generation.
 */
export class GroupMembershipChecker implements Checker {
  readonly invariant = 'requests from non-members are rejected';
  /** The `seq` at which each membership ended, keyed by group and member ID. */
  readonly #formerMembers = new Map<string, number>();
  /** The current static member and the `seq` of its join request, keyed by group and instance ID. */
  readonly #staticMembers = new Map<string, { readonly memberId: string; readonly requestSeq: number }>();
  /** The period during which an actor is guaranteed to be a member, keyed by group and actor. */
  readonly #guaranteedMembers = new Map<
    string,
    {
      readonly group: string;
      readonly instanceId: string | null;
      readonly fromSeq: number;
      readonly untilMs: number;
    }
  >();

  #startedSeq = 0;

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'broker-started') {
      this.#startedSeq = event.seq;
      this.#formerMembers.clear();
      this.#staticMembers.clear();
      this.#guaranteedMembers.clear();
    }
    // Once the request is sent, the affected member may be removed at any time.
    if (event.kind === 'group-request' && event.request.api === 'leave') this.#onLeaveRequest(event.request);
    if (event.kind === 'group-request' && event.request.api === 'join') this.#onJoinRequest(event.request);
    if (event.kind !== 'group-response') return;
    const { request, seq, outcome } = event;
    // Requests sent before the last broker startup prove nothing about the current membership.
    if (outcome !== 'accepted' || request.seq < this.#startedSeq) return;
    if (request.api === 'leave') {
      if (request.memberId !== '') this.#formerMembers.set(`${request.group} ${request.memberId}`, seq);
      return;
    }
    // Fetching offsets does not require membership.
    if (request.api === 'fetch') return;
    // With the consumer protocol, a member may rejoin with the same member ID.
    if (request.api === 'consumer-heartbeat' && request.generation === 0)
      this.#formerMembers.delete(`${request.group} ${request.memberId}`);
    if (request.memberId !== '') {
      const endedSeq = this.#formerMembers.get(`${request.group} ${request.memberId}`);
      if (endedSeq !== undefined && endedSeq < request.seq) {
        throw new Violation(
          this.invariant,
          `${request.api} #${request.seq} from ${request.memberId} was accepted, but its membership ended at #${endedSeq}`,
        );
      }
    } else if (request.api === 'commit') this.#checkNonMemberCommit(event);
    if (request.api === 'join' && request.instanceId !== null) this.#onStaticJoin(event);
    if (event.guaranteedMembershipMs > 0) {
      const { group, actor, instanceId } = request;
      const untilMs = request.atMs + event.guaranteedMembershipMs;
      this.#guaranteedMembers.set(`${group} ${actor}`, { group, instanceId, fromSeq: seq, untilMs });
    }
  }

  #onStaticJoin({ request, seq, memberId }: Extract<SimulationEvent, { kind: 'group-response' }>): void {
    const instanceKey = `${request.group} ${request.instanceId}`;
    const current = this.#staticMembers.get(instanceKey);
    // A join without a member ID replaces the current member. Responses may arrive out of order, so ignore a
    // join that was sent before the current member's join.
    if (
      current !== undefined &&
      current.memberId !== memberId &&
      current.requestSeq < request.seq &&
      request.memberId === ''
    )
      this.#formerMembers.set(`${request.group} ${current.memberId}`, seq);
    if (current === undefined || current.requestSeq < request.seq)
      this.#staticMembers.set(instanceKey, { memberId, requestSeq: request.seq });
  }

  #onLeaveRequest({ group, actor, memberId }: { group: string; actor: string; memberId: string }): void {
    if (memberId !== '') this.#guaranteedMembers.delete(`${group} ${actor}`);
    // An administrator's request does not identify the actor that it removes.
    else this.#guaranteedMembers.clear();
  }

  /** Joining with another member's instance ID replaces that member, even if the response is lost. */
  #onJoinRequest({ group, actor, instanceId }: GroupRequest): void {
    if (instanceId === null) return;
    for (const [member, membership] of this.#guaranteedMembers)
      if (
        membership.group === group &&
        membership.instanceId === instanceId &&
        member !== `${group} ${actor}`
      )
        this.#guaranteedMembers.delete(member);
  }

  #checkNonMemberCommit({ request, atMs }: Extract<SimulationEvent, { kind: 'group-response' }>): void {
    for (const [member, { group, fromSeq, untilMs }] of this.#guaranteedMembers) {
      if (group === request.group && fromSeq < request.seq && untilMs > atMs)
        throw new Violation(
          this.invariant,
          `commit #${request.seq} without a member ID was accepted for group ${group}, although ` +
            `${member} was a member`,
        );
    }
  }
}
