/**
 * Starts and ends the balancer's reassignments. Each one replaces a single replica. It therefore completes
 * when that replica joins the ISR, and until then can be canceled without shrinking the ISR.
 */
import { assert } from '../../base/assert.ts';
import { sameList } from '../../base/same-list.ts';
import { finishSteps } from '../../base/steps.ts';
import { machineOf } from '../../metadata/cluster/machines.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';
import type { BalancerSettings } from '../configs/config-rules.ts';
import {
  acceptableLeaderPredicate,
  type ControllerContext,
  isActive,
  isDirectoryOnline,
  topicRules,
} from '../controller-context.ts';
import type { ControllerResult } from '../controller-request.ts';
import { changePartition, type PartitionTarget } from '../partitions/partition-change.ts';
import { targetFor } from '../partitions/reassignment-requests.ts';
import { isReassigning, revertReassignment } from '../partitions/reassignment.ts';
import type { TopicIdPartition } from '../partitions/replica-index.ts';
import { type BrokerStates, isInLostDirectory } from './broker-watch.ts';
import type { DiskReports } from './disk-reports.ts';
import type { MoveQueue, QueuedMove } from './move-queue.ts';
import { isOwnedMove, type OwnedMove, ownedMoves, ownershipRecord } from './owned-moves.ts';
import { throttleRecords } from './throttles.ts';

/**
 * A destination is full if its free space is below this share of the partition's size. The planner leaves
 * twice as much, so a move that goes as planned is not canceled.
 */
const MIN_FREE_SHARE = 0.05;

interface Replacement {
  readonly removed: number;
  readonly added: number;
}

/** Valid until the image changes. */
export class Mover {
  readonly #context: ControllerContext;
  readonly #settings: BalancerSettings;
  readonly #brokers: BrokerStates;
  readonly #owned: readonly OwnedMove[];
  /** The number of replicas that each broker is sending or receiving. */
  readonly #copyCounts = new Map<number, number>();

  constructor(context: ControllerContext, settings: BalancerSettings, brokers: BrokerStates) {
    this.#context = context;
    this.#settings = settings;
    this.#brokers = brokers;
    this.#owned = ownedMoves(context.state.image);
    for (const { running } of this.#owned) {
      // A move that waits for a broker must not hold up the others.
      const ids = running === undefined ? [] : [running.leader, ...running.addingReplicas];
      if (ids.every((id) => isActive(context, id)))
        for (const id of ids) this.#copyCounts.set(id, (this.#copyCounts.get(id) ?? 0) + 1);
    }
  }

  /** Gives up the moves that have ended. Returns null if there are none. */
  releaseEnded(): ControllerResult<null> | null {
    const ended = this.#owned.filter(({ running }) => running === undefined);
    return ended.length === 0
      ? null
      : result(
          ended.map((id) => ownershipRecord(id, null)),
          'move ended',
        );
  }

  /**
   * Cancels one move that cannot complete. Returns null if there is none.
   * @param isHealing whether moves of healthy replicas must make way
   * @param failedDestinations receives the move's destination if that is at fault
   */
  cancelOne(
    isHealing: boolean,
    reports: DiskReports,
    failedDestinations: Set<number>,
  ): ControllerResult<null> | null {
    for (const move of this.#owned) {
      const { running: partition, status } = move;
      const [added] = partition?.addingReplicas ?? [];
      if (partition === undefined || added === undefined) continue;
      if (!isActive(this.#context, partition.leader) || partition.isr.includes(added)) continue;
      const failure = this.#destinationFailure(move, partition, added, reports);
      const isUrgent =
        status.goal === 'replication' ||
        partition.removingReplicas.some((id) => this.#mustLeave(partition, id));
      const reason = failure ?? (isHealing && !isUrgent ? 'replacing replicas takes precedence' : null);
      if (reason === null) continue;
      if (failure !== null) failedDestinations.add(added);
      const revert = revertReassignment(partition, topicRules(this.#context, status.topic).minIsr);
      return result(
        [this.#change(move, status.topic, partition, revert), ownershipRecord(move, null)],
        reason,
      );
    }
    return null;
  }

  #destinationFailure(
    move: OwnedMove,
    partition: PartitionRegistration,
    id: number,
    reports: DiskReports,
  ): string | null {
    if (this.#brokers.absent.includes(id)) return `broker ${id} is down`;
    if (this.#brokers.draining.includes(id)) return `broker ${id} is being drained`;
    if (!isDirectoryOnline(this.#context, partition, id)) return `the replica on broker ${id} is offline`;
    const minFreeBytes = MIN_FREE_SHARE * (reports.sizeBytes(move, partition.isr) ?? 0);
    return (reports.disk(id)?.freeBytes ?? Infinity) < minFreeBytes
      ? `broker ${id} is out of disk space`
      : null;
  }

  /**
   * Starts the next move that the limits allow, and discards outdated ones.
   * @param isUrgent whether the plan may replace only lost and draining replicas
   * @returns null if the queue has to wait
   */
  startNext(queue: MoveQueue, isUrgent: boolean, reports: DiskReports): ControllerResult<null> | null {
    const { image } = this.#context.state;
    const isBusy = (id: number): boolean =>
      (this.#copyCounts.get(id) ?? 0) >= this.#settings.maxMovesPerBroker;
    const initialSize = queue.size;
    const reorders: MetadataRecord[] = [];
    for (const queued of queue.candidates(isBusy)) {
      const { topicId, move } = queued;
      const id = { topicId, partitionId: move.partition };
      const partition = image.topics.partition(topicId, move.partition);
      // The previous step of this move is still running.
      if (isOwnedMove(image, id)) continue;
      const isCurrent =
        partition !== undefined &&
        !isReassigning(partition) &&
        sameList(partition.replicas, queued.from) &&
        isActive(this.#context, partition.leader);
      if (isCurrent && move.goal === 'leader-balance')
        reorders.push(
          this.#change(id, move.topic, partition, targetFor(this.#context, partition, move.replicas)),
        );
      const step = isCurrent ? this.#nextStep(queued, partition, isUrgent, reports) : undefined;
      if (!isCurrent || step === undefined) queue.delete(queued);
      else if (reorders.length === 0 && !isBusy(step.added) && !isBusy(partition.leader))
        return this.#start(queue, queued, partition, step);
    }
    return queue.size === initialSize ? null : result(reorders, 'evens out leaders');
  }

  /** Prefers a replacement on the same machine or in the same rack, which keeps the partition spread. */
  #nextStep(
    { from, move }: QueuedMove,
    partition: PartitionRegistration,
    isUrgent: boolean,
    reports: DiskReports,
  ): Replacement | undefined {
    const { cluster } = this.#context.state.image;
    const isSameMachine = (a: number, b: number): boolean => machineOf(cluster, a) === machineOf(cluster, b);
    const affinity = ({ removed, added }: Replacement): number =>
      Number(isSameMachine(removed, added)) +
      Number(cluster.broker(removed)?.rack === cluster.broker(added)?.rack);
    const canReceive = (id: number): boolean =>
      this.#brokers.open.has(id) && (move.before.sizeBytes ?? 0) <= (reports.disk(id)?.freeBytes ?? Infinity);
    const isInSync = ({ removed }: Replacement): number => Number(partition.isr.includes(removed));
    const arriving = move.replicas.filter((id) => !from.includes(id) && canReceive(id));
    return from
      .filter((id) => !move.replicas.includes(id) && (!isUrgent || this.#mustLeave(partition, id)))
      .flatMap((removed) => arriving.map((added) => ({ removed, added })))
      .filter(({ removed, added }) => from.every((id) => id === removed || !isSameMachine(id, added)))
      .sort((a, b) => isInSync(a) - isInSync(b) || affinity(b) - affinity(a))[0];
  }

  #mustLeave(partition: PartitionRegistration, id: number): boolean {
    const brokers = this.#brokers;
    if (brokers.draining.includes(id)) return true;
    if (this.#settings.mode !== 'auto' || brokers.isOutage) return false;
    return (
      brokers.lost.includes(id) ||
      isInLostDirectory(this.#context.state.image.cluster, brokers, partition, id)
    );
  }

  #start(
    queue: MoveQueue,
    queued: QueuedMove,
    partition: PartitionRegistration,
    { removed, added }: Replacement,
  ): ControllerResult<null> {
    const { topicId, move, from } = queued;
    const id = { topicId, partitionId: move.partition };
    const replaced = from.map((replica) => (replica === removed ? added : replica));
    const isLastStep = replaced.every((replica) => move.replicas.includes(replica));
    const status = { ...queue.describe(queued), replicas: isLastStep ? move.replicas : replaced };
    assert(status.replicas.length === from.length, 'the balancer must not change a replication factor');
    if (isLastStep) queue.delete(queued);
    else queued.from = replaced;
    const { bytesPerSecond } = this.#settings;
    const copy = { topic: move.topic, partition: move.partition, from, to: [added] };
    const { image } = this.#context.state;
    return result(
      [
        ...(bytesPerSecond === null
          ? []
          : finishSteps(throttleRecords(image, [copy], 'balancer', bytesPerSecond))),
        ownershipRecord(id, status),
        this.#change(id, move.topic, partition, targetFor(this.#context, partition, status.replicas)),
      ],
      status.reason,
    );
  }

  #change(
    { topicId, partitionId }: TopicIdPartition,
    topic: string,
    partition: PartitionRegistration,
    target: PartitionTarget,
  ): MetadataRecord {
    const record = changePartition(topicId, partitionId, partition, target, {
      ...topicRules(this.#context, topic),
      election: 'online',
      isAcceptableLeader: acceptableLeaderPredicate(this.#context, partition),
    });
    assert(record !== null, 'a move must change the assignment');
    assert(record.value.isr === null, 'starting or canceling a move must not change the ISR');
    return record;
  }
}

function result(records: MetadataRecord[], reason: string): ControllerResult<null> {
  return { records, isAtomic: true, reason: `balancer: ${reason}`, response: null };
}
