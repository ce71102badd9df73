import { sameList } from '../../../src/base/same-list.ts';
import { HEAL_DELAY_MS } from '../../balancer/balancer-scenario.ts';
import type { World } from '../../core/world.ts';
import { Violation } from '../checker.ts';
import type { ClusterView, PartitionView } from './cluster-view.ts';

const ADD_BEFORE_REMOVE = 'a replica is removed only once its replacement is in sync';
const OPERATOR_PREVAILS = "the balancer never touches an operator's reassignment";
const MOVE_LIMIT = 'no move starts on a broker that is at its limit';
const SAFEGUARDS = 'a move starts only when the safeguards allow it';

/**
 * Checks every committed change of an assignment. One that the operator has never requested is the
 * balancer's. Requests do not expire, because a retried one may be applied late or twice.
 */
export class MoveChecker {
  /** The running reassignments that are certainly the balancer's, by partition name. */
  readonly balancerMoves = new Set<string>();
  /** Those that are certainly the operator's. */
  readonly operatorMoves = new Set<string>();
  /** When an assignment last changed. */
  changedMs = 0;
  readonly #world: World;
  readonly #maxMovesPerBroker: number;
  readonly #requests = new Set<string>();
  readonly #downSinceMs = new Map<number, number>();

  constructor(world: World, maxMovesPerBroker: number) {
    this.#world = world;
    this.#maxMovesPerBroker = maxMovesPerBroker;
  }

  /** @param target null for a cancellation */
  onRequest(name: string, target: readonly number[] | null): void {
    this.#requests.add(`${name} ${target?.join() ?? 'cancel'}`);
    if (this.balancerMoves.delete(name)) this.#world.cover('request for a moving partition');
  }

  onAccepted(partition: PartitionView | undefined, target: readonly number[]): void {
    if (partition?.isMoving !== true || !sameList(partition.target, target)) return;
    this.operatorMoves.add(partition.name);
    this.#world.cover("operator's reassignment");
  }

  onBatch(before: ClusterView, after: ClusterView): void {
    const { cluster, provenance } = after.image;
    for (const id of cluster.brokers.keys()) {
      if (after.isUp(id)) this.#downSinceMs.delete(id);
      else if (!this.#downSinceMs.has(id)) this.#downSinceMs.set(id, provenance.timestampMs);
    }
    for (const old of before.partitions) {
      const next = after.partition(old.name);
      if (next?.isMoving === old.isMoving && sameList(old.target, next.target)) continue;
      this.changedMs = this.#world.clock.monotonicMs();
      const wasOperators = this.operatorMoves.delete(old.name);
      const wasBalancers = this.balancerMoves.delete(old.name);
      if (next === undefined) {
        this.#world.cover('deletion during a move', Number(wasBalancers));
        continue;
      }
      const change = `${old.name} changes from ${describe(old)} to ${describe(next)}`;
      this.#world.note(change);
      const isCopied = next.original.every((id) => old.original.includes(id) || next.isr.includes(id));
      if (!isCopied || next.target.length !== old.target.length)
        throw new Violation(ADD_BEFORE_REMOVE, change);
      if (sameList(old.target, next.target) || this.#isRequested(old, next)) continue;
      if (wasOperators) throw new Violation(OPERATOR_PREVAILS, change);
      if (old.isMoving) this.#world.cover('canceled move');
      else this.#checkStart(before, next, provenance.timestampMs);
    }
  }

  #isRequested(old: PartitionView, { name, target }: PartitionView): boolean {
    return (
      this.#requests.has(`${name} ${target.join()}`) ||
      (this.#requests.has(`${name} cancel`) && sameList(target, old.original))
    );
  }

  #checkStart(view: ClusterView, partition: PartitionView, timestampMs: number): void {
    const { name, leader, addingReplicas, removingReplicas, isMoving } = partition;
    const [removed = leader] = removingReplicas;
    let kind = isMoving ? 'healthy replica' : 'preferred leader';
    if (isMoving && view.draining.includes(removed)) kind = 'draining replica';
    else if (!view.isUp(removed)) kind = 'lost replica';
    this.#world.cover(`move of a ${kind}`);
    const forbid = (isViolated: boolean, circumstance: string): void => {
      if (isViolated) throw new Violation(SAFEGUARDS, `a ${kind} of ${name} moves ${circumstance}`);
    };
    forbid(!addingReplicas.every((id) => view.openBrokers.includes(id)), 'to an unavailable broker');
    forbid(kind !== 'draining replica' && !view.isAuto, 'although the mode is not auto');
    if (kind === 'lost replica') {
      forbid(timestampMs < (this.#downSinceMs.get(removed) ?? 0) + HEAL_DELAY_MS, 'before the heal delay');
      forbid(view.maintenance.includes(removed), 'off a broker in maintenance');
    } else if (kind !== 'draining replica') {
      forbid(
        view.maintenance.some((id) => !view.draining.includes(id)),
        'during maintenance',
      );
      forbid(this.operatorMoves.size > 0, "during an operator's reassignment");
    }
    if (!isMoving) return;
    this.balancerMoves.add(name);
    const copies = view.partitions
      .filter((other) => other.name !== name && this.balancerMoves.has(other.name))
      .map((other) => [other.leader, ...other.addingReplicas])
      .filter((ids) => ids.every((id) => view.isUp(id)));
    for (const id of [leader, ...addingReplicas])
      if (copies.filter((ids) => ids.includes(id)).length >= this.#maxMovesPerBroker)
        throw new Violation(MOVE_LIMIT, `${name} is one too many for broker ${id}`);
  }
}

function describe({ original, target, isMoving, isr }: PartitionView): string {
  return `[${isMoving ? `${original.join()} > ` : ''}${target.join()}; ISR ${isr.join()}]`;
}
