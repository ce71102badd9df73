import { ErrorCode } from '../../../../src/base/errors.ts';
import type { Random } from '../../../../src/base/random.ts';
import {
  HEARTBEAT,
  JOIN_GROUP,
  LEAVE_GROUP,
  OFFSET_FETCH,
  SYNC_GROUP,
} from '../../../../src/client/group-apis.ts';
import { codecOf } from '../../../../src/protocol/codec.ts';
import { ConsumerProtocolAssignment } from '../../../../src/protocol/messages/consumer-protocol-assignment.ts';
import { ConsumerProtocolSubscription } from '../../../../src/protocol/messages/consumer-protocol-subscription.ts';
import type { Fields } from '../../../harness/tables/table-member.ts';
import { eventually } from '../../../harness/wait.ts';
import { type Consumer, decodeAssignment, describeGroup, type GroupSummary } from './consumer-state.ts';
import type { BrokerView, GroupPair, Request } from './group-pair.ts';
import { drawEpoch, TIMEOUT_MS, TOPICS } from './sequence.ts';

/** The last JoinGroup version that admits a dynamic member with a single request. */
const LAST_VERSION_WITHOUT_REQUIRED_MEMBER_ID = 3;
/** Length of the version that precedes a subscription or an assignment. */
const PREFIX_BYTES = 2;

interface Join {
  readonly request: Request;
  readonly responses: readonly Promise<Fields>[];
}

/**
 * The requests of classic consumers. A classic group parks JoinGroup and SyncGroup, so a step sends one only
 * if a describe shows its effect, or else sends those of all members. No step depends on who the leader is,
 * because Kafka picks it by the hash of a random ID.
 */
export class ClassicRequests {
  readonly #pair: GroupPair;
  readonly #random: Random;
  readonly #consumers: readonly Consumer[];
  readonly #joins = new Map<Consumer, Join>();

  constructor(pair: GroupPair, random: Random, consumers: readonly Consumer[]) {
    this.#pair = pair;
    this.#random = random;
    this.#consumers = consumers;
  }

  async start(consumer: Consumer, group: GroupSummary): Promise<void> {
    // A consumer group accepts any ID. One that it generated would order the members at random.
    const choosesId = group.type === 'consumer' && group.memberIds.length > 0 && consumer.instanceId === null;
    await this.#join(consumer, choosesId ? consumer.memberId : '', group);
  }

  async step(consumer: Consumer, group: GroupSummary): Promise<void> {
    const random = this.#random;
    const members = this.#membersOf(group);
    const isMember = members.includes(consumer);
    if (random.chance(0.25)) {
      const body = this.#identityOf(consumer, drawEpoch(random, consumer.epoch));
      await this.#pair.request('Heartbeat', { call: HEARTBEAT, version: 4, body });
    } else if (isMember && group.state === 'CompletingRebalance' && random.chance(0.8)) {
      await this.#syncAll(members);
    } else if (!isMember || (group.state !== 'CompletingRebalance' && random.chance(0.35))) {
      await this.#sync(consumer, drawEpoch(random, consumer.epoch), []);
    } else if (group.state === 'PreparingRebalance') {
      await this.#joinAll(members);
    } else {
      await this.#join(consumer, consumer.memberId, group);
    }
  }

  /**
   * After a downgrade during reconciliation the brokers differ by design (compatibility.md), until the
   * next rebalance.
   */
  async rebalanceIfDowngraded(): Promise<void> {
    const group = await this.#describeOn(this.#pair.views[0]);
    if (group.type !== 'classic') return;
    await this.#joinAll(this.#membersOf(group));
    await this.#syncAll(this.#membersOf(group));
  }

  /** An admin client can remove a member of either protocol, and a static one by its instance ID alone. */
  async leave({ memberId, instanceId }: Consumer): Promise<void> {
    const members = [
      {
        memberId: instanceId !== null && this.#random.chance(0.5) ? '' : memberId,
        groupInstanceId: instanceId,
      },
    ];
    await this.#pair.request('LeaveGroup', {
      call: LEAVE_GROUP,
      version: 5,
      body: { groupId: this.#pair.groupId, members },
    });
  }

  /** Compares the responses of the JoinGroup requests that are no longer parked. */
  async collectJoins({ state, memberIds }: GroupSummary): Promise<void> {
    for (const [consumer, join] of this.#joins) {
      if (state === 'PreparingRebalance' && memberIds.includes(consumer.memberId)) continue;
      await this.#collect(consumer, join);
    }
  }

  #describeOn(view: BrokerView): Promise<GroupSummary> {
    return describeGroup(async (_, request) => view.withNames(await view.send(request)), this.#pair.groupId);
  }

  #membersOf({ memberIds }: GroupSummary): Consumer[] {
    return this.#consumers.filter(({ memberId }) => memberIds.includes(memberId));
  }

  async #joinAll(members: readonly Consumer[]): Promise<void> {
    await Promise.all(
      members.map((member) =>
        this.#collect(member, this.#joins.get(member) ?? this.#sendJoin(member, member.memberId)),
      ),
    );
  }

  async #syncAll(members: readonly Consumer[]): Promise<void> {
    await Promise.all(members.map((member) => this.#sync(member, member.epoch, assign(members))));
  }

  async #collect(consumer: Consumer, { request, responses }: Join): Promise<void> {
    this.#joins.delete(consumer);
    const response = this.#pair.compare('JoinGroup', request, await Promise.all(responses));
    if (response['errorCode'] === ErrorCode.NONE) consumer.epoch = response['generationId'] as number;
  }

  async #join(consumer: Consumer, memberId: string, before: GroupSummary): Promise<void> {
    const join = this.#sendJoin(consumer, memberId);
    const mayPark = before.type === 'classic' && before.memberIds.length > 0;
    const waitForEffect = async (view: BrokerView, i: number): Promise<void> => {
      let hasResponse = false;
      const settled = Promise.allSettled([join.responses[i]]).then(() => (hasResponse = true));
      if (!mayPark) {
        await settled;
        // The response may precede the commit of a new group's record, which a describe needs. A fetch of
        // stable offsets waits for all earlier records.
        const body = { groups: [{ groupId: this.#pair.groupId, topics: null }], requireStable: true };
        await view.send({ call: OFFSET_FETCH, version: 9, body });
      }
      const isProcessed = async (): Promise<boolean> => {
        const hadResponse = hasResponse;
        const { state, memberIds } = await this.#describeOn(view);
        const newId = memberIds.find((id) => !before.memberIds.includes(id));
        if (newId !== undefined && newId !== consumer.memberId) view.alias(consumer.memberId, newId);
        return (
          hadResponse || (state === 'PreparingRebalance' && (newId !== undefined || state !== before.state))
        );
      };
      await eventually('JoinGroup is processed', isProcessed, { timeoutMs: 30_000, intervalMs: 1 });
    };
    await Promise.all(this.#pair.views.map(waitForEffect));
    if (!mayPark) await this.#collect(consumer, join);
  }

  #sendJoin(consumer: Consumer, memberId: string): Join {
    const { instanceId, topics, owned } = consumer;
    const ownedPartitions = owned.map(({ topicId, partitions }) => ({ topic: topicId.slice(1), partitions }));
    // New user data makes a follower's JoinGroup start a rebalance, as the leader's does.
    const subscription = { topics, userData: this.#random.bytes(4), ownedPartitions };
    const metadata = withVersion(codecOf(ConsumerProtocolSubscription, 1).encode(subscription, PREFIX_BYTES));
    const request: Request = {
      call: JOIN_GROUP,
      version:
        memberId === '' && instanceId === null
          ? LAST_VERSION_WITHOUT_REQUIRED_MEMBER_ID
          : this.#random.between(5, 9),
      // A classic group derives the member ID from the client ID, which keeps the members in order.
      clientId: consumer.memberId,
      body: {
        groupId: this.#pair.groupId,
        memberId,
        groupInstanceId: instanceId,
        sessionTimeoutMs: TIMEOUT_MS,
        rebalanceTimeoutMs: TIMEOUT_MS,
        protocolType: 'consumer',
        protocols: [{ name: 'range', metadata }],
      },
      normalize: (response) => ({
        ...response,
        leader: response['leader'] !== '',
        members: null,
        skipAssignment: null,
      }),
    };
    const join = { request, responses: this.#pair.views.map((view) => view.send(request)) };
    // A request may still be parked when the sequence ends and its connection is closed.
    void Promise.allSettled(join.responses);
    this.#pair.history.push(`JoinGroup sent by ${consumer.memberId} for [${topics.join()}]`);
    this.#joins.set(consumer, join);
    return join;
  }

  async #sync(consumer: Consumer, generationId: number, assignments: readonly Fields[]): Promise<void> {
    const { errorCode, assignment } = await this.#pair.request<{
      errorCode: number;
      assignment: Consumer['owned'];
    }>('SyncGroup', {
      call: SYNC_GROUP,
      version: 5,
      body: {
        ...this.#identityOf(consumer, generationId),
        protocolType: 'consumer',
        protocolName: 'range',
        assignments,
      },
      normalize: (response) => ({
        ...response,
        assignment: decodeAssignment(response['assignment'] as Buffer),
      }),
    });
    if (errorCode === ErrorCode.NONE) consumer.owned = assignment;
  }

  #identityOf({ memberId, instanceId }: Consumer, generationId: number): Fields {
    return { groupId: this.#pair.groupId, memberId, groupInstanceId: instanceId, generationId };
  }
}

/** Deals out each topic's partitions to its subscribers. */
function assign(members: readonly Consumer[]): Fields[] {
  return members.map((member) => {
    const assignedPartitions = Object.entries(TOPICS).flatMap(([topic, length]) => {
      const subscribers = members.filter(({ topics }) => topics.includes(topic));
      const partitions = Array.from({ length }, (_, i) => i).filter(
        (i) => subscribers[i % subscribers.length] === member,
      );
      return partitions.length === 0 ? [] : [{ topic, partitions }];
    });
    const encoded = codecOf(ConsumerProtocolAssignment, 1).encode(
      { assignedPartitions, userData: null },
      PREFIX_BYTES,
    );
    return { memberId: member.memberId, assignment: withVersion(encoded) };
  });
}

function withVersion(encoded: Buffer): Buffer {
  encoded.writeInt16BE(1, 0);
  return encoded;
}
