import type { SimulationEvent } from '../../core/events.ts';
import type { GroupRequest } from '../../groups/group-events.ts';
import { type Checker, Violation } from '../checker.ts';

/** After a deletion with an unknown outcome, the group's generation may reset within this time. */
const UNCERTAIN_DELETION_MS = 30_000;

interface GroupState {
  /**
   * The highest generations (or member epochs) confirmed so far, in ascending order, each with the sequence
   * number of its response. A classic generation is confirmed by a successful SyncGroup.
   */
  readonly stable: { readonly seq: number; readonly generation: number }[];
  /**
   * Sequence number of the last deletion that may have succeeded. Earlier requests may belong to a previous
   * incarnation of the group.
   */
  deletedSeq: number;
  pendingDeletions: number;
  uncertainUntilMs: number;
  hasConsumerMembers: boolean;
  hasClassicMembers: boolean;
}

/**
 * A group's generation never decreases. Once a generation has been reported as stable, no later request
 * returns a lower one, and commits with a lower one are rejected. Deleting the group resets its generation.
 */
export class GroupGenerationChecker implements Checker {
  readonly invariant = 'group generations never decrease';
  readonly #groups = new Map<string, GroupState>();
  readonly #groupsExpire: boolean;

  /** @param groupsExpire whether the broker may expire groups, which clients cannot observe */
  constructor(groupsExpire: boolean) {
    this.#groupsExpire = groupsExpire;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'group-request' && event.request.api === 'consumer-heartbeat')
      this.#stateOf(event.request).hasConsumerMembers = true;
    if (event.kind === 'group-request' && event.request.api === 'join')
      this.#stateOf(event.request).hasClassicMembers = true;
    if (event.kind === 'group-request' && event.request.api === 'delete-group')
      this.#stateOf(event.request).pendingDeletions++;
    // Expiration resets a generation without any client noticing, so nothing can be checked.
    if (event.kind !== 'group-response' || this.#groupsExpire) return;
    const { request, seq, atMs, outcome, generation } = event;
    const state = this.#stateOf(request);
    if (request.api === 'delete-group') {
      state.pendingDeletions--;
      if (outcome === 'unknown') state.uncertainUntilMs = atMs + UNCERTAIN_DELETION_MS;
      if (outcome !== 'rejected') {
        state.stable.length = 0;
        state.deletedSeq = seq;
      }
      return;
    }
    if (
      // Skip failed requests and those that may have raced with a deletion of the group.
      outcome !== 'accepted' ||
      state.pendingDeletions > 0 ||
      request.seq < state.deletedSeq ||
      atMs < state.uncertainUntilMs
    )
      return;
    if (request.api === 'consumer-heartbeat') return this.#checkEpoch(event, state);
    // In a group that uses the consumer protocol, all members, including classic ones, advance their epochs
    // individually.
    if (state.hasConsumerMembers) return;
    if (
      request.api !== 'join' &&
      request.api !== 'sync' &&
      request.api !== 'commit' &&
      request.api !== 'heartbeat'
    )
      return;
    // A commit from a non-member has no generation.
    if (generation < 0) return;
    const stableGeneration = state.stable.findLast((entry) => entry.seq < request.seq)?.generation ?? -1;
    if (generation < stableGeneration) {
      throw new Violation(
        this.invariant,
        `${request.actor} was accepted in generation ${generation} by ${request.api} #${request.seq}, but group ` +
          `${request.group} was already stable in generation ${stableGeneration}`,
      );
    }
    if (request.api === 'sync' && generation > (state.stable.at(-1)?.generation ?? -1))
      state.stable.push({ seq, generation });
  }

  /**
   * A member's epoch never decreases. A joining member receives at least the latest known epoch, unless the
   * group has had classic members.
   */
  #checkEpoch(
    { request, seq, generation }: Extract<SimulationEvent, { kind: 'group-response' }>,
    state: GroupState,
  ): void {
    const stableGeneration = state.stable.findLast((entry) => entry.seq < request.seq)?.generation ?? -1;
    // As in Kafka, the epoch resets if the group became empty and was used as a classic group in between.
    const minEpoch =
      request.generation > 0 ? request.generation : state.hasClassicMembers ? 0 : stableGeneration;
    if (generation < minEpoch) {
      throw new Violation(
        this.invariant,
        `${request.actor} received epoch ${generation} in group ${request.group} from request #${request.seq}, but ` +
          `the epoch had already reached ${minEpoch}`,
      );
    }
    if (generation > (state.stable.at(-1)?.generation ?? -1)) state.stable.push({ seq, generation });
  }

  #stateOf({ group }: GroupRequest): GroupState {
    let state = this.#groups.get(group);
    if (state === undefined) {
      state = {
        stable: [],
        deletedSeq: 0,
        pendingDeletions: 0,
        uncertainUntilMs: 0,
        hasConsumerMembers: false,
        hasClassicMembers: false,
      };
      this.#groups.set(group, state);
    }
    return state;
  }
}
