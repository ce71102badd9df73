import type { Uuid } from '../../base/uuid.ts';
import type { MoveStatus } from '../../placement/balancer-status.ts';
import { explainMove } from '../../placement/explain-move.ts';
import type { BrokerLoad, PlannedMove } from '../../placement/placement.ts';

/** How far to look past the moves whose sources are busy. */
const MAX_CANDIDATES_PER_BROKER = 64;
/** The destination of a move that only changes the preferred leader. */
const NO_DESTINATION = -1;

export interface QueuedMove {
  readonly topicId: Uuid;
  readonly move: PlannedMove;
  /** The replicas that the partition must have for the next step. */
  from: readonly number[];
}

/** The moves of a plan that have not started, by their first destination. */
export class MoveQueue {
  size = 0;
  readonly #byDestination = new Map<number, Set<QueuedMove>>();
  readonly #loads: readonly BrokerLoad[];
  readonly #departures: ReadonlyMap<number, string>;

  /** The parameters are those of `explainMove`. */
  constructor(loads: readonly BrokerLoad[], departures: ReadonlyMap<number, string>) {
    this.#loads = loads;
    this.#departures = departures;
  }

  add(topicId: Uuid, move: PlannedMove): void {
    const moves = this.#byDestination.get(destinationOf(move)) ?? new Set();
    this.#byDestination.set(destinationOf(move), moves.add({ topicId, move, from: move.before.replicas }));
    this.size++;
  }

  delete(queued: QueuedMove): void {
    if (this.#byDestination.get(destinationOf(queued.move))?.delete(queued) === true) this.size--;
  }

  /** Yields the first moves of each destination that is not busy. */
  *candidates(isBusy: (brokerId: number) => boolean): Generator<QueuedMove> {
    for (const [destination, moves] of this.#byDestination)
      if (!isBusy(destination)) yield* take(moves, MAX_CANDIDATES_PER_BROKER);
  }

  list(maxCount: number): MoveStatus[] {
    const listed: MoveStatus[] = [];
    for (const moves of this.#byDestination.values())
      for (const queued of take(moves, maxCount - listed.length)) listed.push(this.describe(queued));
    return listed;
  }

  describe({ move, from }: QueuedMove): MoveStatus {
    const { topic, partition, replicas, before, goal } = move;
    const reason = explainMove(move, this.#loads, this.#departures);
    return { topic, partition, from, replicas, sizeBytes: before.sizeBytes ?? null, goal, reason };
  }
}

function destinationOf({ replicas, before }: PlannedMove): number {
  return replicas.find((id) => !before.replicas.includes(id)) ?? NO_DESTINATION;
}

function* take<T>(items: Iterable<T>, maxCount: number): Generator<T> {
  let count = 0;
  for (const item of items) {
    if (count++ === maxCount) return;
    yield item;
  }
}
