import type { SimulationEvent } from '../events.ts';
import type { GroupAsk } from '../groups/group-events.ts';
import { type Checker, Violation } from './checker.ts';

/** After a deletion with an unknown outcome, the group's generation may reset within this time. */
const UNSURE_MS = 30_000;

interface Life {
  /**
   * Generations reported to members as stable, in ascending order, with the sequence number of the response.
   */
  readonly stable: { readonly seq: number; readonly generation: number }[];
  /** Sequence number of the last deletion. Earlier requests belong to a previous incarnation of the group. */
  since: number;
  deleting: number;
  unsureUntilMs: number;
  hasConsumers: boolean;
  hasClassics: boolean;
}

/**
 * A group's generation never decreases. Once a generation has been reported as stable, no later request
 * returns a lower one, and commits with a lower one are rejected. Deleting the group resets its generation.
 */
export class GroupGenerations implements Checker {
  readonly invariant = 'group generations never decrease';
  readonly #groups = new Map<string, Life>();
  readonly #vanishes: boolean;

  /** @param groupsExpire whether the broker may expire groups, which clients cannot observe */
  constructor(vanishes: boolean) {
    this.#vanishes = vanishes;
  }

  on(event: SimulationEvent): void {
    if (event.kind === 'group-asked' && event.ask.api === 'consumer-heartbeat')
      this.#of(event.ask).hasConsumers = true;
    if (event.kind === 'group-asked' && event.ask.api === 'join') this.#of(event.ask).hasClassics = true;
    if (event.kind === 'group-asked' && event.ask.api === 'delete-group') this.#of(event.ask).deleting++;
    if (event.kind !== 'group-told' || this.#vanishes) return;
    const { ask, seq, atMs, outcome, generation } = event;
    const life = this.#of(ask);
    if (ask.api === 'delete-group') {
      life.deleting--;
      if (outcome === 'unknown') life.unsureUntilMs = atMs + UNSURE_MS;
      if (outcome !== 'refused') {
        life.stable.length = 0;
        life.since = seq;
      }
      return;
    }
    if (outcome !== 'accepted' || life.deleting > 0 || ask.seq < life.since || atMs < life.unsureUntilMs)
      return;
    if (ask.api === 'consumer-heartbeat') return this.#checkEpoch(event, life);
    // In a group that uses the consumer protocol, all members, including classic ones, advance their epochs
    // individually.
    if (life.hasConsumers) return;
    if (ask.api !== 'join' && ask.api !== 'sync' && ask.api !== 'commit' && ask.api !== 'heartbeat') return;
    if (generation < 0) return;
    const reached = life.stable.findLast((known) => known.seq < ask.seq)?.generation ?? -1;
    if (generation < reached) {
      throw new Violation(
        this.invariant,
        `${ask.actor} was accepted in generation ${generation} by ${ask.api} #${ask.seq}, but group ` +
          `${ask.group} was already stable in generation ${reached}`,
      );
    }
    if (ask.api === 'sync' && generation > (life.stable.at(-1)?.generation ?? -1))
      life.stable.push({ seq, generation });
  }

  /** A member's epoch never decreases, and a joining member receives at least the latest known epoch. */
  #checkEpoch({ ask, seq, generation }: Extract<SimulationEvent, { kind: 'group-told' }>, life: Life): void {
    const reached = life.stable.findLast((known) => known.seq < ask.seq)?.generation ?? -1;
    // As in Kafka, the epoch resets if the group became empty and was used as a classic group in between.
    const least = ask.generation > 0 ? ask.generation : life.hasClassics ? 0 : reached;
    if (generation < least) {
      throw new Violation(
        this.invariant,
        `${ask.actor} received epoch ${generation} in group ${ask.group} from request #${ask.seq}, but ` +
          `the epoch had already reached ${least}`,
      );
    }
    if (generation > (life.stable.at(-1)?.generation ?? -1)) life.stable.push({ seq, generation });
  }

  #of({ group }: GroupAsk): Life {
    let life = this.#groups.get(group);
    if (life === undefined) {
      life = { stable: [], since: 0, deleting: 0, unsureUntilMs: 0, hasConsumers: false, hasClassics: false };
      this.#groups.set(group, life);
    }
    return life;
  }
}
