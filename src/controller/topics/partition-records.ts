import type { Steps } from '../../base/steps.ts';
import type { Uuid } from '../../base/uuid.ts';
import { isCordoned } from '../../metadata/cluster/broker-registration.ts';
import { UNASSIGNED_DIRECTORY } from '../../metadata/cluster/directory-id.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { RECOVERED, partitionToRecord } from '../../metadata/topics/partition-registration.ts';
import { type ControllerContext, isActive } from '../controller-context.ts';
import { ErrorCode } from '../../base/errors.ts';
import { type ApiError, apiError } from '../controller-request.ts';
import { PARTITIONS_PER_STEP, placeReplicas } from './placement.ts';
import { isRemovedWorker, machineOf } from '../../metadata/cluster/machines.ts';
import { brokersInMaintenance, drainingBrokers } from '../balancing/broker-lists.ts';
import type { UsableBroker } from './usable-broker.ts';

/**
 * Returns the log directory for a new replica: the broker's only directory, or otherwise
 * `UNASSIGNED_DIRECTORY`, in which case the broker picks one and reports it later.
 */
export function defaultDirectory(context: ControllerContext, brokerId: number): Uuid {
  const logDirs = context.state.image.cluster.broker(brokerId)?.logDirs ?? [];
  return logDirs.length === 1 ? (logDirs[0] as Uuid) : UNASSIGNED_DIRECTORY;
}

/**
 * Returns the record for a new partition. The active replicas form the ISR and one of them becomes the
 * leader, so at least one replica must be active.
 */
export function newPartitionRecord(
  context: ControllerContext,
  topicId: Uuid,
  partitionId: number,
  replicas: readonly number[],
): MetadataRecord {
  const { features } = context.state.image;
  const maintenance = brokersInMaintenance(context.state.image);
  const isr = replicas.filter((replica) => isActive(context, replica));
  const directories = replicas.map((replica) => defaultDirectory(context, replica));
  return partitionToRecord(
    topicId,
    partitionId,
    {
      replicas,
      directories,
      isr,
      removingReplicas: [],
      addingReplicas: [],
      elr: [],
      lastKnownElr: [],
      leader:
        isr.find((replica) => !maintenance.includes(replica)) ??
        (maintenance.findLast((id) => isr.includes(id)) as number),
      leaderRecoveryState: RECOVERED,
      leaderEpoch: 0,
      partitionEpoch: 0,
    },
    features.metadataVersion,
  );
}

/** Returns the records for new partitions with consecutive ids starting at `firstId`. */
export function* newPartitionRecords(
  context: ControllerContext,
  topicId: Uuid,
  firstId: number,
  placements: readonly (readonly number[])[],
): Steps<MetadataRecord[]> {
  const records: MetadataRecord[] = [];
  for (const replicas of placements) {
    records.push(newPartitionRecord(context, topicId, firstId + records.length, replicas));
    if (records.length % PARTITIONS_PER_STEP === 0) yield;
  }
  return records;
}

/**
 * Assigns new partitions to registered brokers, with at least one active replica each, or returns an error.
 */
export function* placePartitions(
  context: ControllerContext,
  partitionCount: number,
  replicationFactor: number,
): Steps<number[][] | ApiError> {
  // Skip brokers that are still shutting down. Fenced brokers, including those that have completed a
  // shutdown, remain usable because they may come back.
  const { cluster } = context.state.image;
  const candidates = [...cluster.brokers.values()].filter((broker) =>
    broker.fenced ? !isRemovedWorker(cluster, broker) : !broker.inControlledShutdown,
  );
  const brokers = withoutListedBrokers(
    context,
    candidates.filter((broker) => !isCordoned(broker)),
    replicationFactor,
  );
  const placements = yield* placeReplicas(brokers, partitionCount, replicationFactor, context.random);
  if (!('errorCode' in placements)) return placements;
  const cordonedIds = candidates
    .filter(isCordoned)
    .map(({ id }) => id)
    .sort((a, b) => a - b);
  const cordonedNote =
    cordonedIds.length === 0
      ? ''
      : ` Brokers whose log directories are all cordoned do not count: ${cordonedIds.join(', ')}.`;
  return apiError(
    placements.errorCode,
    `Unable to replicate the partition ${replicationFactor} time(s): ${placements.errorMessage}${cordonedNote}`,
  );
}

/**
 * Omits the draining brokers and those in maintenance, unless the replication factor needs them. Maintenance
 * is temporary, so it does not cost a partition a rack either.
 */
function withoutListedBrokers(
  { state }: ControllerContext,
  brokers: readonly UsableBroker[],
  replicationFactor: number,
): readonly UsableBroker[] {
  const spread = (some: readonly UsableBroker[], domain: 'machineId' | 'rack'): number =>
    Math.min(
      replicationFactor,
      new Set(some.filter(({ fenced }) => !fenced).map((each) => each[domain])).size,
    );
  const without = (all: readonly UsableBroker[], ids: number[], domains: ('machineId' | 'rack')[]) => {
    const rest = all.filter(({ id }) => !ids.includes(id));
    const isEnough =
      new Set(rest.map(({ machineId }) => machineId)).size >= replicationFactor &&
      domains.every((domain) => spread(rest, domain) === spread(all, domain));
    return isEnough ? rest : all;
  };
  const staying = without(brokers, drainingBrokers(state.image), ['machineId']);
  return without(staying, brokersInMaintenance(state.image), ['machineId', 'rack']);
}

/** Like `validateReplicas`, but also requires an active replica, since the partition is new. */
export function validateManualAssignment(
  context: ControllerContext,
  partitionId: number,
  replicas: readonly number[],
  replicationFactor: number | null,
): ApiError | null {
  const error = validateReplicas(context, replicas, replicationFactor);
  if (error !== null || replicas.some((replica) => isActive(context, replica))) return error;
  const message = `All brokers specified in the manual partition assignment for partition ${partitionId} are fenced or in controlled shutdown.`;
  return apiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message);
}

/**
 * Validates a manual assignment, whether or not its brokers are active. A null `replicationFactor` allows any
 * size.
 */
export function validateReplicas(
  context: ControllerContext,
  replicas: readonly number[],
  replicationFactor: number | null,
): ApiError | null {
  const invalid = (message: string) => apiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, message);
  if (replicas.length === 0)
    return invalid('The manual partition assignment includes an empty replica list.');
  const { cluster } = context.state.image;
  for (const [i, replica] of replicas.entries()) {
    const broker = cluster.broker(replica);
    if (broker === undefined) {
      return invalid(
        `The manual partition assignment includes broker ${replica}, but no such broker is registered.`,
      );
    }
    if (isCordoned(broker)) {
      return invalid(
        `The manual partition assignment includes broker ${replica}, but all its log directories are cordoned.`,
      );
    }
    if (replicas.indexOf(replica) !== i) {
      return invalid(`The manual partition assignment includes the broker ${replica} more than once.`);
    }
    if (isRemovedWorker(cluster, broker)) {
      return invalid(
        `The manual partition assignment includes broker ${replica}, but node ${broker.machineId} no longer runs that worker.`,
      );
    }
    const firstOnMachine = replicas.find((other) => machineOf(cluster, other) === broker.machineId);
    if (firstOnMachine !== replica) {
      return invalid(
        `The manual partition assignment includes brokers ${firstOnMachine} and ${replica}, but both are workers on machine ${broker.machineId}, and each replica needs its own machine.`,
      );
    }
  }
  if (replicationFactor !== null && replicas.length !== replicationFactor) {
    return invalid(
      `The manual partition assignment includes a partition with ${replicas.length} replica(s), but this is not consistent with previous partitions, which have ${replicationFactor} replica(s).`,
    );
  }
  return null;
}
