import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { handleDescribeQuorum } from './describing.ts';
import { handleFetch, refuseWaiting, serveWaiting } from './fetch-serving.ts';
import { readFetchAnswer } from './fetching.ts';
import type { SnapshotFact } from './log-state.ts';
import { handleBeginQuorumEpoch, handleEndQuorumEpoch, readEpochAnswer } from './quorum-epochs.ts';
import { Quorum } from './quorum.ts';
import type {
  FetchedBatch,
  FrozenSnapshot,
  RaftApis,
  RaftEffect,
  RaftOptions,
  RaftRequest,
  RaftStart,
  UpgradeOutcome,
} from './raft-api.ts';
import type { SentRequest } from './requests.ts';
import { pollCandidate } from './roles/candidate.ts';
import { pollFollower } from './roles/follower.ts';
import { pollLeader, upgradeKraftVersion } from './roles/leader.ts';
import { pollProspective } from './roles/prospective.ts';
import { pollResigned } from './roles/resigned.ts';
import { pollUnattached } from './roles/unattached.ts';
import { leaderNode, type Reading } from './checks.ts';
import type { RoleName } from './role-states.ts';
import { readSnapshotAnswer, snapshotFrozen } from './snapshot-fetching.ts';
import { handleFetchSnapshot } from './snapshot-serving.ts';
import {
  handleAddVoter,
  handleRemoveVoter,
  handleUpdateVoter,
  readVersionsAnswer,
  refuseChange,
  settleChange,
} from './voter-changes.ts';
import type { QuorumFacts } from './voter-history.ts';
import type { VoterSet } from './voter-set.ts';
import { readJoinAnswer, readUpdateAnswer } from './voter-requests.ts';
import { handleVote, readVoteAnswer } from './votes.ts';

/** Upper bound on the role transitions that a single event can trigger. */
const MAX_ROLES_PER_EVENT = 8;

/**
 * KRaft's consensus as a pure state machine (KIP-595, 630, 853, 996): no clock, no I/O, no bytes of the log.
 * One of these per node; a driver feeds it events and carries out its effects. The roles and their
 * transitions are in `role-states.ts`.
 *
 * **Events.** Every method that takes `nowMs` (monotonic milliseconds, never falling) is one. After each, the
 * driver calls `takeEffects()` and carries out all of it, in order, and sees to it that `tick` is called at
 * `nextDeadlineMs` (at once when that has passed; the construction counts as an event).
 *
 *     tick(nowMs)                         time has passed
 *     request(request, nowMs)             a request arrived; answered by an `answer` with its requestId, now or later, once
 *     response(id, body, batches, nowMs)  the answer to the `send` with this correlationId; `batches` are the whole batches of a Fetch answer
 *     failed(id, errorCode, nowMs)        that `send` got none: BROKER_NOT_AVAILABLE when nobody listens there, REQUEST_TIMED_OUT when it is silent, UNSUPPORTED_VERSION when the peer does not speak `minVersion`
 *     append(count, nowMs)                the controller appends `count` records; only while leading
 *     flushed(ticket, nowMs)              the `flush` of this ticket is durable
 *     electionPersisted(ticket, nowMs)    the `persist-election` of this ticket is durable
 *     writeFailed(endOffset, nowMs)       an append could not be written; the log ends at `endOffset`, all of which is whole
 *     snapshotFrozen(frozen, nowMs)       the `freeze-snapshot` is done (null: it is not a usable snapshot)
 *     snapshotWritten(fact, nowMs)        the node wrote a snapshot of its own
 *     logStartMoved(startOffset, nowMs)   records before it were dropped; a snapshot holds them
 *     resign(epoch, nowMs), shutdown(nowMs), upgradeKraftVersion(…)
 *
 * **Effects** are carried out in the order in which they come. Those on the log (`append-control`,
 * `append-fetched`, what `append` reserved, `flush`, `truncate`, `install-snapshot`) and on the snapshot
 * under way (`begin-`, `write-`, `freeze-`, `discard-snapshot`) may take their time, but go one after the
 * other, as through a queue; messages need not wait for them. The machine already reckons with their outcome:
 * its log is what the log will be. What must be durable before something is told the machine sees to itself:
 *
 *     persist-election  write `quorum-state`, durably, then call electionPersisted. Later ones may replace earlier ones that are not written yet; then
 *                       only the last ticket is reported. Messages that tell of a state not yet durable are held back in the machine.
 *     append-control    a control batch of the leader, at `baseOffset`, in `epoch`
 *     append-fetched    the batches `baseOffset..endOffset` of the answer `correlationId`; bytes of an answer are kept until the effects of its event are read
 *     flush             make all below `endOffset` durable, after what was appended before; then call flushed. One at a time, so that appends share it;
 *                       a second one may come while the first is under way only after a truncate or install.
 *     truncate          cut everything at or past `endOffset`
 *     begin-snapshot    a new file for `id`; `write-snapshot` puts the bytes of the answer `correlationId` at `position`
 *     freeze-snapshot   make it durable and whole, read its header records, call snapshotFrozen; not installed yet
 *     install-snapshot  it replaces the whole log, which goes on at its end offset; load it
 *     discard-snapshot  delete the unfinished file
 *     send              encode in a version >= minVersion that both know, send to the destination; then call response or failed with its correlationId
 *     answer            encode, with `records` read from the log now (whole batches, at least one, within the bounds) or `snapshot` bytes where asked for, and send
 *     high-watermark    all below is committed: publish, answer; once the work on the log before it is done, which it may run ahead of
 *     leader            who leads which epoch now; -1 for nobody known
 *     lead              this node leads: `append` may be called. The controller should wait until the high watermark is past `epochStartOffset`: then all that came
 *                       before is committed and can be replayed
 *     stop-leading      it does no more; what was appended in that epoch and is above the high watermark may be lost
 *     warn              a line for the log
 *     fatal             the machine has stopped for good: committed data was or would be lost. Stop the node and say why.
 *
 * A node that restarts is a new machine made of what its files say (`RaftStart`); what was not durable may or
 * may not be there.
 */
export class RaftMachine {
  readonly #quorum: Quorum;

  constructor(options: RaftOptions, start: RaftStart, nowMs: number) {
    this.#quorum = new Quorum(options, start, nowMs);
    this.#settle();
  }

  get role(): RoleName {
    return this.#quorum.role.name;
  }

  get epoch(): number {
    return this.#quorum.epoch;
  }

  /** The leader of the current epoch, or -1 if unknown. */
  get leaderId(): number {
    return this.#quorum.leaderId;
  }

  /** The leader's controller listener, or null if unknown. */
  get leaderAddress(): { readonly host: string; readonly port: number } | null {
    return leaderNode(this.#quorum)[0] ?? null;
  }

  /** -1 if unknown. */
  get highWatermark(): number {
    return this.#quorum.highWatermark;
  }

  /** The largest high watermark reported by a leader since startup, or -1. May exceed the log end offset. */
  get toldHighWatermark(): number {
    return this.#quorum.toldHighWatermark;
  }

  /** Whether this node is not the leader and every voter has acknowledged its resignation, if any. */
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
  get isFollowed(): boolean {
    const { leading, voters } = this.#quorum;
    return leading !== null && (leading.observers.size > 0 || !voters.isOnlyVoter(this.#quorum.key));
  }

  /** Whether this node is the leader, or has fetched from the leader within the fetch timeout. */
  hasLeaderContact(nowMs: number): boolean {
    const { role } = this.#quorum;
    if (role.name !== 'follower') return role.name === 'leader';
    return role.download?.isFreezing === true || (role.hasFetched && nowMs < role.fetchDeadlineMs);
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
    return this.#quorum.history.kraftVersion;
  }

  /** Returns the kraft.version and voters for the header of a snapshot that ends at `endOffset`. */
  quorumAt(endOffset: number): QuorumFacts {
    return this.#quorum.history.at(endOffset - 1);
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
    const next = (atMs: number): void => {
      deadlineMs = Math.min(deadlineMs, Math.max(atMs, nowMs));
    };
    if (fetchResumeMs > nowMs) next(fetchResumeMs);
    switch (role.name) {
      case 'leader':
        next(role.checkQuorumDeadlineMs);
        next(role.beginQuorumDeadlineMs);
        next(role.change?.deadlineMs ?? Infinity);
        for (const waiter of role.waiting) next(waiter.deadlineMs);
        break;
      case 'follower':
        if (this.#quorum.isShuttingDown) break;
        if (role.download?.isFreezing === true) {
          if (role.download.nextContactMs > nowMs) next(role.download.nextContactMs);
        } else if (this.#quorum.mayStand) next(role.fetchDeadlineMs);
        if (role.updateVoterDeadlineMs > nowMs) next(role.updateVoterDeadlineMs);
        break;
      default:
        if (!this.#quorum.isShuttingDown) next(role.electionDeadlineMs);
    }
    return deadlineMs;
  }

  takeEffects(): RaftEffect[] {
    return this.#quorum.takeEffects();
  }

  tick(nowMs: number): void {
    this.#on(nowMs, () => undefined);
  }

  /** @param wallClockOffsetMs wall-clock time minus monotonic time, for the timestamps in DescribeQuorum */
  request(request: RaftRequest, nowMs: number, wallClockAheadMs = 0): void {
    this.#on(nowMs, () => this.#handle(request, wallClockAheadMs));
  }

  response(
    correlationId: number,
    body: RaftApis[keyof RaftApis]['response'],
    batches: readonly FetchedBatch[],
    nowMs: number,
  ): void {
    this.#on(nowMs, () => {
      const sent = this.#quorum.requests.take(correlationId);
      if (sent === null) return;
      this.#quorum.requests.setSilent(sent.destination, false);
      if (body.errorCode === ErrorCode.INCONSISTENT_CLUSTER_ID) this.#warnOfCluster(sent);
      const reading = this.#read(sent, body, batches);
      // Back off if a bootstrap server did not lead to a transition, as happens while there is no leader.
      const isNoHelp = sent.destination.kind === 'bootstrap' && this.#quorum.role === sent.role;
      if (reading === 'failed' || isNoHelp) this.#quorum.requests.failed(sent.destination, nowMs);
    });
  }

  failed(correlationId: number, errorCode: ErrorCode, nowMs: number): void {
    this.#on(nowMs, () => {
      const quorum = this.#quorum;
      const sent = quorum.requests.take(correlationId);
      if (sent === null) return;
      quorum.requests.setSilent(sent.destination, errorCode === ErrorCode.REQUEST_TIMED_OUT);
      if (sent.apiKey === ApiKey.API_VERSIONS) readVersionsAnswer(quorum, correlationId, null);
      if (errorCode === ErrorCode.UNSUPPORTED_VERSION) {
        // This voter predates KIP-996, so skip the pre-vote and start a regular election.
        if (sent.apiKey === ApiKey.VOTE && quorum.role === sent.role && quorum.role.name === 'prospective') {
          return quorum.becomeCandidate();
        }
        if (sent.apiKey === ApiKey.UPDATE_RAFT_VOTER && quorum.role.name === 'follower') {
          quorum.role.hasUpdatedLeader = true;
          return;
        }
      }
      const { role } = quorum;
      const isGone = errorCode === ErrorCode.BROKER_NOT_AVAILABLE && sent.destination.kind === 'node';
      if (isGone && role === sent.role && role.name === 'follower' && role.mayLeaveEarly)
        role.fetchDeadlineMs = nowMs;
      // A shutdown does not wait to notify a voter that is not running.
      if (isGone && role.name === 'resigned' && quorum.isShuttingDown)
        role.unacknowledged.delete(sent.destination.id);
      quorum.requests.failed(sent.destination, nowMs);
    });
  }

  /**
   * Reserves `count` offsets in the current epoch for the controller's records, and returns the base offset.
   */
  append(count: number, nowMs: number): number {
    let baseOffset = -1;
    this.#on(nowMs, () => {
      assert(this.#quorum.leading !== null, 'only the leader can append');
      baseOffset = this.#quorum.log.append(this.#quorum.epoch, count);
    });
    return baseOffset;
  }

  flushed(ticket: number, nowMs: number): void {
    this.#on(nowMs, () => this.#quorum.flushed(ticket));
  }

  electionPersisted(ticket: number, nowMs: number): void {
    this.#on(nowMs, () => this.#quorum.electionPersisted(ticket));
  }

  writeFailed(endOffset: number, nowMs: number): void {
    this.#on(nowMs, () => {
      if (endOffset < this.#quorum.log.endOffset) this.#quorum.discardUnwritten(endOffset);
    });
  }

  snapshotFrozen(frozen: FrozenSnapshot | null, nowMs: number): void {
    this.#on(nowMs, () => snapshotFrozen(this.#quorum, frozen));
  }

  snapshotWritten(fact: SnapshotFact, nowMs: number): void {
    this.#on(nowMs, () => {
      assert(
        fact.id.endOffset <= this.#quorum.highWatermark,
        'a snapshot must contain only committed records',
      );
      this.#quorum.log.addSnapshot(fact);
      this.#quorum.history.prune(fact.id.endOffset);
    });
  }

  logStartMoved(startOffset: number, nowMs: number): void {
    this.#on(nowMs, () => this.#quorum.log.startAt(startOffset));
  }

  /** Resigns if this node is still the leader of `epoch`. */
  resign(epoch: number, nowMs: number): void {
    this.#on(nowMs, () => {
      const { leading } = this.#quorum;
      if (leading !== null && this.#quorum.epoch === epoch) leading.resignRequested = true;
    });
  }

  /** Starts a graceful shutdown. From now on the machine only hands over leadership. */
  shutdown(nowMs: number): void {
    this.#on(nowMs, () => {
      this.#quorum.isShuttingDown = true;
    });
  }

  /** Upgrades kraft.version (KIP-853) by appending control records, unless `validateOnly` is set. */
  upgradeKraftVersion(kraftVersion: number, validateOnly: boolean, nowMs: number): UpgradeOutcome {
    let outcome: UpgradeOutcome = { errorCode: ErrorCode.NOT_CONTROLLER, errorMessage: null };
    this.#on(nowMs, () => {
      outcome = upgradeKraftVersion(this.#quorum, kraftVersion, validateOnly);
    });
    return outcome;
  }

  /** Asserts the invariants that hold between events. */
  checkInvariants(): void {
    this.#quorum.checkInvariants();
  }

  #warnOfCluster({ destination: { host, port } }: SentRequest): void {
    const { clusterId } = this.#quorum.options;
    this.#quorum.warn(
      'Peer belongs to another cluster; compare cluster.id in meta.properties on both nodes',
      { event: 'raft.cluster_id_mismatch', peer: `${host}:${port}`, localClusterId: clusterId },
    );
  }

  #on(nowMs: number, event: () => void): void {
    const quorum = this.#quorum;
    if (quorum.failure !== null) return;
    assert(nowMs >= quorum.nowMs, 'time must not go backward');
    quorum.nowMs = nowMs;
    event();
    quorum.noteMembership();
    this.#settle();
  }

  /** Polls the current role until there are no more transitions. */
  #settle(): void {
    const quorum = this.#quorum;
    for (let i = 0; quorum.failure === null; i++) {
      assert(i < MAX_ROLES_PER_EVENT, 'too many role transitions in one event');
      const { role } = quorum;
      this.#poll();
      for (const state of quorum.abandoned.splice(0)) {
        refuseWaiting(quorum, state);
        refuseChange(quorum, state);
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
        if (quorum.leading !== null) settleChange(quorum, quorum.leading);
        pollLeader(quorum);
        if (quorum.leading !== null) {
          settleChange(quorum, quorum.leading);
          serveWaiting(quorum, quorum.leading);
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

  #handle(request: RaftRequest, wallClockAheadMs: number): void {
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
          wallClockAheadMs,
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

  #read(
    sent: SentRequest,
    body: RaftApis[keyof RaftApis]['response'],
    batches: readonly FetchedBatch[],
  ): Reading {
    const quorum = this.#quorum;
    switch (sent.apiKey) {
      case ApiKey.FETCH:
        return readFetchAnswer(quorum, sent, body as RaftApis[typeof ApiKey.FETCH]['response'], batches);
      case ApiKey.API_VERSIONS:
        readVersionsAnswer(
          quorum,
          sent.correlationId,
          body as RaftApis[typeof ApiKey.API_VERSIONS]['response'],
        );
        return 'done';
      case ApiKey.VOTE:
        return readVoteAnswer(quorum, sent, body as RaftApis[typeof ApiKey.VOTE]['response']);
      case ApiKey.BEGIN_QUORUM_EPOCH:
      case ApiKey.END_QUORUM_EPOCH:
        return readEpochAnswer(quorum, sent, body as RaftApis[typeof ApiKey.BEGIN_QUORUM_EPOCH]['response']);
      case ApiKey.FETCH_SNAPSHOT:
        return readSnapshotAnswer(quorum, sent, body as RaftApis[typeof ApiKey.FETCH_SNAPSHOT]['response']);
      case ApiKey.ADD_RAFT_VOTER:
      case ApiKey.REMOVE_RAFT_VOTER:
        return readJoinAnswer((body as RaftApis[typeof ApiKey.ADD_RAFT_VOTER]['response']).errorCode);
      case ApiKey.UPDATE_RAFT_VOTER:
        return readUpdateAnswer(quorum, body as RaftApis[typeof ApiKey.UPDATE_RAFT_VOTER]['response']);
      case ApiKey.DESCRIBE_QUORUM:
        return 'done';
    }
  }
}
