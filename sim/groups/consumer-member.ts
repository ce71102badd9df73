import { ErrorCode } from '../../src/base/errors.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import type { ConsumerGroupHeartbeatResponse } from '../../src/protocol/messages/consumer-group-heartbeat.ts';
import type { PeerPorts } from '../actors/peer.ts';
import { CONSUMER_GROUP_HEARTBEAT } from './calls.ts';
import { splitPartition } from './consumer-protocol.ts';
import type { GroupAsk, GroupPartition } from './group-events.ts';
import type { MemberPlan } from './group-scenario.ts';
import type { GroupTopics } from './group-topics.ts';
import type { GroupLedger } from './ledger.ts';
import { Member } from './member.ts';

/** Delay before a client that the group rejected starts over. */
const REFUSED_RETRY_MS = 400;
/** Delay before the heartbeat that acknowledges a new assignment. */
const ACKNOWLEDGE_MS = 5;
const FIRST_COMMIT_BY_EPOCH = 9;
const FIRST_VERSION_WITH_OWN_MEMBER_ID = 1;
const LEAVES = -1;
const LEAVES_FOR_A_WHILE = -2;

/**
 * One incarnation of a consumer protocol (KIP-848) member. Its heartbeats carry only the fields that changed.
 * Like Kafka's consumer, it reconciles each target assignment by revoking the partitions it lost, adding the
 * new ones, and reporting what it owns.
 *
 * States: `finding` → `joining` → `stable` ⇄ `reconciling`. A fenced member returns to `joining`. Any state
 * moves to `gone` when the member stops or leaves.
 */
export class ConsumerMember extends Member {
  /** The member epoch, or 0 when joining. */
  generation = 0;
  /**
   * Whether the next heartbeat must include all fields because the outcome of the previous one is unknown.
   */
  #isFull = true;

  constructor(plan: MemberPlan, life: number, ledger: GroupLedger, topics: GroupTopics, ports: PeerPorts) {
    super(plan, life, ledger, topics, ports);
    if (plan.versions.join >= FIRST_VERSION_WITH_OWN_MEMBER_ID) this.memberId = `id-${this.actor}`;
  }

  start(): void {
    this.peer.start();
    this.#tick();
    this.commitNowAndThen();
  }

  leave(): void {
    if (this.state === 'gone' || this.paused) return;
    this.giveUp(null);
    this.round++;
    this.state = 'gone';
    const { group: groupId, instanceId } = this.plan;
    const { memberId, generation } = this;
    const memberEpoch = instanceId === null ? LEAVES : LEAVES_FOR_A_WHILE;
    let ask: GroupAsk | null = null;
    const sent =
      generation > 0 &&
      this.peer.send(
        CONSUMER_GROUP_HEARTBEAT,
        () => ({ groupId, memberId, memberEpoch, instanceId }),
        { maxVersion: this.plan.versions.join },
        (response) => {
          this.ledger.told(ask as GroupAsk, response?.errorCode ?? null);
          this.peer.stop();
        },
      );
    if (sent) ask = this.ledger.ask({ api: 'leave', ...this.caller() });
    else this.peer.stop();
  }

  // Heartbeats

  #tick(): void {
    if (this.state === 'gone') return;
    const soon = this.state !== 'stable' && !this.asking;
    this.peer.later(soon ? ACKNOWLEDGE_MS : this.plan.heartbeatMs, () => this.#tick());
    if (this.asking || this.paused) return;
    if (this.state === 'finding') this.find();
    else this.#heartbeat();
  }

  #heartbeat(): void {
    const { plan, memberId, generation: memberEpoch } = this;
    const round = this.round;
    const joins = memberEpoch === 0;
    const tells = joins || this.#isFull;
    const reports = tells || this.state === 'reconciling';
    const reported = this.state;
    const topicPartitions = joins ? [] : this.#ownedById();
    let ask: GroupAsk | null = null;
    const sent = this.peer.send(
      CONSUMER_GROUP_HEARTBEAT,
      () => ({
        groupId: plan.group,
        memberId,
        memberEpoch,
        instanceId: plan.instanceId,
        rebalanceTimeoutMs: tells ? plan.rebalanceTimeoutMs : -1,
        ...(plan.pattern === null
          ? { subscribedTopicNames: tells ? [...plan.topics] : null }
          : { subscribedTopicRegex: tells ? plan.pattern : null, subscribedTopicNames: null }),
        serverAssignor: tells ? plan.assignor : null,
        topicPartitions: reports ? topicPartitions : null,
      }),
      { maxVersion: plan.versions.join },
      (response) =>
        this.deliver(() => {
          const isCurrent = round === this.round && this.state !== 'gone';
          if (isCurrent) this.asking = false;
          this.#answered(ask as GroupAsk, response, isCurrent, reported === 'reconciling');
        }),
    );
    this.asking = sent;
    if (sent) ask = this.ledger.ask({ api: 'consumer-heartbeat', ...this.caller() });
  }

  #ownedById(): { topicId: string; partitions: number[] }[] {
    const byTopic = Map.groupBy([...this.owned].map(splitPartition), ({ topic }) => this.topics.idOf(topic));
    byTopic.delete(ZERO_UUID);
    return [...byTopic].map(([topicId, of]) => ({ topicId, partitions: of.map(({ index }) => index) }));
  }

  #answered(
    ask: GroupAsk,
    response: ConsumerGroupHeartbeatResponse | null,
    isCurrent: boolean,
    hasReported: boolean,
  ): void {
    const errorCode = response?.errorCode ?? null;
    if (response === null || errorCode !== ErrorCode.NONE || !isCurrent) {
      const generation = errorCode === ErrorCode.NONE ? (response?.memberEpoch ?? -1) : -1;
      this.ledger.told(ask, errorCode, { generation });
      if (isCurrent) this.#refused(errorCode);
      return;
    }
    this.#isFull = false;
    const target = response.assignment === null ? null : this.#named(response.assignment.topicPartitions);
    if (target !== null) this.giveUp([...this.owned].filter((partition) => !target.includes(partition)));
    this.memberId = response.memberId ?? this.memberId;
    this.generation = response.memberEpoch;
    const { rebalanceTimeoutMs, sessionTimeoutMs } = this.plan;
    this.ledger.told(ask, errorCode, {
      generation: response.memberEpoch,
      memberId: this.memberId,
      assigned: target,
      // A member that must revoke partitions can be fenced for failing to do so, even if it keeps
      // heartbeating.
      secureMs: target === null ? Math.min(rebalanceTimeoutMs, sessionTimeoutMs) : 0,
    });
    if (target !== null) {
      const isNew = target.some((partition) => !this.owned.has(partition));
      this.owned = new Set(target);
      this.state = 'reconciling';
      if (isNew) this.fetch();
    } else if (hasReported || this.state === 'joining') this.state = 'stable';
  }

  /** Resolves topic IDs to names. Unknown topics are skipped until the coordinator resends the assignment. */
  #named(
    topics: readonly { readonly topicId: string; readonly partitions: readonly number[] }[],
  ): GroupPartition[] {
    return topics.flatMap(({ topicId, partitions }) => {
      const name = this.topics.nameOf(topicId);
      if (name === '') this.#isFull = true;
      return name === '' ? [] : partitions.map((partition) => `${name}-${partition}`);
    });
  }

  #joinAnew(): void {
    this.giveUp(null);
    this.round++;
    this.asking = false;
    this.generation = 0;
    this.state = 'joining';
  }

  #refused(errorCode: ErrorCode | null): void {
    this.#isFull = true;
    switch (errorCode) {
      case ErrorCode.FENCED_MEMBER_EPOCH:
      case ErrorCode.UNKNOWN_MEMBER_ID:
      case ErrorCode.GROUP_ID_NOT_FOUND:
        return this.#joinAnew();
      case ErrorCode.FENCED_INSTANCE_ID:
        return this.die();
      case null:
      case ErrorCode.COORDINATOR_LOAD_IN_PROGRESS:
      case ErrorCode.COORDINATOR_NOT_AVAILABLE:
      case ErrorCode.NOT_COORDINATOR:
        return undefined;
      default: {
        this.#joinAnew();
        this.asking = true;
        const round = this.round;
        this.peer.later(REFUSED_RETRY_MS, () => {
          if (round === this.round) this.asking = false;
        });
        return undefined;
      }
    }
  }

  // Offsets

  protected override get maxCommitVersion(): number {
    return Math.max(this.plan.versions.commit, FIRST_COMMIT_BY_EPOCH);
  }

  protected override get mayCommit(): boolean {
    return this.generation > 0;
  }

  protected override committed(round: number, errorCode: ErrorCode | null): void {
    if (round === this.round && errorCode === ErrorCode.UNKNOWN_MEMBER_ID) this.#refused(errorCode);
  }
}
