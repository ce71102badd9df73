import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  validateLeaderOnlyRequest,
  hasValidClusterId,
  leaderNodeEndpoints,
  pickEndpoint,
} from './message-validation.ts';
import type { Quorum } from '../quorum.ts';
import type { RaftApis, RaftRequest } from '../raft-api.ts';
import type { LeaderState, PendingVoterChange } from '../role-states.ts';
import { syncReplicaStates, recordContact } from '../roles/leader.ts';
import { nodeDestination, send } from './send-request.ts';
import { formatKey, type Endpoint, type Voter, type VoterSet } from '../voter-set.ts';

/**
 * A replica can be added only if it has caught up at least once and has fetched within this time, as in
 * Kafka.
 */
const CAUGHT_UP_WITHIN_MS = 3_600_000;
/** The limit for all endpoints of a voter, so that a voter set fits in a batch. */
const MAX_ENDPOINTS_BYTES = 32_767;
/** The port, the string lengths and the tagged fields of an encoded endpoint. */
const ENDPOINT_OVERHEAD_BYTES = 9;

interface VoterChangeResult {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

/**
 * Handles AddRaftVoter (KIP-853). Voter changes happen one at a time, and only after the leader has committed
 * a record in its own epoch. Each change is a KRAFT_VOTERS record that takes effect as soon as it is
 * appended. The response is sent when the record is committed (or appended, if `ackWhenCommitted` is false),
 * or after the leader's own request timeout. The request's `timeoutMs` is not used.
 */
export function handleAddVoter(quorum: Quorum, request: RaftRequest<typeof ApiKey.ADD_RAFT_VOTER>): void {
  const { body, requestId } = request;
  const rejection = validateAddVoter(quorum, body);
  if (rejection !== null) return respondToVoterChange(quorum, requestId, ApiKey.ADD_RAFT_VOTER, rejection);
  const state = quorum.leaderState as LeaderState;
  const { nowMs, options } = quorum;
  const voterKey = { id: body.voterId, directoryId: body.voterDirectoryId };
  const destination = nodeDestination(quorum, body.voterId, body.listeners);
  // Ask the new voter which kraft.version it supports. `handleApiVersionsResponse` continues from there.
  const correlationId =
    destination &&
    send(quorum, destination, {
      apiKey: ApiKey.API_VERSIONS,
      body: { clientSoftwareName: 'odradek', clientSoftwareVersion: 'raft' },
      // The first version that reports supported features.
      minVersion: 3,
    });
  if (correlationId === null) {
    const errorMessage = `cannot send an ApiVersions request to voter ${formatKey(voterKey)} at this time`;
    return respondToVoterChange(quorum, requestId, ApiKey.ADD_RAFT_VOTER, {
      errorCode: ErrorCode.REQUEST_TIMED_OUT,
      errorMessage,
    });
  }
  state.pendingVoterChange = {
    kind: 'add',
    requestId,
    voterKey,
    endpoints: body.listeners,
    // Version 0 lacks the field and always waits for the commit.
    ackWhenCommitted: request.apiVersion < 1 || body.ackWhenCommitted,
    deadlineMs: nowMs + options.timeouts.requestTimeoutMs,
    correlationId,
    recordOffset: -1,
    hasResponded: false,
  };
}

function validateAddVoter(
  quorum: Quorum,
  body: RaftApis[typeof ApiKey.ADD_RAFT_VOTER]['request'],
): VoterChangeResult | null {
  const requestError = validateClusterAndLeader(quorum, body);
  if (requestError !== null) return requestError;
  if (body.voterId < 0 || body.voterDirectoryId === ZERO_UUID) {
    return {
      errorCode: ErrorCode.INVALID_REQUEST,
      errorMessage: 'a valid voter ID and directory ID are required',
    };
  }
  if (pickEndpoint(quorum, body.listeners) === null) {
    const errorMessage = `the voter has no endpoint for listener ${quorum.options.listenerName}`;
    return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
  }
  if (areOversized(body.listeners)) {
    const errorMessage = `the voter's endpoints exceed ${MAX_ENDPOINTS_BYTES} bytes`;
    return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
  }
  const stateError = validateChangeAllowed(quorum);
  if (stateError !== null) return stateError;
  if (quorum.voters.get(body.voterId) !== null) {
    const errorMessage = `node ${body.voterId} is already in the voter set ${quorum.voters.toString()}`;
    return { errorCode: ErrorCode.DUPLICATE_VOTER, errorMessage };
  }
  return null;
}

function areOversized(endpoints: readonly Endpoint[]): boolean {
  let sizeBytes = 0;
  for (const { name, host } of endpoints)
    sizeBytes += Buffer.byteLength(name) + Buffer.byteLength(host) + ENDPOINT_OVERHEAD_BYTES;
  return sizeBytes > MAX_ENDPOINTS_BYTES;
}

/**
 * Handles the new voter's ApiVersions response, or a failure if `body` is null. Appends the new voter set if
 * the voter supports the current kraft.version and has caught up.
 */
export function handleApiVersionsResponse(
  quorum: Quorum,
  correlationId: number,
  body: RaftApis[typeof ApiKey.API_VERSIONS]['response'] | null,
): void {
  const state = quorum.leaderState;
  const change = state?.pendingVoterChange ?? null;
  if (state === null || change === null || change.kind !== 'add') return;
  if (change.correlationId !== correlationId || change.recordOffset >= 0) return;
  const name = formatKey(change.voterKey);
  if (body === null || body.errorCode !== ErrorCode.NONE) {
    const errorMessage = `the ApiVersions request to voter ${name} failed`;
    return completeVoterChange(quorum, state, { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage });
  }
  const range = body.supportedFeatures.find((feature) => feature.name === 'kraft.version');
  const { kraftVersion } = quorum.voterHistory;
  if (range === undefined || range.minVersion > kraftVersion || range.maxVersion < kraftVersion) {
    const errorMessage = `voter ${name} does not support kraft.version ${kraftVersion}`;
    return completeVoterChange(quorum, state, { errorCode: ErrorCode.INVALID_REQUEST, errorMessage });
  }
  const progress = state.observers.get(name);
  const { nowMs } = quorum;
  const isCaughtUp =
    progress !== undefined &&
    progress.lastCaughtUpMs >= 0 &&
    progress.lastFetchMs > nowMs - CAUGHT_UP_WITHIN_MS;
  if (!isCaughtUp) {
    const errorMessage = `voter ${name} has not caught up with the log`;
    return completeVoterChange(quorum, state, { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage });
  }
  const voters = quorum.voters.with({
    voterId: change.voterKey.id,
    voterDirectoryId: change.voterKey.directoryId,
    endpoints: change.endpoints,
    minSupportedVersion: range.minVersion,
    maxSupportedVersion: range.maxVersion,
  });
  if (voters === null) {
    return completeVoterChange(quorum, state, { errorCode: ErrorCode.DUPLICATE_VOTER, errorMessage: null });
  }
  change.recordOffset = appendVoters(quorum, state, voters);
  // The change stays pending after the response, so that no other change starts before it is committed.
  if (!change.ackWhenCommitted) {
    change.hasResponded = true;
    respondToVoterChange(quorum, change.requestId, ApiKey.ADD_RAFT_VOTER, {
      errorCode: ErrorCode.NONE,
      errorMessage: null,
    });
  }
}

/**
 * Handles RemoveRaftVoter. A leader that removes itself keeps leading until the change is committed, but no
 * longer counts toward the majority.
 */
export function handleRemoveVoter(
  quorum: Quorum,
  request: RaftRequest<typeof ApiKey.REMOVE_RAFT_VOTER>,
): void {
  const { body, requestId } = request;
  const rejection = validateRemoveVoter(quorum, body);
  if (rejection !== null) return respondToVoterChange(quorum, requestId, ApiKey.REMOVE_RAFT_VOTER, rejection);
  const state = quorum.leaderState as LeaderState;
  const voters = quorum.voters.without({ id: body.voterId, directoryId: body.voterDirectoryId }) as VoterSet;
  const { nowMs, options } = quorum;
  state.pendingVoterChange = {
    kind: 'remove',
    requestId,
    deadlineMs: nowMs + options.timeouts.requestTimeoutMs,
    recordOffset: appendVoters(quorum, state, voters),
  };
}

function validateRemoveVoter(
  quorum: Quorum,
  body: RaftApis[typeof ApiKey.REMOVE_RAFT_VOTER]['request'],
): VoterChangeResult | null {
  const requestError = validateClusterAndLeader(quorum, body);
  if (requestError !== null) return requestError;
  if (body.voterId < 0 || body.voterDirectoryId === ZERO_UUID) {
    return {
      errorCode: ErrorCode.INVALID_REQUEST,
      errorMessage: 'a valid voter ID and directory ID are required',
    };
  }
  const stateError = validateChangeAllowed(quorum);
  if (stateError !== null) return stateError;
  const key = { id: body.voterId, directoryId: body.voterDirectoryId };
  if (!quorum.voters.isVoter(key)) {
    const errorMessage = `${formatKey(key)} is not in the voter set ${quorum.voters.toString()}`;
    return { errorCode: ErrorCode.VOTER_NOT_FOUND, errorMessage };
  }
  if (quorum.voters.size > 1) return null;
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage: 'the last voter cannot be removed' };
}

/** Handles UpdateRaftVoter, in which a voter reports its endpoints and supported versions. */
export function handleUpdateVoter(
  quorum: Quorum,
  request: RaftRequest<typeof ApiKey.UPDATE_RAFT_VOTER>,
): void {
  const { body, requestId } = request;
  const errorCode = updateVoter(quorum, body);
  const [node] = leaderNodeEndpoints(quorum);
  const currentLeader = {
    leaderId: quorum.leaderId,
    leaderEpoch: quorum.epoch,
    host: node?.host ?? '',
    port: node?.port ?? 0,
  };
  quorum.emitMessage({
    type: 'respond',
    requestId,
    apiKey: ApiKey.UPDATE_RAFT_VOTER,
    body: { throttleTimeMs: 0, errorCode, currentLeader },
    records: null,
    snapshot: null,
  });
}

function updateVoter(quorum: Quorum, body: RaftApis[typeof ApiKey.UPDATE_RAFT_VOTER]['request']): ErrorCode {
  if (!hasValidClusterId(quorum, body.clusterId)) return ErrorCode.INCONSISTENT_CLUSTER_ID;
  const errorCode = validateLeaderOnlyRequest(quorum, body.currentLeaderEpoch);
  const state = quorum.leaderState;
  if (errorCode !== ErrorCode.NONE || state === null) return errorCode;
  const { minSupportedVersion, maxSupportedVersion } = body.kRaftVersionFeature;
  const { kraftVersion } = quorum.voterHistory;
  const isValid =
    body.voterId >= 0 &&
    body.voterDirectoryId !== ZERO_UUID &&
    pickEndpoint(quorum, body.listeners) !== null &&
    !areOversized(body.listeners) &&
    minSupportedVersion >= 0 &&
    maxSupportedVersion >= minSupportedVersion &&
    minSupportedVersion <= kraftVersion &&
    maxSupportedVersion >= kraftVersion;
  if (!isValid) return ErrorCode.INVALID_REQUEST;
  const voter: Voter = {
    voterId: body.voterId,
    voterDirectoryId: body.voterDirectoryId,
    endpoints: body.listeners,
    minSupportedVersion,
    maxSupportedVersion,
  };
  if (!state.hasHighWatermark || state.pendingVoterChange !== null) return ErrorCode.REQUEST_TIMED_OUT;
  if (kraftVersion === 0) {
    const voters = state.volatileVoters?.withUpdatedById(voter) ?? null;
    if (voters === null) return ErrorCode.VOTER_NOT_FOUND;
    // A static voter set is not in the log. Keep the details in memory for a kraft.version upgrade.
    state.volatileVoters = voters;
  } else {
    if (!hasCommittedVoters(quorum)) return ErrorCode.REQUEST_TIMED_OUT;
    const voters = quorum.voters.withUpdated(voter);
    if (voters === null) return ErrorCode.VOTER_NOT_FOUND;
    appendVoters(quorum, state, voters);
  }
  recordContact(quorum, state, { id: body.voterId, directoryId: body.voterDirectoryId });
  return ErrorCode.NONE;
}

/** Completes the pending voter change if it has been committed or has timed out. */
export function maybeCompleteVoterChange(quorum: Quorum, state: LeaderState): void {
  const { pendingVoterChange } = state;
  if (pendingVoterChange === null) return;
  const isCommitted =
    state.hasHighWatermark &&
    pendingVoterChange.recordOffset >= 0 &&
    quorum.highWatermark > pendingVoterChange.recordOffset;
  if (isCommitted)
    return completeVoterChange(quorum, state, { errorCode: ErrorCode.NONE, errorMessage: null });
  if (pendingVoterChange.deadlineMs <= quorum.nowMs) {
    completeVoterChange(quorum, state, { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: null });
  }
}

/** Fails the pending voter change after this node loses leadership. */
export function failPendingVoterChange(quorum: Quorum, state: LeaderState): void {
  completeVoterChange(quorum, state, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, errorMessage: null });
}

function completeVoterChange(quorum: Quorum, state: LeaderState, outcome: VoterChangeResult): void {
  const { pendingVoterChange } = state;
  state.pendingVoterChange = null;
  if (pendingVoterChange === null || hasResponded(pendingVoterChange)) return;
  respondToVoterChange(
    quorum,
    pendingVoterChange.requestId,
    pendingVoterChange.kind === 'add' ? ApiKey.ADD_RAFT_VOTER : ApiKey.REMOVE_RAFT_VOTER,
    outcome,
  );
}

function hasResponded(change: PendingVoterChange): boolean {
  return change.kind === 'add' && change.hasResponded;
}

/** Returns the offset of the appended record. */
function appendVoters(quorum: Quorum, state: LeaderState, voters: VoterSet): number {
  const endOffset = quorum.appendControl([{ type: 'KRAFT_VOTERS', voters: voters.voters }]);
  syncReplicaStates(quorum, state);
  return endOffset - 1;
}

function validateClusterAndLeader(
  quorum: Quorum,
  body: { readonly clusterId: string | null },
): VoterChangeResult | null {
  if (!hasValidClusterId(quorum, body.clusterId)) {
    const errorMessage = `the cluster ID does not match ${quorum.options.clusterId}`;
    return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, errorMessage };
  }
  const errorCode = validateLeaderOnlyRequest(quorum, quorum.epoch);
  return errorCode === ErrorCode.NONE ? null : { errorCode, errorMessage: null };
}

/**
 * Checks that a voter change can start now. As in Kafka, temporary obstacles yield the retriable
 * REQUEST_TIMED_OUT.
 */
function validateChangeAllowed(quorum: Quorum): VoterChangeResult | null {
  const state = quorum.leaderState;
  if (state?.pendingVoterChange !== null) {
    return {
      errorCode: ErrorCode.REQUEST_TIMED_OUT,
      errorMessage: 'another voter change is in progress',
    };
  }
  if (!state.hasHighWatermark) {
    const errorMessage = 'the leader has not established its high watermark yet';
    return { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage };
  }
  const { kraftVersion } = quorum.voterHistory;
  if (kraftVersion === 0) {
    const errorMessage = 'voter changes require kraft.version 1, but the cluster has kraft.version 0';
    return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage };
  }
  if (hasCommittedVoters(quorum)) return null;
  const errorMessage = 'the previous voter change is not committed yet';
  return { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage };
}

function hasCommittedVoters(quorum: Quorum): boolean {
  const { votersOffset } = quorum.voterHistory;
  return votersOffset !== null && votersOffset < quorum.highWatermark;
}

function respondToVoterChange(
  quorum: Quorum,
  requestId: number,
  apiKey: typeof ApiKey.ADD_RAFT_VOTER | typeof ApiKey.REMOVE_RAFT_VOTER,
  outcome: VoterChangeResult,
): void {
  const body = { throttleTimeMs: 0, ...outcome };
  quorum.emitMessage({ type: 'respond', requestId, apiKey, body, records: null, snapshot: null });
}
