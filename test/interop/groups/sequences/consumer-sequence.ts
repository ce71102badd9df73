import { ErrorCode } from '../../../../src/base/errors.ts';
import type { Random } from '../../../../src/base/random.ts';
import { defineCall } from '../../../../src/client/apis.ts';
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../../src/protocol/messages/consumer-group-heartbeat.ts';
import type { Fields } from '../../../harness/tables/table-member.ts';
import { ClassicRequests } from './classic-requests.ts';
import { type Consumer, describeGroup, NO_GROUP } from './consumer-state.ts';
import type { GroupPair } from './group-pair.ts';
import { commonStep, drawEpoch, type Sequence, TIMEOUT_MS } from './sequence.ts';

const HEARTBEAT = defineCall(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse);
/** One more than `group.consumer.max.size`. Each is also the name of a topic. */
const SLOTS = ['a', 'b', 'c', 'd', 'e'];
/** None is empty: Kafka can put partitions in the target of a member that joins without a subscription. */
const SUBSCRIPTIONS = [['a'], ['a'], ['a', 'b'], ['a', 'b'], ['b', 'c'], ['a', 'missing'], ['missing']];

export interface ConsumerOptions {
  /** The probability that a new consumer uses the classic protocol. */
  readonly classicShare: number;
  /**
   * Lets members choose an assignor. Each then has a topic of its own, because only the default assignor,
   * `range`, is deterministic.
   */
  readonly choosesAssignor?: boolean;
}

/** Static and dynamic consumers of both protocols, which restart, lose responses and use wrong epochs. */
export class ConsumerSequence implements Sequence {
  readonly #pair: GroupPair;
  readonly #random: Random;
  readonly #options: ConsumerOptions;
  readonly #slots: readonly string[];
  /** Every consumer so far, including those that have left or were replaced. */
  readonly #consumers: Consumer[] = [];
  readonly #classic: ClassicRequests;
  #group = NO_GROUP;

  constructor(pair: GroupPair, random: Random, options: ConsumerOptions) {
    this.#pair = pair;
    this.#random = random;
    this.#options = options;
    this.#slots = SLOTS.slice(0, random.between(2, SLOTS.length));
    this.#classic = new ClassicRequests(pair, random, this.#consumers);
  }

  async describe(): Promise<void> {
    if (this.#group.isReconciling && this.#options.classicShare > 0)
      await this.#classic.rebalanceIfDowngraded();
    this.#group = await describeGroup(
      (label, request) => this.#pair.request(label, request),
      this.#pair.groupId,
    );
    await this.#classic.collectJoins(this.#group);
  }

  async step(): Promise<void> {
    const random = this.#random;
    const slot = random.pick(this.#slots);
    const history = this.#consumers.filter((consumer) => consumer.slot === slot);
    const current = history.find(({ memberId }) => this.#group.memberIds.includes(memberId));
    const consumer = history.length > 0 && random.chance(0.1) ? random.pick(history) : current;
    if (consumer === undefined) return await this.#start(slot, random.chance(0.5) ? slot : null);
    if (consumer === current && consumer.instanceId !== null && random.chance(consumer.epoch < 0 ? 0.6 : 0.1))
      return await this.#start(slot, slot);
    if (random.chance(0.2)) return await commonStep(this.#pair, random, consumer);
    if (random.chance(consumer.isClassic ? 0.15 : 0.03)) return await this.#classic.leave(consumer);
    if (random.chance(0.15)) consumer.topics = this.#drawTopics(slot);
    if (consumer.isClassic) return await this.#classic.step(consumer, this.#group);
    if (random.chance(0.2)) return await this.#heartbeat(consumer, { memberEpoch: random.pick([-1, -2]) });
    if (consumer === current && random.chance(0.1)) return await this.#join(consumer);
    return await this.#heartbeat(consumer, {
      memberEpoch: drawEpoch(random, consumer.epoch),
      topicPartitions: random.chance(0.7) ? consumer.owned : null,
      ...(random.chance(0.4) ? this.#metadataOf(consumer) : null),
      ...(random.chance(0.03) ? { subscribedTopicNames: [] } : null),
    });
  }

  #drawTopics(slot: string): readonly string[] {
    return this.#options.choosesAssignor === true ? [slot] : this.#random.pick(SUBSCRIPTIONS);
  }

  async #start(slot: string, instanceId: string | null): Promise<void> {
    const predecessor = this.#consumers.findLast((consumer) => consumer.slot === slot);
    const consumer: Consumer = {
      slot,
      instanceId,
      memberId: `${slot}${this.#consumers.length}`,
      isClassic: this.#random.chance(this.#options.classicShare),
      topics:
        predecessor !== undefined && this.#random.chance(0.7) ? predecessor.topics : this.#drawTopics(slot),
      epoch: 0,
      owned: [],
    };
    this.#consumers.push(consumer);
    await (consumer.isClassic ? this.#classic.start(consumer, this.#group) : this.#join(consumer));
  }

  #metadataOf({ slot, topics }: Consumer): Fields {
    // Only one member votes, because during a tie Kafka 4.4.0 starts an epoch with every heartbeat.
    const votes = this.#options.choosesAssignor === true && slot === 'a';
    return {
      rebalanceTimeoutMs: TIMEOUT_MS,
      subscribedTopicNames: topics,
      rackId: this.#random.pick([null, null, 'east', 'west']),
      serverAssignor: votes ? this.#random.pick([null, 'range', 'uniform']) : null,
    };
  }

  async #join(consumer: Consumer): Promise<void> {
    // Both brokers start a group at epoch 1 only if its first member has nothing to be assigned.
    const createsGroup = this.#group.type !== 'consumer' && this.#group.memberIds.length === 0;
    consumer.owned = [];
    await this.#heartbeat(consumer, {
      ...this.#metadataOf(consumer),
      ...(createsGroup ? { subscribedTopicNames: [], serverAssignor: null } : null),
      memberEpoch: 0,
      topicPartitions: [],
    });
  }

  async #heartbeat(consumer: Consumer, fields: Fields): Promise<void> {
    const { memberId, instanceId } = consumer;
    const body = { groupId: this.#pair.groupId, memberId, instanceId, ...fields };
    const response = await this.#pair.request<ConsumerGroupHeartbeatResponse>('ConsumerGroupHeartbeat', {
      call: HEARTBEAT,
      version: this.#random.below(2),
      body,
    });
    // An upgrade fails the parked JoinGroup requests even if it is then abandoned.
    if (response.errorCode === ErrorCode.GROUP_MAX_SIZE_REACHED) await this.#classic.collectJoins(NO_GROUP);
    const isLost = this.#random.chance(0.1);
    if (response.errorCode !== ErrorCode.NONE || isLost) return;
    consumer.epoch = response.memberEpoch;
    consumer.owned = response.assignment?.topicPartitions ?? consumer.owned;
  }
}
