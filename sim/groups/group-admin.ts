import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import { CREATE_TOPICS, DELETE_TOPICS, METADATA } from '../../src/client/apis.ts';
import { ActorClient, type ActorPorts } from '../actors/actor-client.ts';
import { CREATE_PARTITIONS, DELETE_GROUPS, LEAVE_GROUP, OFFSET_DELETE } from './calls.ts';
import { splitPartition } from './consumer-protocol.ts';
import type { CommittedValue, GroupPartition } from './group-events.ts';
import type { GroupTopicPlan } from './group-scenario.ts';
import type { GroupTopics } from './group-topics.ts';
import type { GroupLedger } from './ledger.ts';
import { OffsetsClient } from './offsets-client.ts';

const RETRY_MS = 50;
const UNLIMITED_VERSION = 99;
const ADMIN = 'admin';
/** The value recorded for a deleted offset. */
const DELETED: CommittedValue = 'deleted';

/**
 * An admin client that belongs to no group. It creates and deletes topics, deletes groups and offsets,
 * removes static members, and commits and fetches offsets as a non-member.
 */
export class GroupAdmin {
  readonly #ledger: GroupLedger;
  readonly #topics: GroupTopics;
  readonly #offsets: OffsetsClient;
  readonly #client: ActorClient;

  constructor(ledger: GroupLedger, topics: GroupTopics, ports: ActorPorts) {
    this.#ledger = ledger;
    this.#topics = topics;
    this.#offsets = new OffsetsClient(ledger, topics);
    this.#client = new ActorClient(ADMIN, ports, () => undefined);
    this.#client.start();
  }

  /** Creates a topic, retrying until it succeeds. Calls `done` once the broker reports the topic ID. */
  createTopic(plan: GroupTopicPlan, done: () => void): void {
    const retry = (): void => this.#client.schedule(RETRY_MS, () => this.createTopic(plan, done));
    const { name, partitions: numPartitions } = plan;
    const topic = { name, numPartitions, replicationFactor: 1, assignments: [], configs: [] };
    const sent = this.#client.send(
      CREATE_TOPICS,
      () => ({ topics: [topic], timeoutMs: 1_000, validateOnly: false }),
      {},
      (response) => {
        const errorCode = response?.topics[0]?.errorCode;
        const exists = errorCode === ErrorCode.NONE || errorCode === ErrorCode.TOPIC_ALREADY_EXISTS;
        if (!exists) return retry();
        return this.refreshTopic(name, done);
      },
    );
    if (!sent) retry();
  }

  /**
   * Polls metadata until the topic exists, then stores its ID and partition count in the `GroupTopics` that
   * all clients share.
   */
  refreshTopic(name: string, done: () => void): void {
    const retry = (): void => this.#client.schedule(RETRY_MS, () => this.refreshTopic(name, done));
    const sent = this.#client.send(
      METADATA,
      () => ({ topics: [{ name }], allowAutoTopicCreation: false }),
      {},
      (response) => {
        const topic = response?.topics[0];
        if (topic?.errorCode !== ErrorCode.NONE || topic.partitions.length === 0) return retry();
        const known = { id: topic.topicId, partitions: topic.partitions.length };
        return this.#topics.set(name, known) ? done() : retry();
      },
    );
    if (!sent) retry();
  }

  /** Deletes a topic, which also deletes its committed offsets. Calls `done` once the topic is gone. */
  deleteTopic(
    name: string,
    groups: readonly string[],
    partitions: readonly GroupPartition[],
    done: () => void,
  ): void {
    this.#topics.delete(name);
    for (const group of groups)
      this.#ledger.recordRequest({ api: 'delete-topic', group, actor: ADMIN, values: deletions(partitions) });
    this.#tryToDeleteTopic(name, done);
  }

  #tryToDeleteTopic(name: string, done: () => void): void {
    const retry = (): void => this.#client.schedule(RETRY_MS, () => this.#tryToDeleteTopic(name, done));
    const sent = this.#client.send(
      DELETE_TOPICS,
      () => ({ topics: [{ name, topicId: ZERO_UUID }], topicNames: [name], timeoutMs: 1_000 }),
      {},
      (response) => {
        const errorCode = response?.responses[0]?.errorCode;
        if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return done();
        return retry();
      },
    );
    if (!sent) retry();
  }

  /** Adds partitions to a topic. Does not retry. */
  addPartitions(name: string, count: number): void {
    this.#client.send(
      CREATE_PARTITIONS,
      () => ({ topics: [{ name, count, assignments: null }], timeoutMs: 1_000, validateOnly: false }),
      {},
      (response) => {
        const errorCode = response?.results[0]?.errorCode;
        this.#ledger.world.note(
          `admin: expand ${name} to ${count} partitions: ` +
            `${errorCode === undefined ? 'connection lost' : errorName(errorCode)}`,
        );
        this.refreshTopic(name, () => undefined);
      },
    );
  }

  /** Requests deletion of a group, which succeeds only if the group is empty. Does not retry. */
  deleteGroup(group: string, partitions: readonly GroupPartition[]): void {
    const sent = this.#client.send(
      DELETE_GROUPS,
      () => ({ groupsNames: [group] }),
      {},
      (response) => this.#ledger.recordResponse(request, response?.results[0]?.errorCode ?? null),
    );
    if (!sent) return;
    const request = this.#ledger.recordRequest({
      api: 'delete-group',
      group,
      actor: ADMIN,
      values: deletions(partitions),
    });
  }

  /** Requests deletion of offsets, which fails for topics that the group is subscribed to. Does not retry. */
  deleteOffsets(group: string, partitions: readonly GroupPartition[]): void {
    const byTopic = [...Map.groupBy(partitions.map(splitPartition), ({ topic }) => topic)];
    const sent = this.#client.send(
      OFFSET_DELETE,
      () => ({
        groupId: group,
        topics: byTopic.map(([name, entries]) => ({
          name,
          partitions: entries.map(({ index }) => ({ partitionIndex: index })),
        })),
      }),
      {},
      (response) => {
        const failed = response?.topics
          .flatMap(({ partitions: entries }) => entries)
          .find(({ errorCode }) => errorCode !== ErrorCode.NONE);
        const errorCode =
          response?.errorCode === ErrorCode.NONE
            ? (failed?.errorCode ?? ErrorCode.NONE)
            : response?.errorCode;
        // With several topics the deletion may have partially succeeded, so record the outcome as unknown.
        const maybePartial = failed !== undefined && byTopic.length > 1;
        this.#ledger.recordResponse(request, maybePartial ? null : (errorCode ?? null));
      },
    );
    if (!sent) return;
    const request = this.#ledger.recordRequest({
      api: 'delete-offsets',
      group,
      actor: ADMIN,
      values: deletions(partitions),
    });
  }

  /** Removes a static member by its instance ID. */
  removeStaticMember(group: string, instanceId: string): void {
    const sent = this.#client.send(
      LEAVE_GROUP,
      () => ({ groupId: group, members: [{ memberId: '', groupInstanceId: instanceId }] }),
      {},
      (response) =>
        this.#ledger.recordResponse(request, response?.members[0]?.errorCode ?? response?.errorCode ?? null),
    );
    if (!sent) return;
    const request = this.#ledger.recordRequest({ api: 'leave', group, actor: ADMIN, instanceId });
  }

  /** Commits as a non-member, which only an empty group accepts. */
  commit(group: string, partitions: readonly GroupPartition[], maxVersion: number): void {
    if (partitions.length === 0) return;
    this.#offsets.commit(
      this.#client,
      caller(group),
      { partitions, maxVersion },
      runImmediately,
      () => undefined,
    );
  }

  /** Fetches offsets, retrying until it succeeds, then calls `done`. */
  fetch(group: string, partitions: readonly GroupPartition[], done: () => void): void {
    if (partitions.length === 0) return done();
    const retry = (): void => this.#client.schedule(RETRY_MS, () => this.fetch(group, partitions, done));
    const options = {
      partitions,
      maxVersion: UNLIMITED_VERSION,
      requireStable: this.#client.ports.random.chance(0.5),
    };
    const sent = this.#offsets.fetch(this.#client, caller(group), options, runImmediately, (found) =>
      found === null ? retry() : done(),
    );
    if (!sent) retry();
    return undefined;
  }
}

function caller(group: string) {
  return { group, actor: ADMIN, memberId: '', instanceId: null, generation: -1 };
}

function runImmediately(work: () => void): void {
  work();
}

function deletions(partitions: readonly GroupPartition[]): Map<GroupPartition, CommittedValue> {
  return new Map(partitions.map((partition) => [partition, DELETED]));
}
