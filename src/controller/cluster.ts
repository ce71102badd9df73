import { ErrorCode } from '../base/errors.ts';
import type { Uuid } from '../base/uuid.ts';
import { type BrokerRegistration, brokerToRecord } from '../metadata/broker-registration.ts';
import { isReservedDirectory } from '../metadata/directory-id.ts';
import type { MetadataRecord } from '../metadata/metadata-record.ts';
import { METADATA_VERSION_FEATURE, hasDirectoryAssignment } from '../metadata/metadata-version.ts';
import type { ApiKey } from '../protocol/api-keys.ts';
import {
  fenceBroker,
  fenceInPieces,
  giveUpKept,
  keepsLeaders,
  loseDirectories,
  removeBroker,
  renewLeaders,
  replaceIncarnation,
  shutDownBroker,
  unfenceBroker,
} from './broker-changes.ts';
import type { ControllerContext } from './controller-context.ts';
import type { ControllerApis } from '../metadata/channel/controller-apis.ts';
import type { ControllerResult } from './controller-request.ts';

type Registration = ControllerApis[typeof ApiKey.BROKER_REGISTRATION]['request'];

/**
 * BrokerRegistration (formats §27): a new incarnation gets the offset of its record as broker epoch and
 * begins fenced; the same incarnation keeps what it has. Another incarnation is refused while the former one
 * has a session; a fenced one has none.
 */
export function registerBroker(
  context: ControllerContext,
  request: Registration,
  apiVersion: number,
  nowMs: number,
): ControllerResult<ControllerApis[typeof ApiKey.BROKER_REGISTRATION]['response']> {
  const errorCode = registrationError(context, request, nowMs);
  if (errorCode !== ErrorCode.NONE) {
    return { records: [], response: { throttleTimeMs: 0, errorCode, brokerEpoch: -1 } };
  }
  const { image, nextOffset } = context.state;
  const existing = image.cluster.broker(request.brokerId);
  const isSame = existing?.incarnationId === request.incarnationId;
  const registered = (epoch: number): BrokerRegistration => ({
    id: request.brokerId,
    incarnationId: request.incarnationId,
    epoch,
    endpoints: request.listeners,
    features: request.features,
    rack: request.rack,
    fenced: isSame ? existing.fenced : true,
    inControlledShutdown: isSame ? existing.inControlledShutdown : false,
    isMigratingZkBroker: false,
    logDirs: request.logDirs,
  });
  // Before v3 a broker cannot say how it stopped.
  const wasClean = apiVersion >= 3 && existing?.epoch === request.previousBrokerEpoch;
  const cleanUp: MetadataRecord[] = [
    ...(existing === undefined ? giveUpKept(context) : []),
    ...(isSame ? [] : replaceIncarnation(context, registered(nextOffset), wasClean)),
  ];
  const broker = registered(isSame ? existing.epoch : nextOffset + cleanUp.length);
  // The registration comes last: the records may take several batches, and a controller that dies between two
  // leaves a broker that registers again as a new incarnation, so that the rest is cleaned up.
  const records = [...cleanUp, brokerToRecord(broker, image.features.metadataVersion)];
  return {
    records,
    response: { throttleTimeMs: 0, errorCode: ErrorCode.NONE, brokerEpoch: broker.epoch },
  };
}

/** BrokerHeartbeat: the state machine of formats §27. */
export function heartbeat(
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
  const lost = loseDirectories(context, broker, request.offlineLogDirs);
  const current = stateOf(broker);
  // Lost directories first: what the broker may lead is told from the state after them, at its next
  // heartbeat.
  const next = lost.length > 0 ? current : nextState(context, broker, request);
  // A controller that took over in the middle of a shutdown goes on with it here.
  const isLeading = next === 'controlled-shutdown' && context.state.index.leadsAny(broker.id);
  const isMoving = next !== current || (isLeading && lost.length === 0);
  const records = isMoving ? transition(context, broker, next) : lost;
  context.heartbeats.touch(broker.id, broker.epoch, request.currentMetadataOffset, nowMs);
  return {
    records,
    response: {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      isCaughtUp: request.currentMetadataOffset >= broker.epoch,
      isFenced: next === 'fenced' || next === 'shutdown-now',
      shouldShutDown: next === 'shutdown-now',
    },
  };
}

/** Fences the brokers whose session has ended. */
export function fenceStaleBrokers(context: ControllerContext, nowMs: number): MetadataRecord[] {
  const { cluster } = context.state.image;
  // One broker a call: its records change whom the next one's partitions can go to.
  const [stale] = context.heartbeats.staleBrokers(context.state.image, nowMs);
  const broker = stale === undefined ? undefined : cluster.broker(stale);
  if (broker === undefined) return [];
  const { records, isWhole } = fenceInPieces(context, broker);
  if (isWhole) context.heartbeats.timedOutCount++;
  // Once begun it is done: partitions that nobody else could lead get their leader back when it is unfenced.
  context.heartbeats.setMoving(broker.id, broker.epoch, isWhole ? 'no' : 'fence');
  return records;
}

/** Goes on with the controlled shutdown of a broker whose partitions were too many for one batch. */
export function continueShutdown(context: ControllerContext): MetadataRecord[] {
  const { image } = context.state;
  const brokerId = context.heartbeats.shuttingDown(image);
  const broker = brokerId === null ? undefined : image.cluster.broker(brokerId);
  return broker === undefined ? [] : beginShutdown(context, broker);
}

function beginShutdown(context: ControllerContext, broker: BrokerRegistration): MetadataRecord[] {
  const { heartbeats, state } = context;
  const keeps = keepsLeaders(context, broker.id);
  const { records, isWhole } = keeps ? renewLeaders(context, broker) : shutDownBroker(context, broker);
  if (keeps && isWhole) heartbeats.setRenewedLeaders(broker.id, broker.epoch);
  heartbeats.setMoving(broker.id, broker.epoch, isWhole ? 'no' : 'shutdown');
  heartbeats.setControlledShutdownOffset(broker.id, broker.epoch, state.nextOffset + records.length - 1);
  return records;
}

/** UnregisterBroker. */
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

/**
 * State of a registered broker, formats §27. `shutdown-now` is the answer that lets it go; it is fenced then.
 */
type BrokerState = 'fenced' | 'unfenced' | 'controlled-shutdown' | 'shutdown-now';

function stateOf(broker: BrokerRegistration): BrokerState {
  if (broker.fenced) return 'fenced';
  return broker.inControlledShutdown ? 'controlled-shutdown' : 'unfenced';
}

function nextState(
  context: ControllerContext,
  broker: BrokerRegistration,
  request: ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request'],
): BrokerState {
  const { index, image } = context.state;
  switch (stateOf(broker)) {
    case 'fenced':
      if (request.wantShutDown) return 'shutdown-now';
      return !request.wantFence && request.currentMetadataOffset >= broker.epoch ? 'unfenced' : 'fenced';
    case 'unfenced':
      if (request.wantShutDown) {
        return !request.wantFence && index.leadsAny(broker.id) ? 'controlled-shutdown' : 'shutdown-now';
      }
      return request.wantFence ? 'fenced' : 'unfenced';
    default: {
      if (index.leadsAny(broker.id) && !hasRenewed(context, broker)) return 'controlled-shutdown';
      const movedAt = context.heartbeats.controlledShutdownOffset(broker.id, broker.epoch);
      return movedAt <= context.heartbeats.lowestActiveOffset(image) ? 'shutdown-now' : 'controlled-shutdown';
    }
  }
}

/** True if a broker that keeps its leaders has a new epoch for all of them. */
function hasRenewed(context: ControllerContext, { id, epoch }: BrokerRegistration): boolean {
  return keepsLeaders(context, id) && context.heartbeats.hasRenewedLeaders(id, epoch);
}

function transition(
  context: ControllerContext,
  broker: BrokerRegistration,
  next: BrokerState,
): MetadataRecord[] {
  switch (next) {
    case 'unfenced':
      return unfenceBroker(context, broker);
    case 'controlled-shutdown':
      return beginShutdown(context, broker);
    default:
      return broker.fenced ? [] : fenceBroker(context, broker);
  }
}

function registrationError(context: ControllerContext, request: Registration, nowMs: number): ErrorCode {
  const { image } = context.state;
  if (request.clusterId !== context.clusterId) return ErrorCode.INCONSISTENT_CLUSTER_ID;
  if (request.brokerId < 0) return ErrorCode.INVALID_REQUEST;
  if (request.isMigratingZkBroker) return ErrorCode.BROKER_ID_NOT_REGISTERED;
  if (
    hasDirectoryAssignment(image.features.metadataVersion) &&
    !areGoodDirectories(context, request.brokerId, request.logDirs)
  ) {
    return ErrorCode.INVALID_REGISTRATION;
  }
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
    const [min, max] =
      feature === undefined ? [0, 0] : [feature.minSupportedVersion, feature.maxSupportedVersion];
    if (level < min || level > max) return ErrorCode.UNSUPPORTED_VERSION;
  }
  return ErrorCode.NONE;
}

function areGoodDirectories(context: ControllerContext, brokerId: number, ids: readonly Uuid[]): boolean {
  if (ids.length === 0 || new Set(ids).size !== ids.length || ids.some(isReservedDirectory)) return false;
  for (const other of context.state.image.cluster.brokers.values()) {
    if (other.id !== brokerId && ids.some((id) => other.logDirs.includes(id))) return false;
  }
  return true;
}
