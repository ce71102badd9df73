import { assert } from '../base/assert.ts';
import type { EventFields } from '../base/logger.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import {
  type ElectionState,
  INITIAL_ELECTION_STATE,
  NO_NODE,
  isSameElectionState,
} from './election-state.ts';
import { LogState } from './log-state.ts';
import type {
  OutboundResponse,
  LeaderRecord,
  QuorumRecord,
  RaftEffect,
  RaftOptions,
  RaftInitialState,
  OutboundRequest,
} from './raft-api.ts';
import { RequestManager } from './request-manager.ts';
import type { LeaderState, RoleState } from './role-states.ts';
import { randomElectionTimeoutMs, refetchBackoffMs } from './timeouts.ts';
import { VoteTally } from './vote-tally.ts';
import { VoterHistory } from './voter-history.ts';
import { VoterRecovery } from './voter-recovery.ts';
import { type Endpoint, type ReplicaKey, type Voter, VoterSet } from './voter-set.ts';

/** The lowest supported kraft.version: a static voter set. */
export const MIN_KRAFT_VERSION = 0;
/** The highest supported kraft.version: a dynamic voter set stored in the log (KIP-853). */
export const MAX_KRAFT_VERSION = 1;

/**
 * The state shared by all roles: the log, voters, epoch, leader, vote, current role and pending effects. The
 * role, epoch and vote change only through the transition methods, which validate the transition against the
 * table in `role-states.ts` and persist the new state.
 *
 * Outbound messages are held until every earlier election state is durable, so a crash can never lose a vote
 * or epoch that a peer has seen.
 */
export class Quorum {
  readonly options: RaftOptions;
  readonly log: LogState;
  readonly voterHistory: VoterHistory;
  readonly requests: RequestManager;
  role: RoleState;
  epoch = 0;
  /** The leader of the current epoch, or -1 if unknown. */
  leaderId = NO_NODE;
  /** The candidate that this node voted for in the current epoch, or null. */
  vote: ReplicaKey | null = null;
  /**
   * End offset of the committed prefix of the local log, or -1 if unknown. Decreases only in
   * `discardUnwritten`.
   */
  highWatermark = -1;
  /** The largest high watermark reported by a leader since startup, or -1. May exceed the log end offset. */
  leaderHighWatermark = -1;
  /** The fatal error that stopped the machine, or null while it is running. */
  failure: string | null = null;
  isShuttingDown = false;
  /**
   * Whether a candidate with a stale log has treated this non-voter as a voter since the last successful
   * fetch. See `canStartElection`.
   */
  isPresumedVoter = false;
  /**
   * Whether this node has been in a committed voter set since startup. If it is no longer a voter, it was
   * removed deliberately and does not auto-join again until it restarts.
   */
  hasBeenVoter = false;
  /** Null unless this voter started with an empty or incomplete log and has yet to catch up. */
  recovery: VoterRecovery | null = null;
  nowMs: number;
  /** Fetching pauses until then after a failed write. */
  fetchResumeMs = -Infinity;
  /** States of past leaderships whose pending requests have yet to be failed. */
  endedLeaderStates: LeaderState[] = [];

  #effects: RaftEffect[] = [];
  #heldMessages: {
    readonly ticket: number;
    readonly generation: number;
    readonly effect: OutboundRequest | OutboundResponse;
  }[] = [];
  #lastElectionState: ElectionState;
  /**
   * The last ticket issued. Tickets identify flushes and election state writes in their completion events.
   */
  #ticket = 0;
  /** Ticket of the latest election state that is durable. */
  #durableTicket = 0;
  /** Ticket of the latest election state, which may not be durable yet. */
  #electionTicket = 0;
  #inFlightFlush: {
    readonly ticket: number;
    readonly endOffset: number;
    readonly generation: number;
  } | null = null;
  #correlationId = 0;
  readonly #initialCommittedOffset: number;
  #announced = { leaderId: NO_NODE, epoch: -1 };

  constructor(options: RaftOptions, initialState: RaftInitialState, nowMs: number) {
    this.options = options;
    this.nowMs = nowMs;
    this.#initialCommittedOffset = initialState.committedOffset ?? 0;
    this.log = new LogState(initialState.log);
    this.requests = new RequestManager(options.timeouts.retryBackoffMs);
    this.voterHistory = new VoterHistory(options.configuredVoters);
    if (initialState.snapshot !== null) {
      this.voterHistory.load(initialState.snapshot.id.endOffset, initialState.snapshot.quorumInfo);
      if (initialState.snapshot.id.endOffset > 0) this.highWatermark = initialState.snapshot.id.endOffset;
    }
    for (const { offset, record } of initialState.controlRecords) this.replay(offset, record);
    let election = initialState.election ?? INITIAL_ELECTION_STATE;
    // A dynamic voter that has lost its log does not know the voters, but keeps its directory ID.
    const mayHaveVoted = this.isVoter
      ? this.voters.size > 1
      : options.canBecomeVoter && this.voters.size === 0;
    if (mayHaveVoted && election.epoch === 0 && this.log.endOffset === 0)
      election = { ...election, isRecovering: true };
    const { hasLostState = false } = initialState;
    if (hasLostState || election.isRecovering === true) this.recovery = new VoterRecovery(hasLostState);
    this.#lastElectionState = election;
    // A placeholder until `#initialize` selects the role.
    this.role = { name: 'unattached', electionDeadlineMs: Infinity };
    this.#initialize(election);
  }

  get key(): ReplicaKey {
    return { id: this.options.nodeId, directoryId: this.options.directoryId };
  }

  /** The voter set entry that describes this node. */
  get localVoter(): Voter {
    const { endpoints, nodeId } = this.options;
    return {
      voterId: this.options.nodeId,
      voterDirectoryId: this.options.directoryId,
      // Keep the recorded endpoints if this node has none configured.
      endpoints: endpoints.length > 0 ? endpoints : this.voters.endpointsOf(nodeId),
      minSupportedVersion: MIN_KRAFT_VERSION,
      maxSupportedVersion: MAX_KRAFT_VERSION,
    };
  }

  get voters(): VoterSet {
    return this.voterHistory.voters;
  }

  get isVoter(): boolean {
    return this.options.canBecomeVoter && this.voters.isVoter(this.key);
  }

  /**
   * True for a voter, and for a non-voter that had to reject a vote request because the candidate's log is
   * behind (`markPresumedVoter`). Nodes whose voter set still includes this node may be unable to form a
   * majority without it, so it runs for election itself, without counting its own vote.
   *
   * This happens when it holds the only copy of the record that removed it (Raft dissertation, section
   * 4.2.2), or when its log continued in a later epoch without the record that added it. In Apache Kafka,
   * such a node waits for a leader forever.
   */
  get canStartElection(): boolean {
    return this.isVoter || (this.isPresumedVoter && this.options.canBecomeVoter);
  }

  /** The leader state, or null in any other role. */
  get leaderState(): LeaderState | null {
    return this.role.name === 'leader' ? this.role : null;
  }

  /** Updates `hasBeenVoter` and `recovery`. */
  updateMembership(): void {
    const { votersOffset } = this.voterHistory;
    if (this.isVoter && votersOffset !== null && votersOffset < this.highWatermark) this.hasBeenVoter = true;
    if (this.recovery?.hasCaughtUp(this) !== true) return;
    this.recovery = null;
    this.#persist();
  }

  /** The current leader's endpoints, or empty if unknown. */
  get leaderEndpoints(): readonly Endpoint[] {
    const { role } = this;
    if (role.name === 'follower' || role.name === 'prospective') return role.leaderEndpoints;
    if (role.name === 'leader' || role.name === 'resigned') return this.options.endpoints;
    return [];
  }

  // Transitions.

  becomeUnattached(epoch: number, leaderId = NO_NODE): void {
    const { role } = this;
    assert(
      epoch > this.epoch || role.name === 'prospective',
      'only a prospective node may become unattached in the same epoch',
    );
    let electionDeadlineMs = this.nowMs + this.#electionTimeoutMs();
    if (!this.canStartElection) electionDeadlineMs = Infinity;
    // Keep a running election timer, so that a candidate that keeps bumping the epoch cannot postpone this
    // node's own election forever.
    else if (role.name === 'candidate' || role.name === 'unattached' || role.name === 'resigned') {
      electionDeadlineMs = Math.max(role.electionDeadlineMs, this.nowMs);
    } else if (role.name === 'prospective' && !role.votes.isLost) {
      electionDeadlineMs = Math.max(role.electionDeadlineMs, this.nowMs);
    }
    // The previous role had no timer because this node was an observer then.
    if (electionDeadlineMs === Infinity && this.canStartElection) {
      electionDeadlineMs = this.nowMs + this.#electionTimeoutMs();
    }
    this.#transitionTo({ name: 'unattached', electionDeadlineMs }, { epoch, leaderId });
  }

  becomeFollower(epoch: number, leaderId: number, leaderEndpoints: readonly Endpoint[]): void {
    assert(leaderId !== this.options.nodeId, 'a node cannot follow itself');
    assert(epoch >= this.epoch, 'the epoch must not decrease');
    if (epoch === this.epoch) {
      assert(
        this.leaderId === NO_NODE || this.leaderId === leaderId,
        'an epoch must have at most one leader',
      );
    }
    const { fetchTimeoutMs } = this.options.timeouts;
    this.#transitionTo(
      {
        name: 'follower',
        leaderId,
        leaderEndpoints,
        fetchDeadlineMs: this.nowMs + fetchTimeoutMs,
        updateVoterDeadlineMs: this.nowMs + fetchTimeoutMs,
        hasFetched: false,
        // After a failed pre-vote, another connection failure must not immediately trigger the next one.
        canTimeOutEarly: this.role.name !== 'prospective' || leaderId !== this.leaderId,
        hasUpdatedLeader: false,
        download: null,
      },
      { epoch, leaderId },
    );
  }

  becomeProspective(): void {
    const { name } = this.role;
    assert(this.canStartElection, 'this node is not eligible to start an election');
    assert(
      name === 'unattached' || name === 'follower' || name === 'candidate',
      `cannot transition from ${name} to prospective`,
    );
    const votes = new VoteTally(this.voters);
    votes.record(this.options.nodeId, true);
    const leaderEndpoints = name === 'follower' ? this.leaderEndpoints : [];
    const electionDeadlineMs = this.nowMs + this.#electionTimeoutMs();
    // A candidate's epoch has no known leader.
    const leaderId = name === 'candidate' ? NO_NODE : this.leaderId;
    this.#transitionTo(
      { name: 'prospective', electionDeadlineMs, votes, leaderEndpoints },
      { epoch: this.epoch, leaderId },
    );
  }

  becomeCandidate(epoch = this.epoch + 1): void {
    assert(this.canStartElection, 'this node is not eligible to start an election');
    this.epoch = epoch;
    this.#recordVote(this.key, this.log.endOffset);
    this.leaderId = NO_NODE;
    this.#persist();
    this.#transitionTo(
      {
        name: 'candidate',
        electionDeadlineMs: this.nowMs + this.#electionTimeoutMs(),
        votes: new VoteTally(this.voters),
        voteTicket: this.#electionTicket,
      },
      { epoch, leaderId: NO_NODE },
    );
    this.#countOwnVote();
  }

  /** The caller must append the control records that start the epoch. */
  becomeLeader(state: LeaderState): void {
    assert(
      this.role.name === 'candidate' && this.role.votes.isWon,
      'only a candidate with a majority may become leader',
    );
    this.recovery = null;
    this.#transitionTo(state, { epoch: this.epoch, leaderId: this.options.nodeId });
  }

  becomeResigned(preferredSuccessors: readonly ReplicaKey[]): void {
    assert(this.role.name === 'leader', 'only a leader can resign');
    this.#transitionTo(
      {
        name: 'resigned',
        electionDeadlineMs: this.nowMs + this.#electionTimeoutMs(),
        unacknowledged: new Set(this.voters.ids.filter((id) => id !== this.options.nodeId)),
        preferredSuccessors,
      },
      { epoch: this.epoch, leaderId: this.leaderId },
    );
  }

  /** Casts this node's vote for the current epoch. */
  voteFor(candidate: ReplicaKey, candidateEndOffset: number): void {
    const { role } = this;
    assert(
      role.name === 'unattached' || role.name === 'prospective',
      'only an unattached or prospective node may vote',
    );
    assert(
      this.vote === null && this.leaderId === NO_NODE,
      'cannot vote twice in an epoch, or when its leader is known',
    );
    this.#recordVote(candidate, candidateEndOffset);
    const electionDeadlineMs = this.nowMs + this.#electionTimeoutMs();
    if (role.name === 'unattached') {
      this.role = {
        name: 'unattached',
        electionDeadlineMs: this.canStartElection ? electionDeadlineMs : Infinity,
      };
    } else role.electionDeadlineMs = electionDeadlineMs;
    this.#persist();
  }

  /**
   * Called when a candidate that considers this node a voter is rejected because its log is behind. Makes
   * this node eligible to start an election itself, provided that it has the controller role and the voter
   * set is dynamic.
   */
  markPresumedVoter(): void {
    if (this.canStartElection || !this.options.canBecomeVoter || this.voterHistory.kraftVersion === 0) return;
    this.isPresumedVoter = true;
    if (this.role.name !== 'unattached') return;
    this.role = { name: 'unattached', electionDeadlineMs: this.nowMs + this.#electionTimeoutMs() };
  }

  // Log.

  /** Appends control records as leader and returns the new log end offset. They take effect immediately. */
  appendControl(records: readonly LeaderRecord[]): number {
    const baseOffset = this.log.append(this.epoch, records.length);
    this.emit({ type: 'append-control', baseOffset, epoch: this.epoch, records });
    for (const [i, record] of records.entries()) {
      if (record.type !== 'LEADER_CHANGE') this.replay(baseOffset + i, record);
    }
    return this.log.endOffset;
  }

  /** Applies the control record at `offset` to the voter history. */
  replay(offset: number, record: QuorumRecord): void {
    if (record.type === 'KRAFT_VERSION') this.voterHistory.addVersion(offset, record.kraftVersion);
    else this.voterHistory.addVoters(offset, new VoterSet(record.voters));
  }

  /** Truncates the log. Truncating committed records is a fatal error, in which case this returns false. */
  truncate(endOffset: number): boolean {
    const committedOffset = Math.max(this.highWatermark, this.#initialCommittedOffset);
    if (endOffset < committedOffset) {
      this.fail(
        `leader ${this.leaderId} of epoch ${this.epoch} requires truncation to offset ${endOffset}, ` +
          `below the local high watermark ${committedOffset}: committed records were lost`,
      );
      return false;
    }
    if (endOffset === this.log.endOffset) return true;
    this.log.truncate(endOffset);
    this.voterHistory.truncate(endOffset);
    this.emit({ type: 'truncate', endOffset });
    return true;
  }

  /**
   * Drops the records that could not be written. A leader then resigns, and any other node pauses fetching. A
   * follower can learn that records are committed before it has written them, so some may be below its high
   * watermark. Those are safe in the quorum and will be refetched.
   */
  discardUnwritten(endOffset: number): void {
    const { leaderState } = this;
    if (leaderState === null) {
      this.highWatermark = Math.min(this.highWatermark, endOffset);
      this.fetchResumeMs = this.nowMs + refetchBackoffMs(this.options.timeouts);
    } else leaderState.resignRequested = true;
    this.truncate(endOffset);
  }

  /** Requests a flush unless one is in flight. Records appended in the meantime share the next flush. */
  requestFlush(): void {
    const { log } = this;
    if (log.flushedOffset === log.endOffset) return;
    if (this.#inFlightFlush !== null && this.#inFlightFlush.generation === log.generation) return;
    this.#inFlightFlush = { ticket: ++this.#ticket, endOffset: log.endOffset, generation: log.generation };
    this.emit({ type: 'flush', endOffset: log.endOffset, ticket: this.#inFlightFlush.ticket });
  }

  /** Called when a flush completes. A flush that started before a truncation is ignored. */
  onFlushed(ticket: number): void {
    const flush = this.#inFlightFlush;
    if (flush === null || flush.ticket !== ticket) return;
    this.#inFlightFlush = null;
    if (flush.generation !== this.log.generation) return;
    this.log.flushedOffset = Math.max(this.log.flushedOffset, flush.endOffset);
  }

  /** Advances the high watermark, and returns true if it changed. */
  advanceHighWatermark(offset: number): boolean {
    assert(offset <= this.log.endOffset, 'the high watermark must not exceed the log end offset');
    if (offset <= this.highWatermark) return false;
    this.highWatermark = offset;
    this.emit({ type: 'high-watermark', offset });
    return true;
  }

  // Effects.

  emit(effect: Exclude<RaftEffect, OutboundRequest | OutboundResponse>): void {
    this.#effects.push(effect);
  }

  /** Emits a message as soon as the current election state is durable. */
  emitMessage(effect: OutboundRequest | OutboundResponse): void {
    if (this.#durableTicket >= this.#electionTicket) this.#effects.push(effect);
    else this.#heldMessages.push({ ticket: this.#electionTicket, generation: this.log.generation, effect });
  }

  /**
   * Called when the election state for `ticket` is durable. Releases the messages that were waiting for it.
   */
  onElectionPersisted(ticket: number): void {
    this.#durableTicket = Math.max(this.#durableTicket, ticket);
    const due = this.#heldMessages.filter((message) => message.ticket <= this.#durableTicket);
    this.#heldMessages = this.#heldMessages.filter((message) => message.ticket > this.#durableTicket);
    for (const { effect, generation } of due) {
      // The request was abandoned while it was held, for example by a role transition.
      if (effect.type === 'send' && !this.requests.isInFlight(effect.correlationId)) continue;
      // The log was truncated in the meantime, so these offsets may now hold different records.
      const isStale = effect.type === 'respond' && generation !== this.log.generation;
      this.#effects.push(isStale ? { ...effect, records: null } : effect);
    }
    this.#countOwnVote();
  }

  takeEffects(): RaftEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  nextCorrelationId(): number {
    return ++this.#correlationId;
  }

  warn(message: string, fields: EventFields): void {
    this.emit({ type: 'warn', message, fields });
  }

  fail(message: string): void {
    if (this.failure !== null) return;
    this.failure = message;
    this.emit({ type: 'fatal', message });
  }

  checkInvariants(): void {
    this.log.checkInvariants();
    assert(this.highWatermark <= this.log.endOffset, 'the high watermark must not exceed the log end offset');
    assert(this.log.lastEpoch <= this.epoch, 'the log must not contain a future epoch');
    assert(this.#lastElectionState.epoch <= this.epoch, 'the epoch must not be below the persisted epoch');
    const { role } = this;
    if (role.name === 'leader' || role.name === 'resigned') {
      assert(this.leaderId === this.options.nodeId, 'a leader or resigned node must be the recorded leader');
    }
    if (role.name === 'candidate')
      assert(this.vote?.id === this.options.nodeId, 'a candidate must vote for itself');
    if (role.name === 'follower')
      assert(this.leaderId === role.leaderId, 'a follower must follow the recorded leader');
    if (role.name === 'candidate' || role.name === 'prospective') role.votes.checkInvariants();
  }

  // Internals.

  /** Selects the role at startup. A persisted vote and leader are ignored if the log has a newer epoch. */
  #initialize(election: ElectionState): void {
    const { log, options } = this;
    this.epoch = Math.max(election.epoch, log.lastEpoch);
    const isCurrent = election.epoch === this.epoch;
    if (isCurrent && election.votedId !== NO_NODE) {
      this.vote = { id: election.votedId, directoryId: election.votedDirectoryId };
    }
    if (isCurrent) this.leaderId = election.leaderId;
    const { epoch, leaderId } = this;
    const votedForSelf =
      this.vote?.id === options.nodeId &&
      (this.vote.directoryId === options.directoryId || this.vote.directoryId === ZERO_UUID);
    // Voters repeat their votes without comparing logs again, so a candidate that lost records starts over.
    const mayResume = votedForSelf && this.canStartElection && this.recovery === null;
    const electionDeadlineMs = this.canStartElection ? this.nowMs + this.#electionTimeoutMs() : Infinity;
    // The only voter need not wait, since no other leader can have been elected.
    const isOnlyVoter = this.isVoter && this.voters.isOnlyVoter(this.key);
    if (leaderId === options.nodeId) {
      // Resign rather than resume as leader, since unflushed records of this epoch may have been lost.
      const unacknowledged = new Set(this.voters.ids.filter((id) => id !== options.nodeId));
      this.#transitionTo(
        {
          name: 'resigned',
          electionDeadlineMs: this.nowMs + (isOnlyVoter ? 0 : this.#electionTimeoutMs()),
          unacknowledged,
          preferredSuccessors: [],
        },
        { epoch, leaderId },
      );
    } else if (mayResume && leaderId === NO_NODE && log.lastEpoch < epoch) {
      // Resume the candidacy only if the epoch has no records; otherwise it already had a leader.
      this.becomeCandidate(epoch);
    } else if (leaderId !== NO_NODE && this.voters.endpointsOf(leaderId).length > 0) {
      this.becomeFollower(epoch, leaderId, this.voters.endpointsOf(leaderId));
    } else {
      this.#transitionTo({ name: 'unattached', electionDeadlineMs }, { epoch, leaderId });
    }
  }

  #transitionTo(role: RoleState, election: { readonly epoch: number; readonly leaderId: number }): void {
    assert(election.epoch >= this.epoch, 'the epoch must not decrease');
    const previousRole = this.role;
    const previousEpoch = this.epoch;
    if (election.epoch > this.epoch) this.vote = null;
    this.epoch = election.epoch;
    this.leaderId = election.leaderId;
    this.role = role;
    this.requests.resetAll();
    if (previousRole.name === 'follower' && previousRole.download !== null) {
      this.emit({ type: 'discard-snapshot', id: previousRole.download.id });
    }
    // A resigned leader stays persisted as the leader, so that it resumes as resigned after a restart.
    this.#persist();
    if (previousRole.name === 'leader') {
      this.endedLeaderStates.push(previousRole);
      this.emit({ type: 'stop-leading', epoch: previousEpoch });
    }
    this.#announceLeader();
  }

  #recordVote(candidate: ReplicaKey, candidateEndOffset: number): void {
    this.vote = candidate;
    // A voter that takes part in a cluster's first election has lost nothing.
    if (candidateEndOffset === 0) this.recovery = null;
  }

  /** A candidate counts its own vote only once the vote is durable. */
  #countOwnVote(): void {
    const { role } = this;
    if (role.name === 'candidate' && role.voteTicket <= this.#durableTicket) {
      role.votes.record(this.options.nodeId, true);
    }
  }

  #announceLeader(): void {
    const { epoch } = this;
    const leaderId = this.role.name === 'resigned' ? NO_NODE : this.leaderId;
    if (this.#announced.epoch === epoch && this.#announced.leaderId === leaderId) return;
    this.#announced = { leaderId, epoch };
    this.emit({ type: 'leader', leaderId, epoch });
  }

  #persist(): void {
    const state: ElectionState = {
      epoch: this.epoch,
      leaderId: this.leaderId,
      votedId: this.vote?.id ?? NO_NODE,
      votedDirectoryId: this.vote?.directoryId ?? ZERO_UUID,
      kraftVersion: this.voterHistory.kraftVersion,
      voterIds: this.voters.ids,
      ...(this.recovery !== null && { isRecovering: true }),
    };
    if (isSameElectionState(state, this.#lastElectionState)) return;
    this.#lastElectionState = state;
    this.#electionTicket = ++this.#ticket;
    this.emit({ type: 'persist-election', ticket: this.#ticket, state });
  }

  #electionTimeoutMs(): number {
    return randomElectionTimeoutMs(this.options.timeouts, this.options.random);
  }
}
