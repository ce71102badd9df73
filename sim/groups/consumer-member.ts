import { ErrorCode } from '../../src/base/errors.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import type { ConsumerGroupHeartbeatResponse } from '../../src/protocol/messages/consumer-group-heartbeat.ts';
import type { ActorPorts } from '../actors/actor-client.ts';
import { CONSUMER_GROUP_HEARTBEAT } from './calls.ts';
import { splitPartition } from './consumer-protocol.ts';
import type { GroupRequest, GroupPartition } from './group-events.ts';
import type { MemberPlan } from './group-scenario.ts';
import type { GroupTopics } from './group-topics.ts';
import type { GroupLedger } from './ledger.ts';
import { Member } from './member.ts';

/** Delay before a client that the group rejected starts over. */
const REJECTED_RETRY_MS = 400;
/**
 * Interval between requests while the member is not stable, so that it joins and acknowledges assignments
 * quickly.
 */
const URGENT_REQUEST_DELAY_MS = 5;
const FIRST_MEMBER_EPOCH_COMMIT_VERSION = 9;
const FIRST_CLIENT_MEMBER_ID_VERSION = 1;
const LEAVE_EPOCH = -1;
const STATIC_LEAVE_EPOCH = -2;

/**
 * One incarnation of a consumer protocol (KIP-848) member. Its heartbeats carry only the fields that changed.
 * Like Kafka's consumer, it reconciles each target assignment by revoking the partitions it lost, adding the
 * new ones, and reporting what it owns.
 *
 * States: `finding` → `joining` → `stable` ⇄ `reconciling`. A fenced member returns to `joining`. Any state
 * moves to `stopped` when the member stops or leaves.
 */
export class ConsumerMember extends Member {
  /** The member epoch, or 0 when joining. */
  generation = 0;
  /**
   * Whether the next heartbeat must include all fields. Set after an error, a lost response, or an assignment
   * with an unknown topic.
   */
  #needsFullHeartbeat = true;

  constructor(
    plan: MemberPlan,
    incarnation: number,
    ledger: GroupLedger,
    topics: GroupTopics,
    ports: ActorPorts,
  ) {
    super(plan, incarnation, ledger, topics, ports);
    // From version 1, the client generates its member ID (KIP-1082).
    if (plan.versions.join >= FIRST_CLIENT_MEMBER_ID_VERSION) this.memberId = `id-${this.actor}`;
  }

  start(): void {
    this.client.start();
    this.#tick();
    this.commitPeriodically();
  }

  leave(): void {
    if (this.state === 'stopped' || this.paused) return;
    this.revoke(null);
    this.round++;
    this.state = 'stopped';
    const { group: groupId, instanceId } = this.plan;
    const { memberId, generation } = this;
    const memberEpoch = instanceId === null ? LEAVE_EPOCH : STATIC_LEAVE_EPOCH;
    let request: GroupRequest | null = null;
    const sent =
      generation > 0 &&
      this.client.send(
        CONSUMER_GROUP_HEARTBEAT,
        () => ({ groupId, memberId, memberEpoch, instanceId }),
        { maxVersion: this.plan.versions.join },
        (response) => {
          this.ledger.recordResponse(request as GroupRequest, response?.errorCode ?? null);
          this.client.stop();
        },
      );
    if (sent) request = this.ledger.recordRequest({ api: 'leave', ...this.caller() });
    else this.client.stop();
  }

  // Heartbeats

  #tick(): void {
    if (this.state === 'stopped') return;
    const isUrgent = this.state !== 'stable' && !this.requestInFlight;
    this.client.schedule(isUrgent ? URGENT_REQUEST_DELAY_MS : this.plan.heartbeatMs, () => this.#tick());
    if (this.requestInFlight || this.paused) return;
    if (this.state === 'finding') this.findCoordinator();
    else this.#heartbeat();
  }

  #heartbeat(): void {
    const { plan, memberId, generation: memberEpoch } = this;
    const round = this.round;
    const isJoining = memberEpoch === 0;
    const sendsAllFields = isJoining || this.#needsFullHeartbeat;
    const sendsOwnedPartitions = sendsAllFields || this.state === 'reconciling';
    const stateAtSend = this.state;
    const topicPartitions = isJoining ? [] : this.#ownedById();
    let request: GroupRequest | null = null;
    const sent = this.client.send(
      CONSUMER_GROUP_HEARTBEAT,
      () => ({
        groupId: plan.group,
        memberId,
        memberEpoch,
        instanceId: plan.instanceId,
        rebalanceTimeoutMs: sendsAllFields ? plan.rebalanceTimeoutMs : -1,
        ...(plan.pattern === null
          ? { subscribedTopicNames: sendsAllFields ? [...plan.topics] : null }
          : { subscribedTopicRegex: sendsAllFields ? plan.pattern : null, subscribedTopicNames: null }),
        serverAssignor: sendsAllFields ? plan.assignor : null,
        topicPartitions: sendsOwnedPartitions ? topicPartitions : null,
      }),
      { maxVersion: plan.versions.join },
      (response) =>
        this.deliver(() => {
          const isCurrent = round === this.round && this.state !== 'stopped';
          if (isCurrent) this.requestInFlight = false;
          this.#onHeartbeatResponse(
            request as GroupRequest,
            response,
            isCurrent,
            stateAtSend === 'reconciling',
          );
        }),
    );
    this.requestInFlight = sent;
    if (sent) request = this.ledger.recordRequest({ api: 'consumer-heartbeat', ...this.caller() });
  }

  #ownedById(): { topicId: string; partitions: number[] }[] {
    const byTopic = Map.groupBy([...this.owned].map(splitPartition), ({ topic }) => this.topics.idOf(topic));
    byTopic.delete(ZERO_UUID);
    return [...byTopic].map(([topicId, entries]) => ({
      topicId,
      partitions: entries.map(({ index }) => index),
    }));
  }

  #onHeartbeatResponse(
    request: GroupRequest,
    response: ConsumerGroupHeartbeatResponse | null,
    isCurrent: boolean,
    wasReconciling: boolean,
  ): void {
    const errorCode = response?.errorCode ?? null;
    if (response === null || errorCode !== ErrorCode.NONE || !isCurrent) {
      const generation = errorCode === ErrorCode.NONE ? (response?.memberEpoch ?? -1) : -1;
      this.ledger.recordResponse(request, errorCode, { generation });
      if (isCurrent) this.#handleError(errorCode);
      return;
    }
    this.#needsFullHeartbeat = false;
    const target =
      response.assignment === null ? null : this.#resolveTopicNames(response.assignment.topicPartitions);
    if (target !== null) this.revoke([...this.owned].filter((partition) => !target.includes(partition)));
    this.memberId = response.memberId ?? this.memberId;
    this.generation = response.memberEpoch;
    const { rebalanceTimeoutMs, sessionTimeoutMs } = this.plan;
    this.ledger.recordResponse(request, errorCode, {
      generation: response.memberEpoch,
      memberId: this.memberId,
      assigned: target,
      // A member that must revoke partitions can be fenced for failing to do so, even if it keeps
      // heartbeating.
      guaranteedMembershipMs: target === null ? Math.min(rebalanceTimeoutMs, sessionTimeoutMs) : 0,
    });
    if (target !== null) {
      const hasNewPartitions = target.some((partition) => !this.owned.has(partition));
      this.owned = new Set(target);
      this.state = 'reconciling';
      if (hasNewPartitions) this.fetchOffsets();
    } else if (wasReconciling || this.state === 'joining') this.state = 'stable';
  }

  /**
   * Resolves topic IDs to names. Skips unknown topics and requests a full heartbeat, which makes the
   * coordinator resend the assignment.
   */
  #resolveTopicNames(
    topics: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
  ): GroupPartition[] {
    return topics.flatMap(({ topicId, partitions }) => {
      const name = this.topics.nameOf(topicId);
      if (name === '') this.#needsFullHeartbeat = true;
      return name === '' ? [] : partitions.map((partition) => `${name}-${partition}`);
    });
  }

  #rejoin(): void {
    this.revoke(null);
    this.round++;
    this.requestInFlight = false;
    this.generation = 0;
    this.state = 'joining';
  }

  #handleError(errorCode: ErrorCode | null): void {
    this.#needsFullHeartbeat = true;
    switch (errorCode) {
      case ErrorCode.FENCED_MEMBER_EPOCH:
      case ErrorCode.UNKNOWN_MEMBER_ID:
      case ErrorCode.GROUP_ID_NOT_FOUND:
        return this.#rejoin();
      case ErrorCode.FENCED_INSTANCE_ID:
        return this.crash();
      // The next heartbeat is the retry.
      case null:
      case ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
      case ErrorCode.COORDINATOR_NOT_AVAILABLE:
      case ErrorCode.NOT_COORDINATOR:
        return undefined;
      default: {
        this.#rejoin();
        // Keeps `#tick` from sending anything until the backoff ends.
        this.requestInFlight = true;
        const round = this.round;
        this.client.schedule(REJECTED_RETRY_MS, () => {
          if (round === this.round) this.requestInFlight = false;
        });
        return undefined;
      }
    }
  }

  // Offsets

  protected override get maxCommitVersion(): number {
    return Math.max(this.plan.versions.commit, FIRST_MEMBER_EPOCH_COMMIT_VERSION);
  }

  protected override get canCommit(): boolean {
    return this.generation > 0;
  }

  protected override onCommitResponse(round: number, errorCode: ErrorCode | null): void {
    if (round === this.round && errorCode === ErrorCode.UNKNOWN_MEMBER_ID) this.#handleError(errorCode);
  }
}
