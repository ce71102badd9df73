import { ErrorCode } from '../../base/errors.ts';
import type { Uuid } from '../../base/uuid.ts';
import { type BrokerRegistration, brokerToRecord } from '../../metadata/cluster/broker-registration.ts';
import { isReservedDirectory } from '../../metadata/cluster/directory-id.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import {
  METADATA_VERSION_FEATURE,
  hasDirectoryAssignment,
} from '../../metadata/features/metadata-version.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import {
  completeShutdown,
  fenceBroker,
  fenceBrokerIncrementally,
  releaseRetainedLeadership,
  retainsLeadership,
  handleCordonedDirectories,
  handleOfflineDirectories,
  removeBroker,
  bumpLeaderEpochs,
  replaceIncarnation,
  shutDownBroker,
  unfenceBroker,
} from './broker-changes.ts';
import type { ControllerContext } from '../controller-context.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import type { ControllerResult } from '../controller-request.ts';
import { conflictingOwner } from '../../metadata/cluster/machines.ts';
import { parseWorkerIdentity } from '../../metadata/cluster/worker-identity.ts';
import { mirrorSupportProblem } from '../../metadata/mirrors/mirror-support.ts';
import { raiseDefaultMinIsr } from '../topics/replication-defaults.ts';

type RegistrationRequest = ControllerApis[typeof ApiKey.BROKER_REGISTRATION]['request'];

/**
 * Handles BrokerRegistration. A new incarnation starts fenced, with the offset of its record as the broker
 * epoch. A repeated registration keeps its epoch and state. A new incarnation is rejected while the previous
 * one is unfenced and has a valid session.
 */
export function registerBroker(
  context: ControllerContext,
  request: RegistrationRequest,
  apiVersion: number,
  nowMs: number,
): ControllerResult<ControllerApis[typeof ApiKey.BROKER_REGISTRATION]['response']> {
  const errorCode = validateRegistration(context, request, nowMs);
  if (errorCode !== ErrorCode.NONE) {
    return { records: [], response: { throttleTimeMs: 0, errorCode, brokerEpoch: -1 } };
  }
  const { image, nextOffset } = context.state;
  const nodeRejection = mirrorSupportProblem(image, request.brokerId, request);
  if (nodeRejection !== null) {
    const response = { throttleTimeMs: 0, errorCode: ErrorCode.UNSUPPORTED_VERSION, brokerEpoch: -1 };
    return { records: [], nodeRejection, response };
  }
  const existing = image.cluster.broker(request.brokerId);
  const isSameIncarnation = existing?.incarnationId === request.incarnationId;
  const worker = parseWorkerIdentity(request.brokerId, request.features);
  if (existing === undefined && worker.workerIndex === 0) context.brokerWait.restart(nowMs);
  const registrationAt = (epoch: number): BrokerRegistration => ({
    id: request.brokerId,
    incarnationId: request.incarnationId,
    epoch,
    endpoints: request.listeners,
    features: request.features,
    ...worker,
    rack: request.rack,
    fenced: isSameIncarnation ? existing.fenced : true,
    inControlledShutdown: isSameIncarnation ? existing.inControlledShutdown : false,
    isMigratingZkBroker: false,
    logDirs: request.logDirs,
    // Kept until the next heartbeat reports them, so that a restarting broker gets no new replicas.
    cordonedLogDirs: existing?.cordonedLogDirs ?? null,
  });
  // After a clean shutdown, the broker reports its previous epoch. The field exists only from v3.
  const wasClean = apiVersion >= 3 && existing?.epoch === request.previousBrokerEpoch;
  const cleanup = isSameIncarnation
    ? null
    : replaceIncarnation(context, registrationAt(nextOffset), wasClean);
  const cleanupRecords: MetadataRecord[] = [
    ...(existing === undefined ? releaseRetainedLeadership(context, worker.machineId) : []),
    ...raiseDefaultMinIsr(context, worker.machineId),
    ...(cleanup?.records ?? []),
  ];
  if (cleanup?.isComplete === false) {
    // The previous incarnation may resume its heartbeats, and only unfencing would return its partitions.
    if (existing?.fenced === false)
      context.heartbeats.setPendingTransition(existing.id, existing.epoch, 'fence');
    const response = { throttleTimeMs: 0, errorCode: ErrorCode.REQUEST_TIMED_OUT, brokerEpoch: -1 };
    return { records: cleanupRecords, isPartial: true, response };
  }
  // A new epoch is the offset of the registration record, which follows the cleanup records.
  const broker = registrationAt(isSameIncarnation ? existing.epoch : nextOffset + cleanupRecords.length);
  // Write the registration last. The records may span several batches, and if the controller fails partway
  // through, the broker's retry is still treated as a new incarnation, which completes the cleanup.
  const records = [...cleanupRecords, brokerToRecord(broker, image.features.metadataVersion)];
  return {
    records,
    response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, brokerEpoch: broker.epoch },
  };
}

/** Handles BrokerHeartbeat. See `nextState` for the state transitions. */
export function processBrokerHeartbeat(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request'],
  nowMs: number,
): ControllerResult<ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['response']> {
  const broker = context.state.image.cluster.broker(request.brokerId);
  if (broker === undefined || broker.epoch !== request.brokerEpoch) {
    return {
      records: [],
      response: {
        throttleTimeMs: 0,
        errorCode: ErrorCode.STALE_BROKER_EPOCH,
        isCaughtUp: false,
        isFenced: true,
        shouldShutDown: false,
      },
    };
  }
  context.recovery.onHeartbeat(broker.id, nowMs);
  const directoryRecords = handleOfflineDirectories(context, broker, request.offlineLogDirs);
  const current = stateOf(broker);
  // Offline directories affect which partitions the broker may lead, so handle them first and defer any
  // transition to the next heartbeat.
  const target = directoryRecords.length > 0 ? current : nextState(context, broker, request);
  // A broker that is already in controlled shutdown may still lead partitions, for example if the shutdown
  // started under the previous controller. Continue it even though the state does not change.
  const hasLeadershipsToMove = target === 'controlled-shutdown' && context.state.index.leadsAny(broker.id);
  const needsTransition = target !== current || (hasLeadershipsToMove && directoryRecords.length === 0);
  const { records, next } = needsTransition
    ? transition(context, broker, target)
    : { records: directoryRecords, next: current };
  records.push(...handleCordonedDirectories(context, broker, request.cordonedLogDirs));
  context.heartbeats.touch(broker.id, broker.epoch, request.currentMetadataOffset, nowMs);
  return {
    records,
    response: {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      // The broker epoch is the offset of the registration record, so the broker has replayed its
      // registration.
      isCaughtUp: request.currentMetadataOffset >= broker.epoch,
      isFenced: next === 'fenced' || next === 'shutdown-now',
      shouldShutDown: next === 'shutdown-now',
    },
  };
}

/**
 * Generates the next batch of records for fencing one broker whose session has expired. Returns no records if
 * there is no such broker.
 */
export function fenceStaleBrokers(context: ControllerContext, nowMs: number): MetadataRecord[] {
  const { cluster } = context.state.image;
  // Fence one broker per call, because its records affect the elections for the next broker's partitions.
  const [staleBrokerId] = context.heartbeats.staleBrokers(context.state.image, nowMs);
  const broker = staleBrokerId === undefined ? undefined : cluster.broker(staleBrokerId);
  if (broker === undefined) return [];
  const { records, isComplete } = fenceBrokerIncrementally(context, broker);
  if (isComplete) context.heartbeats.timedOutCount++;
  // Once started, fencing completes even if heartbeats resume. Partitions that went offline get a leader
  // again when the broker is unfenced.
  context.heartbeats.setPendingTransition(broker.id, broker.epoch, isComplete ? 'none' : 'fence');
  return records;
}

/** Continues a controlled shutdown whose partition changes did not fit in one batch. */
export function continueShutdown(context: ControllerContext): MetadataRecord[] {
  const { image } = context.state;
  const brokerId = context.heartbeats.brokerWithPendingShutdown(image);
  const broker = brokerId === null ? undefined : image.cluster.broker(brokerId);
  return broker === undefined ? [] : advanceShutdown(context, broker);
}

function advanceShutdown(context: ControllerContext, broker: BrokerRegistration): MetadataRecord[] {
  const { heartbeats, state } = context;
  const isRetaining = retainsLeadership(context, broker.id);
  const { records, isComplete } = isRetaining
    ? bumpLeaderEpochs(context, broker)
    : shutDownBroker(context, broker);
  if (isRetaining && isComplete) heartbeats.markLeaderEpochsBumped(broker.id, broker.epoch);
  heartbeats.setPendingTransition(broker.id, broker.epoch, isComplete ? 'none' : 'shutdown');
  heartbeats.setControlledShutdownOffset(broker.id, broker.epoch, state.nextOffset + records.length - 1);
  return records;
}

export function unregisterBroker(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.UNREGISTER_BROKER]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.UNREGISTER_BROKER]['response']> {
  const broker = context.state.image.cluster.broker(request.brokerId);
  if (broker === undefined) {
    return {
      records: [],
      response: {
        throttleTimeMs: 0,
        errorCode: ErrorCode.BROKER_ID_NOT_REGISTERED,
        errorMessage: `Broker ID ${request.brokerId} is not currently registered`,
      },
    };
  }
  return {
    records: removeBroker(context, broker),
    response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, errorMessage: null },
  };
}

/** State of a registered broker. In `shutdown-now`, the broker is fenced and permitted to exit. */
type BrokerState = 'fenced' | 'unfenced' | 'controlled-shutdown' | 'shutdown-now';

function stateOf(broker: BrokerRegistration): BrokerState {
  if (broker.fenced) return 'fenced';
  return broker.inControlledShutdown ? 'controlled-shutdown' : 'unfenced';
}

/** Returns the state that the broker moves to in response to a heartbeat. */
function nextState(
  context: ControllerContext,
  broker: BrokerRegistration,
  request: ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request'],
): BrokerState {
  const { index, image } = context.state;
  switch (stateOf(broker)) {
    case 'fenced':
      if (request.wantShutDown) return 'shutdown-now';
      // Unfence the broker only after it has replayed its own registration record.
      return !request.wantFence && request.currentMetadataOffset >= broker.epoch ? 'unfenced' : 'fenced';
    case 'unfenced':
      if (request.wantShutDown) {
        // A controlled shutdown is needed only if there are leaderships to hand over.
        return !request.wantFence && index.leadsAny(broker.id) ? 'controlled-shutdown' : 'shutdown-now';
      }
      return request.wantFence ? 'fenced' : 'unfenced';
    default: {
      // The broker is in controlled shutdown. It may exit once its leaderships have been handed over (or
      // their epochs bumped, if it retains them) and all active brokers have applied those changes, so that
      // they no longer direct clients to it.
      if (index.leadsAny(broker.id) && !hasBumpedRetainedEpochs(context, broker))
        return 'controlled-shutdown';
      const shutdownOffset = context.heartbeats.controlledShutdownOffset(broker.id, broker.epoch);
      return shutdownOffset <= context.heartbeats.lowestActiveOffset(image)
        ? 'shutdown-now'
        : 'controlled-shutdown';
    }
  }
}

/** Whether the broker retains leadership and all of its leader epochs have been bumped. */
function hasBumpedRetainedEpochs(context: ControllerContext, { id, epoch }: BrokerRegistration): boolean {
  return retainsLeadership(context, id) && context.heartbeats.hasBumpedLeaderEpochs(id, epoch);
}

/** Returns the records for a transition, and the state that they lead to. */
function transition(
  context: ControllerContext,
  broker: BrokerRegistration,
  next: BrokerState,
): { readonly records: MetadataRecord[]; readonly next: BrokerState } {
  if (next === 'unfenced') return { records: unfenceBroker(context, broker), next };
  if (next === 'controlled-shutdown') return { records: advanceShutdown(context, broker), next };
  if (broker.fenced) return { records: [], next };
  if (next === 'fenced') return { records: fenceBroker(context, broker), next };
  const { records, isComplete } = completeShutdown(context, broker);
  if (isComplete) return { records, next };
  context.heartbeats.setPendingTransition(broker.id, broker.epoch, 'shutdown');
  return { records, next: 'controlled-shutdown' };
}

function validateRegistration(
  context: ControllerContext,
  request: RegistrationRequest,
  nowMs: number,
): ErrorCode {
  const { image } = context.state;
  if (request.clusterId !== context.clusterId) return ErrorCode.INCONSISTENT_CLUSTER_ID;
  if (request.brokerId < 0) return ErrorCode.INVALID_REQUEST;
  // ZooKeeper migration is not supported. Kafka rejects such brokers with the same error.
  if (request.isMigratingZkBroker) return ErrorCode.BROKER_ID_NOT_REGISTERED;
  if (
    hasDirectoryAssignment(image.features.metadataVersion) &&
    !areValidDirectories(context, request.brokerId, request.logDirs)
  ) {
    return ErrorCode.INVALID_REGISTRATION;
  }
  const worker = parseWorkerIdentity(request.brokerId, request.features);
  if (conflictingOwner(image.cluster, request.brokerId, worker, context.configRules.staticVoterIds) !== null)
    return ErrorCode.INVALID_REGISTRATION;
  const existing = image.cluster.broker(request.brokerId);
  if (
    existing !== undefined &&
    !existing.fenced &&
    existing.incarnationId !== request.incarnationId &&
    context.heartbeats.hasValidSession(existing.id, existing.epoch, nowMs)
  ) {
    return ErrorCode.DUPLICATE_BROKER_REGISTRATION;
  }
  const { features } = request;
  if (!features.some(({ name }) => name === METADATA_VERSION_FEATURE)) return ErrorCode.INVALID_REGISTRATION;
  for (const [name, level] of image.features.levels) {
    const feature = features.find((supported) => supported.name === name);
    // A broker that does not list a feature supports only level 0 (disabled).
    const [min, max] =
      feature === undefined ? [0, 0] : [feature.minSupportedVersion, feature.maxSupportedVersion];
    if (level < min || level > max) return ErrorCode.UNSUPPORTED_VERSION;
  }
  return ErrorCode.NONE;
}

/** Whether there is at least one id, and no id is repeated, reserved or registered by another broker. */
function areValidDirectories(context: ControllerContext, brokerId: number, ids: readonly Uuid[]): boolean {
  if (ids.length === 0 || new Set(ids).size !== ids.length || ids.some(isReservedDirectory)) return false;
  for (const other of context.state.image.cluster.brokers.values()) {
    if (other.id !== brokerId && ids.some((id) => other.logDirs.includes(id))) return false;
  }
  return true;
}
