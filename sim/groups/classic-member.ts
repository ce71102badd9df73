import { ErrorCode } from '../../src/base/errors.ts';
import { type Uuid, ZERO_UUID } from '../../src/base/uuid.ts';
import type { JoinGroupResponse } from '../../src/protocol/messages/join-group.ts';
import { HEARTBEAT, JOIN_GROUP, LEAVE_GROUP, SYNC_GROUP } from './calls.ts';
import {
  assign,
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
  splitPartition,
} from './consumer-protocol.ts';
import type { GroupPartition } from './group-events.ts';
import { Member } from './member.ts';

const RETRY_MS = 30;
/** Delay before a client that the group rejected starts over. */
const REJECTED_RETRY_MS = 400;
const FIRST_BATCH_LEAVE_VERSION = 3;
const FIRST_SYNC_VERSION_WITH_PROTOCOL = 5;
const DUPLICATE_JOIN_PROBABILITY = 0.05;
const COMMIT_BEFORE_JOIN_PROBABILITY = 0.5;
/**
 * Probability that, after a generation change or a leave, another client thread sends one more request with
 * the stale state.
 */
const STALE_REQUEST_PROBABILITY = 0.1;

/**
 * One incarnation of a classic protocol consumer. It joins, syncs, heartbeats and commits, and handles errors
 * the way Kafka's consumer does.
 *
 * States: `finding` → `joining` → `syncing` → `stable`, and back to `joining` on a rebalance. Any state moves
 * to `stopped` when the member stops, leaves or is fenced.
 */
export class ClassicMember extends Member {
  generation = -1;
  /**
   * The topics' partition counts when this member last computed an assignment as leader, serialized for
   * comparison. Empty if it never has.
   */
  #assignedPartitionCountsKey = '';
  /** The topics that any member subscribed to, as of that assignment. */
  #groupSubscription: string[] = [];
  #isLeader = false;
  #heartbeatInFlight = false;

  start(): void {
    this.client.start();
    this.#tick();
    this.#heartbeat();
    this.commitPeriodically();
  }

  /** Leaves the group cleanly, then stops. */
  leave(): void {
    if (this.state === 'stopped' || this.paused) return;
    const { memberId, plan } = this;
    this.revoke(null);
    this.round++;
    this.state = 'stopped';
    const { group: groupId, instanceId: groupInstanceId } = plan;
    const caller = { api: 'leave' as const, group: groupId, actor: this.actor, memberId };
    const sent =
      memberId !== '' &&
      this.client.send(
        LEAVE_GROUP,
        (version) =>
          version < FIRST_BATCH_LEAVE_VERSION
            ? { groupId, memberId }
            : { groupId, members: [{ memberId, groupInstanceId }] },
        { maxVersion: plan.versions.leave },
        (response) => {
          const errorCode = response?.members?.[0]?.errorCode ?? response?.errorCode ?? null;
          this.ledger.recordResponse(
            request,
            response?.errorCode === ErrorCode.NONE ? errorCode : (response?.errorCode ?? null),
          );
          this.#maybeSendStaleHeartbeat(memberId);
        },
      );
    if (!sent) {
      this.client.stop();
      return;
    }
    const request = this.ledger.recordRequest({
      ...caller,
      instanceId: groupInstanceId,
      generation: this.generation,
    });
  }

  /**
   * Occasionally sends a heartbeat after leaving, like a heartbeat thread that has not yet noticed the leave.
   */
  #maybeSendStaleHeartbeat(memberId: string): void {
    const { group: groupId, instanceId: groupInstanceId, versions } = this.plan;
    const { generation: generationId } = this;
    const sent =
      this.client.ports.random.chance(STALE_REQUEST_PROBABILITY) &&
      this.client.send(
        HEARTBEAT,
        () => ({ groupId, generationId, memberId, groupInstanceId }),
        { maxVersion: versions.heartbeat },
        (response) => {
          this.ledger.recordResponse(request, response?.errorCode ?? null, { generation: generationId });
          this.client.stop();
        },
      );
    if (!sent) {
      this.client.stop();
      return;
    }
    const request = this.ledger.recordRequest({ api: 'heartbeat', ...this.caller(), memberId });
  }

  // Joining

  #tick(): void {
    if (this.state === 'stopped') return;
    this.client.schedule(RETRY_MS, () => this.#tick());
    if (this.requestInFlight || this.paused) return;
    if (this.state === 'finding') this.findCoordinator();
    else if (this.state === 'joining') this.#join();
    // As in Kafka, the leader triggers a rebalance when the partition count of a subscribed topic changes.
    else if (
      this.state === 'stable' &&
      this.#isLeader &&
      this.#partitionCountsKey() !== this.#assignedPartitionCountsKey
    )
      this.#rejoin();
  }

  /** A member that supports only the cooperative protocol keeps its partitions while it rejoins. */
  get #isCooperative(): boolean {
    return this.plan.protocols.every((name) => name === 'cooperative');
  }

  #rejoin(): void {
    if (this.state === 'stopped') return;
    if (this.client.ports.random.chance(COMMIT_BEFORE_JOIN_PROBABILITY)) this.commit();
    if (!this.#isCooperative) this.revoke(null);
    this.round++;
    this.state = 'joining';
    this.requestInFlight = false;
  }

  /**
   * How long membership is guaranteed after a successful JoinGroup or Heartbeat, measured from the request.
   */
  get #guaranteedMembershipMs(): number {
    return Math.min(this.plan.sessionTimeoutMs, this.plan.rebalanceTimeoutMs);
  }

  #join(): void {
    const { plan, memberId } = this;
    const round = this.round;
    const metadata = encodeSubscription({
      topics: plan.topics,
      owned: this.#isCooperative ? [...this.owned] : [],
      generation: this.#isCooperative ? this.generation : -1,
    });
    const send = (): boolean => {
      const sent = this.client.send(
        JOIN_GROUP,
        () => ({
          groupId: plan.group,
          sessionTimeoutMs: plan.sessionTimeoutMs,
          rebalanceTimeoutMs: plan.rebalanceTimeoutMs,
          memberId,
          groupInstanceId: plan.instanceId,
          protocolType: 'consumer',
          protocols: plan.protocols.map((name) => ({ name, metadata })),
        }),
        { maxVersion: plan.versions.join },
        (response) => {
          // Copy the metadata, because the frame is valid only during this callback.
          const members = response?.members.map((member) => ({
            ...member,
            metadata: Buffer.from(member.metadata),
          }));
          this.deliver(() => {
            this.ledger.recordResponse(request, response?.errorCode ?? null, {
              generation: response?.generationId ?? -1,
              memberId: response?.memberId || memberId,
              guaranteedMembershipMs:
                response?.errorCode === ErrorCode.NONE ? this.#guaranteedMembershipMs : 0,
            });
            if (round !== this.round || this.state !== 'joining') return;
            this.requestInFlight = false;
            if (response !== null) this.#onJoinResponse({ ...response, members: members ?? [] });
          });
        },
      );
      if (!sent) return false;
      const request = this.ledger.recordRequest({ api: 'join', ...this.caller(), memberId });
      return true;
    };
    this.requestInFlight = send();
    // Occasionally send the request twice, like a client that retries after a timeout.
    if (this.requestInFlight && this.client.ports.random.chance(DUPLICATE_JOIN_PROBABILITY)) send();
  }

  #onJoinResponse(response: JoinGroupResponse): void {
    if (response.errorCode === ErrorCode.MEMBER_ID_REQUIRED) {
      this.memberId = response.memberId;
      return this.#join();
    }
    if (response.errorCode !== ErrorCode.NONE) return this.#handleError(response.errorCode);
    this.memberId = response.memberId;
    this.#maybeSendStaleCommit();
    this.generation = response.generationId;
    this.state = 'syncing';
    this.#isLeader = response.leader === response.memberId && !response.skipAssignment;
    const assignments = this.#isLeader ? this.#assign(response) : [];
    if (!this.#sync(response, assignments)) this.#retrySync(response, assignments);
    return undefined;
  }

  #partitionCountsKey(): string {
    return JSON.stringify([...this.topics.counts(this.#groupSubscription)]);
  }

  #assign({ members, protocolName }: JoinGroupResponse): { memberId: string; assignment: Buffer }[] {
    const subscriptions = members.map(({ memberId, metadata }) => decodeSubscription(memberId, metadata));
    this.#groupSubscription = [...new Set(subscriptions.flatMap(({ topics }) => topics))].sort();
    this.#assignedPartitionCountsKey = this.#partitionCountsKey();
    const assigned = assign(
      subscriptions,
      this.topics.counts(this.#groupSubscription),
      protocolName === 'cooperative',
    );
    return [...assigned].map(([memberId, partitions]) => ({
      memberId,
      assignment: encodeAssignment(partitions),
    }));
  }

  #retrySync(joined: JoinGroupResponse, assignments: { memberId: string; assignment: Buffer }[]): void {
    const round = this.round;
    this.requestInFlight = true;
    this.client.schedule(RETRY_MS, () =>
      this.deliver(() => {
        if (round !== this.round || this.state !== 'syncing') return;
        if (!this.#sync(joined, assignments)) this.#retrySync(joined, assignments);
      }),
    );
  }

  #sync(joined: JoinGroupResponse, assignments: { memberId: string; assignment: Buffer }[]): boolean {
    const { plan, memberId, generation } = this;
    const round = this.round;
    const ids = this.#topicIds();
    const sent = this.client.send(
      SYNC_GROUP,
      (version) => ({
        groupId: plan.group,
        generationId: generation,
        memberId,
        groupInstanceId: plan.instanceId,
        ...(version >= FIRST_SYNC_VERSION_WITH_PROTOCOL
          ? { protocolType: 'consumer', protocolName: joined.protocolName }
          : {}),
        assignments,
      }),
      { maxVersion: plan.versions.sync },
      (response) => {
        const errorCode = response?.errorCode ?? null;
        const assigned =
          errorCode === ErrorCode.NONE ? decodeAssignment(response?.assignment ?? Buffer.alloc(0)) : [];
        this.deliver(() => {
          const isCurrent = round === this.round && this.state === 'syncing';
          const isApplied = errorCode === ErrorCode.NONE && isCurrent;
          this.ledger.recordResponse(request, errorCode, {
            generation,
            // SyncGroup does not extend the guaranteed membership. As in Kafka, a stable classic group keeps
            // the session that began with the JoinGroup response.
            assigned: isApplied ? this.#filterUnchangedTopics(assigned, ids) : null,
          });
          if (!isCurrent) return;
          this.requestInFlight = false;
          if (errorCode === null) this.#retrySync(joined, assignments);
          else if (errorCode === ErrorCode.NONE) this.#onAssignment(assigned);
          else this.#handleError(errorCode);
        });
      },
    );
    this.requestInFlight = sent;
    if (!sent) return false;
    const request = this.ledger.recordRequest({ api: 'sync', ...this.caller() });
    return true;
  }

  #topicIds(): Map<string, Uuid> {
    return new Map(this.plan.topics.map((name) => [name, this.topics.idOf(name)]));
  }

  /**
   * Drops partitions of topics that were deleted or recreated during the sync. Assignments identify topics by
   * name, so they could otherwise be mistaken for partitions of the new topic.
   */
  #filterUnchangedTopics(
    assigned: readonly GroupPartition[],
    ids: ReadonlyMap<string, Uuid>,
  ): GroupPartition[] {
    return assigned.filter((partition) => {
      const { topic } = splitPartition(partition);
      const id = this.topics.idOf(topic);
      return id !== ZERO_UUID && id === ids.get(topic);
    });
  }

  #onAssignment(assigned: readonly GroupPartition[]): void {
    const revoked = [...this.owned].filter((partition) => !assigned.includes(partition));
    this.revoke(revoked);
    this.owned = new Set(assigned);
    this.state = 'stable';
    if (assigned.length > 0) this.fetchOffsets();
    // Rejoin so that the revoked partitions can be assigned to another member.
    if (revoked.length > 0) this.#rejoin();
  }

  /** Occasionally sends a late commit with the previous generation. */
  #maybeSendStaleCommit(): void {
    if (this.generation < 0 || !this.client.ports.random.chance(STALE_REQUEST_PROBABILITY)) return;
    const partitionCounts = this.topics.counts(this.plan.topics);
    const partitions = [...partitionCounts.keys()].map((topic) => `${topic}-0`);
    if (partitions.length === 0) return;
    this.offsets.commit(
      this.client,
      this.caller(),
      { partitions, maxVersion: this.plan.versions.commit },
      (work) => this.deliver(work),
      () => undefined,
    );
  }

  // Heartbeats and error handling

  #heartbeat(): void {
    if (this.state === 'stopped') return;
    this.client.schedule(this.plan.heartbeatMs, () => this.deliver(() => this.#heartbeat()));
    if (this.state !== 'stable' || this.paused || this.#heartbeatInFlight) return;
    const { plan, memberId, generation } = this;
    const round = this.round;
    const sent = this.client.send(
      HEARTBEAT,
      () => ({
        groupId: plan.group,
        generationId: generation,
        memberId,
        groupInstanceId: plan.instanceId,
      }),
      { maxVersion: plan.versions.heartbeat },
      (response) =>
        this.deliver(() => {
          this.#heartbeatInFlight = false;
          const errorCode = response?.errorCode ?? null;
          this.ledger.recordResponse(request, errorCode, {
            generation,
            // REBALANCE_IN_PROGRESS guarantees nothing, because the rebalance timeout is already running.
            guaranteedMembershipMs: errorCode === ErrorCode.NONE ? this.#guaranteedMembershipMs : 0,
          });
          if (round === this.round && this.state === 'stable' && errorCode !== null)
            this.#handleError(errorCode);
        }),
    );
    if (!sent) return;
    this.#heartbeatInFlight = true;
    const request = this.ledger.recordRequest({ api: 'heartbeat', ...this.caller() });
  }

  protected override get maxCommitVersion(): number {
    return this.plan.versions.commit;
  }

  protected override get canCommit(): boolean {
    return this.generation >= 0;
  }

  protected override onCommitResponse(round: number, errorCode: ErrorCode | null): void {
    if (round === this.round && this.state === 'stable' && errorCode !== null) this.#handleError(errorCode);
  }

  #handleError(errorCode: ErrorCode): void {
    switch (errorCode) {
      case ErrorCode.REBALANCE_IN_PROGRESS:
        return this.#rejoin();
      case ErrorCode.UNKNOWN_MEMBER_ID:
        this.revoke(null);
        this.memberId = '';
        this.generation = -1;
        return this.#rejoin();
      case ErrorCode.ILLEGAL_GENERATION:
        this.revoke(null);
        this.generation = -1;
        return this.#rejoin();
      case ErrorCode.FENCED_INSTANCE_ID:
        return this.crash();
      case ErrorCode.GROUP_MAX_SIZE_REACHED:
      case ErrorCode.INCONSISTENT_GROUP_PROTOCOL:
        return this.#backOffAfterRejection();
      case ErrorCode.NOT_COORDINATOR:
      case ErrorCode.COORDINATOR_NOT_AVAILABLE:
        if (this.state === 'stable') return undefined;
        this.#rejoin();
        this.state = 'finding';
        return undefined;
      case ErrorCode.NONE:
      default:
        // Other requests are simply sent again later. A SyncGroup that fails with any other error is retried
        // by rejoining.
        if (this.state === 'syncing') this.#rejoin();
        return undefined;
    }
  }

  #backOffAfterRejection(): void {
    this.revoke(null);
    this.round++;
    // Keeps `#tick` from sending anything until the backoff ends.
    this.requestInFlight = true;
    this.state = 'finding';
    this.memberId = '';
    this.generation = -1;
    const round = this.round;
    this.client.schedule(REJECTED_RETRY_MS, () => {
      if (round === this.round) this.requestInFlight = false;
    });
  }
}
