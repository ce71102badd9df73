import { Violation } from '../checker.ts';
import { type ClusterView, throttleKey } from './cluster-view.ts';
import type { MoveChecker } from './move-checker.ts';

export const NO_THROTTLE_LEFT = 'no throttle is left behind';
const OPERATOR_PREVAILS = "the balancer never touches an operator's throttle";
const THROTTLED = 'every move of the balancer is throttled';

/** Only the operator uses these values: two in configs, and one in AlterPartitionReassignments. */
export const MANUAL_RATE = '150001';
export const MANUAL_REPLICAS = '0:1,99:1';
export const REQUESTED_RATE = '80001';

const RATE = 'follower.replication.throttled.rate';
const REPLICAS = 'follower.replication.throttled.replicas';

export class ThrottleChecker {
  /** The topics for which the operator has requested a throttled reassignment. */
  readonly requestedTopics = new Set<string>();
  readonly #moves: MoveChecker;
  /** The configs that the operator has set, and never removes. */
  readonly #manual = new Map<string, string>();

  constructor(moves: MoveChecker) {
    this.#moves = moves;
  }

  /** Must be called after `MoveChecker.onBatch`. */
  onBatch(before: ClusterView, { throttles, partitions }: ClusterView): void {
    for (const [key, value] of throttles)
      if (value === MANUAL_RATE || value === MANUAL_REPLICAS) this.#manual.set(key, value);
    for (const [key, manual] of this.#manual) {
      const value = throttles.get(key);
      const isExtended = this.requestedTopics.has(key.split('/')[0] as string) && value?.startsWith(manual);
      if (value !== manual && value !== REQUESTED_RATE && !isExtended)
        throw new Violation(OPERATOR_PREVAILS, `${key} is ${value} instead of ${manual}`);
    }
    for (const { name, topic, index, addingReplicas } of partitions)
      for (const id of addingReplicas) {
        const [rateKey, listKey] = [throttleKey(id, RATE), throttleKey(topic, REPLICAS)];
        const rate = throttles.get(rateKey) ?? throttles.get(throttleKey('', RATE));
        const wasRequested = before.throttles.get(rateKey) === REQUESTED_RATE;
        if (
          this.#moves.operatorMoves.has(name) &&
          wasRequested &&
          rate !== REQUESTED_RATE &&
          rate !== MANUAL_RATE
        )
          throw new Violation(OPERATOR_PREVAILS, `${rateKey} becomes ${rate} while ${name} is moving`);
        const isListed =
          this.#manual.has(listKey) || throttles.get(listKey)?.split(',').includes(`${index}:${id}`);
        if (this.#moves.balancerMoves.has(name) && (rate === undefined || !isListed))
          throw new Violation(THROTTLED, `${name} moves to broker ${id} without a throttle`);
      }
  }

  /** Describes a config that must be gone once all reassignments have ended, or returns null. */
  findLeftover({ throttles, image }: ClusterView): string | null {
    for (const [key, value] of throttles) if (value !== this.#manual.get(key)) return `${key} is ${value}`;
    for (const [resource, entries] of image.configs.resources)
      if (resource.includes(':-')) return `${resource} still has ${[...entries.keys()].join()}`;
    return null;
  }
}
