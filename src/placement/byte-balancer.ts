/**
 * Evens out the bytes of the open brokers. A larger replica moves to a lighter broker, alone or in exchange
 * for a smaller one. Every transfer narrows the gap between its two brokers, so the search terminates.
 */
import type { Steps } from '../base/steps.ts';
import type { WorkBudget } from '../base/work-budget.ts';
import type { BalanceLimits, Draft, PlanningGroup } from './placement.ts';
import { isNewReplica, type ReplicaLayout } from './replica-layout.ts';
import { sortInSteps } from './sort-in-steps.ts';

/** Two brokers are left alone once their gap is within this share of the tolerance. */
const AIM = 0.5;
/** Replicas are negligible if all those of an average broker would add up to this share of the tolerance. */
const NEGLIGIBLE_SHARE = 0.125;
/** Replicas tried in exchange for one. */
const MAX_PARTNERS = 16;

/**
 * The transfers to try, cheapest first. `minGain` is the share of the larger replica that must remain after
 * subtracting the smaller one. `mayOvershoot` lets a broker cross the average.
 */
const ATTEMPTS = [
  { minGain: 0.5, mayOvershoot: false },
  { minGain: 0.05, mayOvershoot: false },
  { minGain: 0.05, mayOvershoot: true },
] as const;

interface Transfer {
  readonly from: number;
  readonly to: number;
  /** Whether the replica counts, per topic and in total, must stay as even as they are. */
  readonly keepsCounts: boolean;
}

/** Replicas that the lighter broker can give up, largest first. */
interface Partners {
  /** Those that the plan took from the heavier broker, so that returning one saves a copy. By topic. */
  readonly returning: Map<string, Draft[]>;
  /** The others. */
  readonly byTopic: Map<string, Draft[]>;
  readonly forAnyTopic: Draft[];
}

export interface ByteImbalance {
  /** The gap between the heaviest and the lightest broker, as a multiple of the tolerance. */
  readonly spread: number;
  /** The sum of the squared deviations, in the same unit and without negligible replicas. */
  readonly squares: number;
}

export class ByteBalancer {
  readonly #layout: ReplicaLayout;
  readonly #limits: BalanceLimits;
  readonly #group: PlanningGroup;
  readonly #budget: WorkBudget;
  /** Each broker's bytes minus the average. */
  readonly #deviations = new Map<number, number>();
  readonly #largestFirst = new Map<number, Draft[]>();
  #toleranceBytes = 0;
  #negligibleBytes = 0;

  constructor(layout: ReplicaLayout, limits: BalanceLimits, group: PlanningGroup, budget: WorkBudget) {
    this.#layout = layout;
    this.#limits = limits;
    this.#group = group;
    this.#budget = budget;
  }

  /** Must be called before `run` whenever something else has changed the layout. */
  *measure(): Steps<ByteImbalance> {
    const { brokers, distribution } = this.#layout;
    const loads = yield* this.#loads(0);
    const meanBytes = mean(loads);
    this.#largestFirst.clear();
    this.#toleranceBytes = Math.max(this.#limits.toleranceBytes, this.#limits.toleranceShare * meanBytes);
    const meanCount = mean(brokers.map((id) => distribution.count(null, id))) / this.#group.share;
    this.#negligibleBytes = (NEGLIGIBLE_SHARE * this.#toleranceBytes) / meanCount;
    for (const [i, id] of brokers.entries()) this.#deviations.set(id, (loads[i] as number) - meanBytes);
    const significant = yield* this.#loads(this.#negligibleBytes);
    const center = mean(significant);
    return {
      spread: (Math.max(...loads) - Math.min(...loads)) / this.#toleranceBytes,
      squares: significant.reduce((sum, bytes) => sum + ((bytes - center) / this.#toleranceBytes) ** 2, 0),
    };
  }

  *run(keepsCounts: boolean): Steps<void> {
    // The most extreme broker drops out when no transfer with any other is possible.
    for (const active = [...this.#layout.brokers]; active.length > 1; yield) {
      active.sort((a, b) => this.#gap(a, b));
      if (-this.#deviation(active[0] as number) > this.#deviation(active.at(-1) as number)) active.reverse();
      if (!(yield* this.#improve(active.at(-1) as number, active, keepsCounts))) active.pop();
    }
  }

  /** @param others farthest first */
  *#improve(id: number, others: readonly number[], keepsCounts: boolean): Steps<boolean> {
    for (const other of others) {
      const [from, to] = this.#gap(id, other) > 0 ? [id, other] : [other, id];
      if (this.#gap(from, to) <= AIM * this.#toleranceBytes) break;
      if (yield* this.#transfer({ from, to, keepsCounts })) return true;
    }
    return false;
  }

  /** Returns whether anything moved. */
  *#transfer(transfer: Transfer): Steps<boolean> {
    const { from, to } = transfer;
    const candidates = yield* this.#replicasOf(from);
    const partners = yield* this.#partnersFor(transfer);
    const slackBytes = (AIM * this.#toleranceBytes) / 4;
    const initialGap = this.#gap(from, to);
    const toAverageBytes = Math.min(this.#deviation(from), -this.#deviation(to));
    const wantedBytes = toAverageBytes > slackBytes ? toAverageBytes : initialGap / 2;
    for (const { minGain, mayOvershoot } of ATTEMPTS) {
      for (const draft of candidates) {
        const remainingBytes = wantedBytes - (initialGap - this.#gap(from, to)) / 2;
        if (remainingBytes <= slackBytes || draft.sizeBytes < this.#negligibleBytes) break;
        const maxBytes = mayOvershoot ? this.#gap(from, to) - slackBytes : remainingBytes + slackBytes;
        const minBytes = Math.max(minGain * draft.sizeBytes, this.#negligibleBytes);
        this.#tryToMove(draft, transfer, partners, { minBytes, maxBytes });
        if (this.#budget.shouldYield(4)) yield;
      }
      if (this.#gap(from, to) !== initialGap) return true;
    }
    return false;
  }

  /** Moves the replica if that can shift between `minBytes` and `maxBytes`. */
  #tryToMove(
    draft: Draft,
    { from, to, keepsCounts }: Transfer,
    { returning, byTopic, forAnyTopic }: Partners,
    { minBytes, maxBytes }: { readonly minBytes: number; readonly maxBytes: number },
  ): void {
    const layout = this.#layout;
    const { topic, sizeBytes } = draft;
    if (!layout.isAllowedInExchange(draft, from, to, sizeBytes)) return;
    const mayGive = (scope: string | null, giver: number, taker: number): boolean =>
      !keepsCounts || layout.distribution.hasSurplus(scope, giver, taker);
    const mayLeaveTopic = mayGive(topic, from, to);
    if (
      mayLeaveTopic &&
      mayGive(null, from, to) &&
      sizeBytes <= maxBytes &&
      layout.isAllowed(draft, from, to)
    )
      return this.#move(draft, from, to);
    for (const list of [
      returning.get(topic) ?? [],
      byTopic.get(topic) ?? [],
      mayLeaveTopic ? forAnyTopic : [],
    ]) {
      const end = countAtLeast(list, sizeBytes - maxBytes);
      for (let i = end - 1; i >= Math.max(0, end - MAX_PARTNERS); i--) {
        const partner = list[i] as Draft;
        if (sizeBytes - partner.sizeBytes < minBytes) break;
        if (!layout.isAllowedInExchange(draft, from, to, partner.sizeBytes)) continue;
        // An earlier exchange may have used the partner up, or its topic's surplus.
        list.splice(i, 1);
        if (!partner.replicas.includes(to) || !layout.isAllowedInExchange(partner, to, from, sizeBytes))
          continue;
        if (partner.topic !== topic && !mayGive(partner.topic, to, from)) continue;
        this.#move(partner, to, from);
        return this.#move(draft, from, to);
      }
    }
  }

  *#partnersFor({ from, to, keepsCounts }: Transfer): Steps<Partners> {
    const layout = this.#layout;
    const partners: Partners = { returning: new Map(), byTopic: new Map(), forAnyTopic: [] };
    for (const draft of yield* this.#replicasOf(to)) {
      if (this.#budget.shouldYield(1)) yield;
      if (!layout.isAllowedInExchange(draft, to, from, draft.sizeBytes)) continue;
      const lists = isNewReplica(draft, from) ? partners.byTopic : partners.returning;
      const ofTopic = lists.get(draft.topic);
      if (ofTopic === undefined) lists.set(draft.topic, [draft]);
      else ofTopic.push(draft);
      if (!keepsCounts || layout.distribution.hasSurplus(draft.topic, to, from))
        partners.forAnyTopic.push(draft);
    }
    return partners;
  }

  #move(draft: Draft, from: number, to: number): void {
    this.#layout.apply({ partition: draft, from, to });
    this.#deviations.set(from, this.#deviation(from) - draft.sizeBytes);
    this.#deviations.set(to, this.#deviation(to) + draft.sizeBytes);
    this.#largestFirst.delete(from);
    this.#largestFirst.delete(to);
  }

  *#replicasOf(id: number): Steps<readonly Draft[]> {
    const held = this.#layout.distribution.partitions(null, id);
    const sorted =
      this.#largestFirst.get(id) ?? (yield* sortInSteps([...held], (a, b) => b.sizeBytes - a.sizeBytes));
    this.#largestFirst.set(id, sorted);
    return sorted;
  }

  /** Returns each broker's bytes in other groups and in replicas of at least `minBytes`. */
  *#loads(minBytes: number): Steps<number[]> {
    const loads: number[] = [];
    for (const id of this.#layout.brokers) {
      let bytes = this.#group.otherBytes.get(id) ?? 0;
      for (const { sizeBytes } of this.#layout.distribution.partitions(null, id)) {
        if (sizeBytes >= minBytes) bytes += sizeBytes;
        if (this.#budget.shouldYield(1)) yield;
      }
      loads.push(bytes);
    }
    return loads;
  }

  #deviation(id: number): number {
    return this.#deviations.get(id) ?? 0;
  }

  #gap(from: number, to: number): number {
    return this.#deviation(from) - this.#deviation(to);
  }
}

function mean(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

function countAtLeast(largestFirst: readonly Draft[], sizeBytes: number): number {
  let [low, high] = [0, largestFirst.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((largestFirst[middle] as Draft).sizeBytes >= sizeBytes) low = middle + 1;
    else high = middle;
  }
  return low;
}
