import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { handleDescribeQuorum } from './rpc/describe-quorum.ts';
import { handleFetch, failDelayedFetches, completeDelayedFetches } from './rpc/fetch-handler.ts';
import { handleFetchResponse } from './rpc/fetcher.ts';
import type { SnapshotInfo } from './log-state.ts';
import { handleBeginQuorumEpoch, handleEndQuorumEpoch, handleEpochResponse } from './rpc/quorum-epochs.ts';
import { Quorum } from './quorum.ts';
import type {
  FetchedBatch,
  FrozenSnapshot,
  RaftApis,
  RaftEffect,
  RaftOptions,
  RaftRequest,
  RaftInitialState,
  UpgradeOutcome,
} from './raft-api.ts';
import type { SentRequest } from './request-manager.ts';
import { pollCandidate } from './roles/candidate.ts';
import { pollFollower } from './roles/follower.ts';
import { pollLeader, upgradeKraftVersion } from './roles/leader.ts';
import { pollProspective } from './roles/prospective.ts';
import { pollResigned } from './roles/resigned.ts';
import { pollUnattached } from './roles/unattached.ts';
import { leaderNodeEndpoints, type CommonResponseResult } from './rpc/message-validation.ts';
import type { RoleName } from './role-states.ts';
import { handleFetchSnapshotResponse, handleSnapshotFrozen } from './rpc/snapshot-fetcher.ts';
import { handleFetchSnapshot } from './rpc/fetch-snapshot-handler.ts';
import {
  handleAddVoter,
  handleRemoveVoter,
  handleUpdateVoter,
  handleApiVersionsResponse,
  failPendingVoterChange,
  maybeCompleteVoterChange,
} from './rpc/voter-change-handlers.ts';
import type { QuorumInfo } from './voter-history.ts';
import type { VoterSet } from './voter-set.ts';
import { handleAutoJoinResponse, handleUpdateVoterResponse } from './rpc/voter-change-requests.ts';
import { handleVote, handleVoteResponse } from './rpc/votes.ts';

/** Upper bound on the role transitions that a single event can trigger. */
const MAX_TRANSITIONS_PER_EVENT = 8;

/**
 * KRaft consensus as a pure state machine (KIP-595, KIP-630, KIP-853, KIP-996). It has no clock, performs no
 * I/O and never sees record bytes. Each node has one machine, and a driver feeds it events and executes its
 * effects. The roles and their transitions are described in `role-states.ts`.
 *
 * **Events.** The constructor and every method that takes `nowMs` (monotonic time) is an event. After each
 * event the driver must execute everything returned by `takeEffects()`, in order, and arrange for `tick` to
 * be called at `nextDeadlineMs`, or immediately if that time has passed.
 *
 *     tick                 time has passed
 *     onRequest            a request arrived; exactly one `respond` effect follows, now or later
 *     onResponse           a `send` received a response; `batches` are the valid batches of a Fetch response
 *     onRequestFailed      a `send` received no response: BROKER_NOT_AVAILABLE if the connection failed,
 *                          REQUEST_TIMED_OUT on a timeout, UNSUPPORTED_VERSION if the peer lacks `minVersion`
 *     append               the controller appends records; allowed only on the leader
 *     onFlushed            the `flush` with this ticket is durable
 *     onElectionPersisted  the `persist-election` with this ticket is durable
 *     onWriteFailed        an append failed; the log is intact up to `endOffset` and ends there
 *     onSnapshotFrozen     the `freeze-snapshot` completed; null if the snapshot is unusable
 *     onSnapshotWritten    this node wrote a snapshot
 *     onLogStartAdvanced   a log prefix covered by a snapshot was deleted
 *     resign, shutdown, upgradeKraftVersion
 *
 * **Effects.** Effects on the log (appends, including those reserved by `append`, flushes, truncations and
 * snapshot installs) and on a snapshot download may complete asynchronously, but must be applied in order.
 * Messages need not wait for them. The machine assumes that these effects succeed, so its view of the log
 * runs ahead of the disk. It holds back any message that depends on state that is not yet durable.
 *
 *     persist-election  durably write `quorum-state`, then call `onElectionPersisted`; a newer state may
 *                       replace one that is still queued, in which case only the newer ticket is reported
 *     append-control    append a control batch at `baseOffset` in `epoch`
 *     append-fetched    append the batches `baseOffset..endOffset` from the response `correlationId`; the
 *                       driver keeps a response's bytes until it has taken that event's effects
 *     flush             make all records below `endOffset` durable, then call `onFlushed`; only one flush is
 *                       in flight at a time, except after a truncation or snapshot install
 *     truncate          remove all records at or above `endOffset`
 *     begin-snapshot    create a file for snapshot `id`
 *     write-snapshot    write the bytes of the response `correlationId` at `position`
 *     freeze-snapshot   make the file durable and read its header, then call `onSnapshotFrozen`
 *     install-snapshot  load the snapshot and replace the entire log, which restarts at its end offset
 *     discard-snapshot  delete the downloaded file
 *     send              send a request in a mutually supported version of at least `minVersion`, then call
 *                       `onResponse` or `onRequestFailed`
 *     respond           send a response, first reading `records` (at least one full batch) or `snapshot`
 *     high-watermark    all records below `offset` are committed; they may be published once the earlier log
 *                       effects have completed
 *     leader            the leader or epoch changed; the leader is -1 if unknown
 *     lead              this node is the leader and `append` may be called; all earlier records are committed
 *                       and can be replayed once the high watermark passes `epochStartOffset`
 *     stop-leading      this node lost leadership; its appends above the high watermark may be lost
 *     warn              log a warning
 *     fatal             committed data was or would be lost, and the machine has stopped; stop the node
 *
 * After a restart, the driver creates a new machine from the state on disk (`RaftInitialState`). Writes that
 * were not yet durable may or may not have survived.
 */
export class RaftMachine {
  readonly #quorum: Quorum;

  constructor(options: RaftOptions, initialState: RaftInitialState, nowMs: number) {
    this.#quorum = new Quorum(options, initialState, nowMs);
    this.#pollUntilStable();
  }

  get role(): RoleName {
    return this.#quorum.role.name;
  }

  get epoch(): number {
    return this.#quorum.epoch;
  }

  /** The candidate that this node voted for in the current epoch, or -1. */
  get votedId(): number {
    return this.#quorum.vote?.id ?? -1;
  }

  /** The leader of the current epoch, or -1 if unknown. */
  get leaderId(): number {
    return this.#quorum.leaderId;
  }

  /** The leader's controller listener, or null if unknown. */
  get leaderAddress(): { readonly host: string; readonly port: number } | null {
    return leaderNodeEndpoints(this.#quorum)[0] ?? null;
  }

  /** -1 if unknown. */
  get highWatermark(): number {
    return this.#quorum.highWatermark;
  }

  /** The largest high watermark reported by a leader since startup, or -1. May exceed the log end offset. */
  get leaderHighWatermark(): number {
    return this.#quorum.leaderHighWatermark;
  }

  /** Whether this node is not the leader and is not waiting for any voter to acknowledge its resignation. */
  get hasHandedOver(): boolean {
    const { role } = this.#quorum;
    return role.name !== 'leader' && (role.name !== 'resigned' || role.unacknowledged.size === 0);
  }

  /** Includes appends that have not been written yet. */
  get logEndOffset(): number {
    return this.#quorum.log.endOffset;
  }

  /** 0 if there is no snapshot. */
  get latestSnapshotEndOffset(): number {
    return this.#quorum.log.latestSnapshot?.endOffset ?? 0;
  }

  get logStartOffset(): number {
    return this.#quorum.log.startOffset;
  }

  /** `offset` must be in the log. */
  epochAt(offset: number): number {
    return this.#quorum.log.epochAt(offset);
  }

  /** Whether this node is the leader and has other voters or observers. */
  get hasFollowers(): boolean {
    const { leaderState, voters } = this.#quorum;
    return leaderState !== null && (leaderState.observers.size > 0 || !voters.isOnlyVoter(this.#quorum.key));
  }

  /**
   * Whether this node is the leader, has fetched from the leader within the fetch timeout, or is freezing a
   * snapshot that it has just fetched.
   */
  hasLeaderContact(nowMs: number): boolean {
    const { role } = this.#quorum;
    if (role.name !== 'follower') return role.name === 'leader';
    return role.download?.isFreezing === true || (role.hasFetched && nowMs < role.fetchDeadlineMs);
  }

  /** The offset after the latest change of the voter set, or 0 if the log has none. */
  get votersEndOffset(): number {
    return (this.#quorum.voterHistory.votersOffset ?? -1) + 1;
  }

  get isOnlyVoter(): boolean {
    return this.#quorum.isVoter && this.#quorum.voters.isOnlyVoter(this.#quorum.key);
  }

  get isVoter(): boolean {
    return this.#quorum.isVoter;
  }

  /** The latest voter set, which may be uncommitted. */
  get voters(): VoterSet {
    return this.#quorum.voters;
  }

  get kraftVersion(): number {
    return this.#quorum.voterHistory.kraftVersion;
  }

  /** Returns the kraft.version and voters for the header of a snapshot that ends at `endOffset`. */
  quorumInfoAt(endOffset: number): QuorumInfo {
    return this.#quorum.voterHistory.at(endOffset - 1);
  }

  /** The fatal error that stopped the machine, or null while it is running. */
  get failure(): string | null {
    return this.#quorum.failure;
  }

  /** When `tick` must next be called, or Infinity if nothing is scheduled. */
  get nextDeadlineMs(): number {
    const { role, nowMs, requests, failure, fetchResumeMs } = this.#quorum;
    if (failure !== null) return Infinity;
    let deadlineMs = requests.nextDeadlineMs(nowMs);
    const consider = (candidateMs: number): void => {
      deadlineMs = Math.min(deadlineMs, Math.max(candidateMs, nowMs));
    };
    if (fetchResumeMs > nowMs) consider(fetchResumeMs);
    switch (role.name) {
      case 'leader':
        consider(role.checkQuorumDeadlineMs);
        consider(role.beginQuorumDeadlineMs);
        consider(role.pendingVoterChange?.deadlineMs ?? Infinity);
        for (const delayed of role.delayedFetches) consider(delayed.deadlineMs);
        break;
      case 'follower':
        if (this.#quorum.isShuttingDown) break;
        if (role.download?.isFreezing === true) {
          if (role.download.nextKeepAliveMs > nowMs) consider(role.download.nextKeepAliveMs);
        } else if (this.#quorum.canStartElection) consider(role.fetchDeadlineMs);
        if (role.updateVoterDeadlineMs > nowMs) consider(role.updateVoterDeadlineMs);
        break;
      default:
        if (!this.#quorum.isShuttingDown) consider(role.electionDeadlineMs);
    }
    return deadlineMs;
  }

  get flushedOffset(): number {
    return this.#quorum.log.flushedOffset;
  }

  takeEffects(): RaftEffect[] {
    return this.#quorum.takeEffects();
  }

  tick(nowMs: number): void {
    this.#processEvent(nowMs, () => undefined);
  }

  /** @param wallClockOffsetMs wall-clock time minus monotonic time, for the timestamps in DescribeQuorum */
  onRequest(request: RaftRequest, nowMs: number, wallClockOffsetMs = 0): void {
    this.#processEvent(nowMs, () => this.#handleRequest(request, wallClockOffsetMs));
  }

  onResponse(
    correlationId: number,
    body: RaftApis[keyof RaftApis]['response'],
    batches: readonly FetchedBatch[],
    nowMs: number,
  ): void {
    this.#processEvent(nowMs, () => {
      const sent = this.#quorum.requests.complete(correlationId);
      // The request was abandoned by a role transition, or replaced after a timeout.
      if (sent === null) return;
      this.#quorum.requests.setUnresponsive(sent.destination, false);
      if (body.errorCode === ErrorCode.INCONSISTENT_CLUSTER_ID) this.#warnClusterIdMismatch(sent);
      const result = this.#handleResponse(sent, body, batches);
      // Back off if a bootstrap server did not lead to a transition, as happens while there is no leader.
      const foundNoLeader = sent.destination.kind === 'bootstrap' && this.#quorum.role === sent.role;
      if (result === 'failed' || foundNoLeader) this.#quorum.requests.backOff(sent.destination, nowMs);
    });
  }

  onRequestFailed(correlationId: number, errorCode: ErrorCode, nowMs: number): void {
    this.#processEvent(nowMs, () => {
      const quorum = this.#quorum;
      const sent = quorum.requests.complete(correlationId);
      if (sent === null) return;
      quorum.requests.setUnresponsive(sent.destination, errorCode === ErrorCode.REQUEST_TIMED_OUT);
      if (sent.apiKey === ApiKey.API_VERSIONS) handleApiVersionsResponse(quorum, correlationId, null);
      if (errorCode === ErrorCode.UNSUPPORTED_VERSION) {
        // This voter predates KIP-996, so skip the pre-vote and start a regular election.
        if (sent.apiKey === ApiKey.VOTE && quorum.role === sent.role && quorum.role.name === 'prospective') {
          if (quorum.recovery?.maySupportSelf(quorum) ?? true) return quorum.becomeCandidate();
        }
        // This leader predates KIP-853, so retrying would be pointless.
        if (sent.apiKey === ApiKey.UPDATE_RAFT_VOTER && quorum.role.name === 'follower') {
          quorum.role.hasUpdatedLeader = true;
          return;
        }
      }
      const { role } = quorum;
      const isUnreachable = errorCode === ErrorCode.BROKER_NOT_AVAILABLE && sent.destination.kind === 'node';
      // A failed connection suggests that the leader is down, so do not wait for the fetch timeout.
      if (isUnreachable && role === sent.role && role.name === 'follower' && role.canTimeOutEarly)
        role.fetchDeadlineMs = nowMs;
      // A shutdown does not wait to notify a voter that is not running.
      if (isUnreachable && role.name === 'resigned' && quorum.isShuttingDown)
        role.unacknowledged.delete(sent.destination.id);
      quorum.requests.backOff(sent.destination, nowMs);
    });
  }

  /**
   * Reserves `count` offsets in the current epoch for the controller's records.
   * @returns the base offset, or -1 if the machine has stopped after a fatal error
   */
  append(count: number, nowMs: number): number {
    let baseOffset = -1;
    this.#processEvent(nowMs, () => {
      assert(this.#quorum.leaderState !== null, 'only the leader can append');
      baseOffset = this.#quorum.log.append(this.#quorum.epoch, count);
    });
    return baseOffset;
  }

  onFlushed(ticket: number, nowMs: number): void {
    this.#processEvent(nowMs, () => this.#quorum.onFlushed(ticket));
  }

  onElectionPersisted(ticket: number, nowMs: number): void {
    this.#processEvent(nowMs, () => this.#quorum.onElectionPersisted(ticket));
  }

  onWriteFailed(endOffset: number, nowMs: number): void {
    this.#processEvent(nowMs, () => {
      if (endOffset < this.#quorum.log.endOffset) this.#quorum.discardUnwritten(endOffset);
    });
  }

  onSnapshotFrozen(frozen: FrozenSnapshot | null, nowMs: number): void {
    this.#processEvent(nowMs, () => handleSnapshotFrozen(this.#quorum, frozen));
  }

  onSnapshotWritten(snapshot: SnapshotInfo, nowMs: number): void {
    this.#processEvent(nowMs, () => {
      assert(
        snapshot.id.endOffset <= this.#quorum.highWatermark,
        'a snapshot must contain only committed records',
      );
      this.#quorum.log.addSnapshot(snapshot);
      this.#quorum.voterHistory.prune(snapshot.id.endOffset);
    });
  }

  onLogStartAdvanced(startOffset: number, nowMs: number): void {
    this.#processEvent(nowMs, () => this.#quorum.log.advanceStartOffset(startOffset));
  }

  /** Resigns if this node is still the leader of `epoch`. */
  resign(epoch: number, nowMs: number): void {
    this.#processEvent(nowMs, () => {
      const { leaderState } = this.#quorum;
      if (leaderState !== null && this.#quorum.epoch === epoch) leaderState.resignRequested = true;
    });
  }

  /** Starts a graceful shutdown. From now on the machine only hands over leadership. */
  shutdown(nowMs: number): void {
    this.#processEvent(nowMs, () => {
      this.#quorum.isShuttingDown = true;
    });
  }

  /** Upgrades kraft.version (KIP-853) by appending control records, unless `validateOnly` is set. */
  upgradeKraftVersion(kraftVersion: number, validateOnly: boolean, nowMs: number): UpgradeOutcome {
    let outcome: UpgradeOutcome = { errorCode: ErrorCode.NOT_CONTROLLER, errorMessage: null };
    this.#processEvent(nowMs, () => {
      outcome = upgradeKraftVersion(this.#quorum, kraftVersion, validateOnly);
    });
    return outcome;
  }

  /** Asserts the invariants that hold between events. */
  checkInvariants(): void {
    this.#quorum.checkInvariants();
  }

  #warnClusterIdMismatch({ destination: { host, port } }: SentRequest): void {
    const { clusterId } = this.#quorum.options;
    this.#quorum.warn(
      'Peer belongs to a different cluster; compare cluster.id in meta.properties on both nodes. If the IDs ' +
        'match, controllers were formatted again or restored from a backup; see docs/guides/recovery.md',
      { event: 'raft.cluster_id_mismatch', peer: `${host}:${port}`, localClusterId: clusterId },
    );
  }

  #processEvent(nowMs: number, event: () => void): void {
    const quorum = this.#quorum;
    if (quorum.failure !== null) return;
    assert(nowMs >= quorum.nowMs, 'time must not go backward');
    quorum.nowMs = nowMs;
    event();
    quorum.updateMembership();
    this.#pollUntilStable();
  }

  /** Polls the current role until there are no more transitions. */
  #pollUntilStable(): void {
    const quorum = this.#quorum;
    for (let i = 0; quorum.failure === null; i++) {
      assert(i < MAX_TRANSITIONS_PER_EVENT, 'too many role transitions in one event');
      const { role } = quorum;
      this.#poll();
      for (const state of quorum.endedLeaderStates.splice(0)) {
        failDelayedFetches(quorum, state);
        failPendingVoterChange(quorum, state);
      }
      if (quorum.role === role) break;
    }
    if (quorum.failure === null) quorum.requestFlush();
  }

  #poll(): void {
    const quorum = this.#quorum;
    switch (quorum.role.name) {
      case 'leader':
        // A removed leader resigns once its removal is committed, so respond to the removal request first.
        if (quorum.leaderState !== null) maybeCompleteVoterChange(quorum, quorum.leaderState);
        pollLeader(quorum);
        // Polling may have advanced the high watermark, which can complete pending requests.
        if (quorum.leaderState !== null) {
          maybeCompleteVoterChange(quorum, quorum.leaderState);
          completeDelayedFetches(quorum, quorum.leaderState);
        }
        return;
      case 'follower':
        return pollFollower(quorum);
      case 'candidate':
        return pollCandidate(quorum);
      case 'prospective':
        return pollProspective(quorum);
      case 'unattached':
        return pollUnattached(quorum);
      case 'resigned':
        return pollResigned(quorum);
    }
  }

  #handleRequest(request: RaftRequest, wallClockOffsetMs: number): void {
    const quorum = this.#quorum;
    switch (request.apiKey) {
      case ApiKey.FETCH:
        return handleFetch(quorum, request as RaftRequest<typeof ApiKey.FETCH>);
      case ApiKey.VOTE:
        return handleVote(quorum, request as RaftRequest<typeof ApiKey.VOTE>);
      case ApiKey.BEGIN_QUORUM_EPOCH:
        return handleBeginQuorumEpoch(quorum, request as RaftRequest<typeof ApiKey.BEGIN_QUORUM_EPOCH>);
      case ApiKey.END_QUORUM_EPOCH:
        return handleEndQuorumEpoch(quorum, request as RaftRequest<typeof ApiKey.END_QUORUM_EPOCH>);
      case ApiKey.DESCRIBE_QUORUM:
        return handleDescribeQuorum(
          quorum,
          request as RaftRequest<typeof ApiKey.DESCRIBE_QUORUM>,
          wallClockOffsetMs,
        );
      case ApiKey.FETCH_SNAPSHOT:
        return handleFetchSnapshot(quorum, request as RaftRequest<typeof ApiKey.FETCH_SNAPSHOT>);
      case ApiKey.ADD_RAFT_VOTER:
        return handleAddVoter(quorum, request as RaftRequest<typeof ApiKey.ADD_RAFT_VOTER>);
      case ApiKey.REMOVE_RAFT_VOTER:
        return handleRemoveVoter(quorum, request as RaftRequest<typeof ApiKey.REMOVE_RAFT_VOTER>);
      case ApiKey.UPDATE_RAFT_VOTER:
        return handleUpdateVoter(quorum, request as RaftRequest<typeof ApiKey.UPDATE_RAFT_VOTER>);
    }
  }

  #handleResponse(
    sent: SentRequest,
    body: RaftApis[keyof RaftApis]['response'],
    batches: readonly FetchedBatch[],
  ): CommonResponseResult {
    const quorum = this.#quorum;
    switch (sent.apiKey) {
      case ApiKey.FETCH:
        return handleFetchResponse(quorum, sent, body as RaftApis[typeof ApiKey.FETCH]['response'], batches);
      case ApiKey.API_VERSIONS:
        handleApiVersionsResponse(
          quorum,
          sent.correlationId,
          body as RaftApis[typeof ApiKey.API_VERSIONS]['response'],
        );
        return 'done';
      case ApiKey.VOTE:
        return handleVoteResponse(quorum, sent, body as RaftApis[typeof ApiKey.VOTE]['response']);
      case ApiKey.BEGIN_QUORUM_EPOCH:
      case ApiKey.END_QUORUM_EPOCH:
        return handleEpochResponse(
          quorum,
          sent,
          body as RaftApis[typeof ApiKey.BEGIN_QUORUM_EPOCH]['response'],
        );
      case ApiKey.FETCH_SNAPSHOT:
        return handleFetchSnapshotResponse(
          quorum,
          sent,
          body as RaftApis[typeof ApiKey.FETCH_SNAPSHOT]['response'],
        );
      case ApiKey.ADD_RAFT_VOTER:
      case ApiKey.REMOVE_RAFT_VOTER:
        return handleAutoJoinResponse((body as RaftApis[typeof ApiKey.ADD_RAFT_VOTER]['response']).errorCode);
      case ApiKey.UPDATE_RAFT_VOTER:
        return handleUpdateVoterResponse(
          quorum,
          body as RaftApis[typeof ApiKey.UPDATE_RAFT_VOTER]['response'],
        );
      // The machine never sends this request.
      case ApiKey.DESCRIBE_QUORUM:
        return 'done';
    }
  }
}
