import { ErrorCode } from '../../base/errors.ts';
import { assert } from '../../base/assert.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { MAX_KRAFT_VERSION, MIN_KRAFT_VERSION, type Quorum } from '../quorum.ts';
import { sendBeginQuorumEpoch } from '../rpc/quorum-epochs.ts';
import type { LeaderRecord } from '../raft-api.ts';
import type { LeaderState, ReplicaProgress } from '../role-states.ts';
import { checkQuorumTimeoutMs, OBSERVER_SESSION_MS } from '../timeouts.ts';
import { formatKey, replicaKeyOf, type ReplicaKey, type Voter } from '../voter-set.ts';

/**
 * Becomes leader and starts the epoch with a LEADER_CHANGE record. Also appends the voter set if it is
 * missing from the log or out of date.
 */
export function transitionToLeader(quorum: Quorum): void {
  const { role, nowMs, log, voterHistory, options } = quorum;
  assert(role.name === 'candidate', 'only a candidate can become leader');
  const { timeouts, nodeId } = options;
  const state: LeaderState = {
    name: 'leader',
    epochStartOffset: log.endOffset,
    hasHighWatermark: false,
    grantingVoterIds: role.votes.grantingVoterIds,
    voters: new Map(),
    observers: new Map(),
    fetchedVoters: new Set(),
    checkQuorumDeadlineMs: nowMs + checkQuorumTimeoutMs(timeouts),
    beginQuorumDeadlineMs: nowMs,
    pendingVoterChange: null,
    volatileVoters: null,
    delayedFetches: [],
    resignRequested: false,
  };
  quorum.becomeLeader(state);
  const records: LeaderRecord[] = [
    {
      type: 'LEADER_CHANGE',
      leaderId: nodeId,
      voterIds: quorum.voters.ids,
      grantingVoterIds: state.grantingVoterIds,
      leaderEpoch: quorum.epoch,
    },
  ];
  // A negative offset means that the voter set comes from the bootstrap snapshot, which is never replicated.
  const hasVotersInLog = voterHistory.votersOffset !== null && voterHistory.votersOffset >= 0;
  if (voterHistory.kraftVersion === 0) {
    // A static voter set is not in the log, so voter details are kept in memory for a later upgrade.
    state.volatileVoters = quorum.voters.withUpdatedById(quorum.localVoter);
  } else if (!hasVotersInLog || quorum.voters.needsUpdate(quorum.localVoter)) {
    const voters = quorum.voters.withUpdated(quorum.localVoter);
    assert(voters !== null, 'the leader must be in the voter set that elected it');
    records.push({ type: 'KRAFT_VERSION', kraftVersion: voterHistory.kraftVersion });
    records.push({ type: 'KRAFT_VOTERS', voters: voters.voters });
  }
  quorum.appendControl(records);
  quorum.emit({ type: 'lead', epoch: quorum.epoch, epochStartOffset: state.epochStartOffset });
  syncReplicaStates(quorum, state);
}

/**
 * A leader resigns if required, advances the high watermark, and sends BeginQuorumEpoch to voters that are
 * not fetching.
 */
export function pollLeader(quorum: Quorum): void {
  const { nowMs, options } = quorum;
  const state = quorum.leaderState;
  if (state === null) return;
  if (quorum.isShuttingDown || state.resignRequested || state.checkQuorumDeadlineMs <= nowMs) {
    return quorum.becomeResigned(preferredSuccessors(quorum, state));
  }
  syncReplicaStates(quorum, state);
  maybeAdvanceHighWatermark(quorum, state);
  if (state.beginQuorumDeadlineMs > nowMs) return;
  // Half the fetch timeout, so that a voter can learn of this leader before it starts an election.
  const intervalMs = Math.ceil(options.timeouts.fetchTimeoutMs / 2);
  for (const [voterId, progress] of state.voters) {
    const isNotFetching = progress.lastFetchMs < 0 || nowMs - progress.lastFetchMs >= intervalMs;
    if (voterId !== options.nodeId && isNotFetching) sendBeginQuorumEpoch(quorum, voterId);
  }
  state.beginQuorumDeadlineMs = nowMs + intervalMs;
}

/** Updates the tracked voters and observers to match the latest voter set. */
export function syncReplicaStates(quorum: Quorum, state: LeaderState): void {
  const voters = new Map<number, ReplicaProgress>();
  for (const voter of quorum.voters.voters) {
    const key = replicaKeyOf(voter);
    const previous = state.voters.get(voter.voterId);
    const retained = previous !== undefined && matchesVoterKey(previous.key, key) ? previous : null;
    const observer = state.observers.get(formatKey(key)) ?? null;
    const progress = retained ?? observer ?? newProgress(key);
    progress.key = key;
    state.observers.delete(formatKey(key));
    voters.set(voter.voterId, progress);
  }
  // Removed voters become observers and keep their progress.
  for (const [id, progress] of state.voters) {
    if (voters.get(id) === progress || id === quorum.options.nodeId) continue;
    state.observers.set(formatKey(progress.key), progress);
    state.fetchedVoters.delete(id);
  }
  state.voters = voters;
  const localProgress = voters.get(quorum.options.nodeId);
  // The leader counts toward the majority only with the records that it has flushed.
  if (localProgress !== undefined && quorum.isVoter) localProgress.endOffset = quorum.log.flushedOffset;
  // A sole voter is its own majority, so check-quorum is suspended until another voter is added.
  if (requiredContacts(quorum) === 0) state.checkQuorumDeadlineMs = Infinity;
  else if (state.checkQuorumDeadlineMs === Infinity) {
    state.checkQuorumDeadlineMs = quorum.nowMs + checkQuorumTimeoutMs(quorum.options.timeouts);
  }
}

/** Returns the progress of a replica, registering an observer on its first fetch. */
function getOrCreateProgress(state: LeaderState, key: ReplicaKey): ReplicaProgress {
  const voter = state.voters.get(key.id);
  if (voter !== undefined && matchesVoterKey(voter.key, key)) return voter;
  const observerKey = formatKey(key);
  let observer = state.observers.get(observerKey);
  if (observer === undefined) {
    observer = newProgress(key);
    state.observers.set(observerKey, observer);
  }
  return observer;
}

/** Records that a replica has all records below `fetchOffset`. */
export function recordFetch(quorum: Quorum, state: LeaderState, key: ReplicaKey, fetchOffset: number): void {
  const { nowMs, log } = quorum;
  const progress = getOrCreateProgress(state, key);
  if (fetchOffset >= log.endOffset) {
    progress.lastCaughtUpMs = nowMs;
  } else if (progress.lastFetchLeaderEndOffset > 0 && fetchOffset >= progress.lastFetchLeaderEndOffset) {
    // The replica has reached the log end as of its previous fetch, so it was caught up at that time.
    progress.lastCaughtUpMs = Math.max(progress.lastCaughtUpMs, progress.lastFetchMs);
  }
  progress.lastFetchLeaderEndOffset = log.endOffset;
  progress.lastFetchMs = nowMs;
  progress.endOffset = fetchOffset;
  recordContact(quorum, state, key);
  maybeAdvanceHighWatermark(quorum, state);
}

/** Records contact with a voter, and resets the check-quorum timer once a majority has been in contact. */
export function recordContact(quorum: Quorum, state: LeaderState, key: ReplicaKey): void {
  const voter = state.voters.get(key.id);
  if (voter === undefined || !matchesVoterKey(voter.key, key) || key.id === quorum.options.nodeId) return;
  state.fetchedVoters.add(key.id);
  if (state.fetchedVoters.size < requiredContacts(quorum)) return;
  state.fetchedVoters.clear();
  state.checkQuorumDeadlineMs = quorum.nowMs + checkQuorumTimeoutMs(quorum.options.timeouts);
}

/**
 * Advances the high watermark to the offset that is durable on a majority of voters, provided that it is past
 * the epoch start. Records from earlier epochs are committed only together with one from the current epoch
 * (Raft paper, section 5.4.2).
 */
function maybeAdvanceHighWatermark(quorum: Quorum, state: LeaderState): void {
  const endOffsets = [...state.voters.values()].map(({ endOffset }) => endOffset).sort((a, b) => b - a);
  const majorityOffset = endOffsets[Math.floor(endOffsets.length / 2)];
  if (majorityOffset === undefined || majorityOffset <= state.epochStartOffset) return;
  const offset = Math.min(majorityOffset, quorum.log.endOffset);
  const hasAdvanced = quorum.advanceHighWatermark(offset);
  if (!hasAdvanced && state.hasHighWatermark) return;
  state.hasHighWatermark = true;
  if (!quorum.isVoter && (quorum.voterHistory.votersOffset ?? -1) < quorum.highWatermark) {
    // This node's removal from the voter set is now committed.
    state.resignRequested = true;
  }
}

/** Evicts observers that have not fetched within `OBSERVER_SESSION_MS`. */
export function expireObservers(quorum: Quorum, state: LeaderState): void {
  for (const [observerKey, { lastFetchMs }] of state.observers) {
    if (quorum.nowMs - lastFetchMs >= OBSERVER_SESSION_MS) state.observers.delete(observerKey);
  }
}

/** The number of other voters that the leader needs for a majority. */
function requiredContacts(quorum: Quorum): number {
  return quorum.voters.majority - (quorum.isVoter ? 1 : 0);
}

/** Returns the other voters, the most up-to-date first. */
function preferredSuccessors(quorum: Quorum, state: LeaderState): ReplicaKey[] {
  return [...state.voters.values()]
    .filter(({ key }) => key.id !== quorum.options.nodeId)
    .sort((a, b) => b.endOffset - a.endOffset || a.key.id - b.key.id)
    .map(({ key }) => key);
}

/** An entry without a directory ID matches any directory of that node. */
function matchesVoterKey(entry: ReplicaKey, key: ReplicaKey): boolean {
  return entry.id === key.id && (entry.directoryId === ZERO_UUID || entry.directoryId === key.directoryId);
}

function newProgress(key: ReplicaKey): ReplicaProgress {
  return {
    key,
    endOffset: -1,
    lastFetchMs: -1,
    lastCaughtUpMs: -1,
    lastFetchLeaderEndOffset: -1,
  };
}

/**
 * Upgrades kraft.version to 1 by appending the voter set, including the details that each voter has reported.
 * @returns NONE if the upgrade was appended, was already done, or passed validation
 */
export function upgradeKraftVersion(
  quorum: Quorum,
  kraftVersion: number,
  validateOnly: boolean,
): { readonly errorCode: ErrorCode; readonly errorMessage: string | null } {
  const state = quorum.leaderState;
  if (state === null) return { errorCode: ErrorCode.NOT_CONTROLLER, errorMessage: null };
  const { voterHistory } = quorum;
  if (voterHistory.kraftVersion === kraftVersion) return { errorCode: ErrorCode.NONE, errorMessage: null };
  const reject = (reason: string) => ({
    errorCode: ErrorCode.INVALID_UPDATE_VERSION,
    errorMessage: `Cannot update kraft.version from ${voterHistory.kraftVersion} to ${kraftVersion}: ${reason}`,
  });
  if (kraftVersion < voterHistory.kraftVersion) return reject('downgrades are not supported');
  if (kraftVersion < MIN_KRAFT_VERSION || kraftVersion > MAX_KRAFT_VERSION)
    return reject('the version is not supported');
  const voters: readonly Voter[] = state.volatileVoters?.voters ?? [];
  const unreported = voters.filter((voter) => voter.voterDirectoryId === ZERO_UUID);
  const unsupported = voters.filter((voter) => voter.maxSupportedVersion < kraftVersion);
  if (voters.length === 0 || unreported.length > 0 || unsupported.length > 0) {
    const ids = [...unreported, ...unsupported].map(({ voterId }) => voterId).join(', ');
    return reject(`voters ${ids} have not reported support for it`);
  }
  if (validateOnly) return { errorCode: ErrorCode.NONE, errorMessage: null };
  quorum.appendControl([
    { type: 'KRAFT_VERSION', kraftVersion },
    { type: 'KRAFT_VOTERS', voters },
  ]);
  state.volatileVoters = null;
  syncReplicaStates(quorum, state);
  return { errorCode: ErrorCode.NONE, errorMessage: null };
}
