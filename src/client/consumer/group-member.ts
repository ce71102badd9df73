/**
 * A member of a classic consumer group. It uses the `range` assignor, which every Kafka client supports. The
 * caller joins, consumes its assignment until `mustRejoin` is set, commits, and rejoins. Heartbeats run in
 * the background.
 *
 * | error                                 | reaction                                  |
 * | ------------------------------------- | ----------------------------------------- |
 * | MEMBER_ID_REQUIRED                    | rejoin with the assigned member ID        |
 * | REBALANCE_IN_PROGRESS                 | set `mustRejoin` and keep the member ID   |
 * | UNKNOWN_MEMBER_ID, ILLEGAL_GENERATION | set `mustRejoin` and reset the member ID  |
 */
import { ErrorCode } from '../../base/errors.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import type { TimerHandle } from '../../io/clock.ts';
import type { JoinGroupResponse } from '../../protocol/messages/join-group.ts';
import { responseError, ClientError, type Done } from '../client-error.ts';
import { type ClientOptions, type ClientPorts, Cluster } from '../cluster.ts';
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
  type TopicPartition,
} from '../consumer-protocol.ts';
import { CoordinatorClient, primaryErrorCode } from '../coordinator-client.ts';
import { HEARTBEAT, JOIN_GROUP, LEAVE_GROUP, OFFSET_COMMIT, SYNC_GROUP } from '../group-apis.ts';
import { assignRange } from './range-assignor.ts';
import { withRetries } from '../retry.ts';

export interface GroupMemberOptions extends ClientOptions {
  readonly groupId: string;
  readonly topics: readonly string[];
  /** How long an operation is retried. Defaults to 30 s. */
  readonly timeoutMs?: number;
  /** Defaults to 45 s, as in Kafka. */
  readonly sessionTimeoutMs?: number;
  /** How long the coordinator waits for members to rejoin. Defaults to one minute. */
  readonly rebalanceTimeoutMs?: number;
  /** Defaults to a third of the session timeout, capped at 3 s. */
  readonly heartbeatIntervalMs?: number;
  /**
   * How often the group leader checks the subscribed topics for a changed partition count, which triggers a
   * rebalance. Defaults to 5 minutes, as in Kafka.
   */
  readonly metadataMaxAgeMs?: number;
}

export interface OffsetToCommit extends TopicPartition {
  readonly offset: number;
  /** The leader epoch of the record before `offset`. Defaults to -1 (unknown). */
  readonly leaderEpoch?: number;
}

/** Identifies the group, and optionally the member, in a transactional offset commit. */
export interface GroupMetadata {
  readonly groupId: string;
  /** Defaults to -1, which skips the generation check. */
  readonly generationId?: number;
  /** Defaults to no member. */
  readonly memberId?: string;
  readonly groupInstanceId?: string | null;
}

const PROTOCOL_TYPE = 'consumer';
const PROTOCOL_NAME = 'range';
const MAX_HEARTBEAT_INTERVAL_MS = 3000;
/**
 * Maximum join attempts. An attempt is repeated if the coordinator assigns or rejects the member ID, or if
 * another rebalance starts.
 */
const MAX_JOIN_ATTEMPTS = 100;
const LAST_COMMIT_VERSION_WITH_NAMES = 9;

export class GroupMember {
  readonly #cluster: Cluster;
  readonly #coordinators: CoordinatorClient;
  readonly #groupId: string;
  #topics: readonly string[];
  readonly #timeoutMs: number;
  readonly #sessionTimeoutMs: number;
  readonly #rebalanceTimeoutMs: number;
  readonly #heartbeatIntervalMs: number;
  readonly #metadataMaxAgeMs: number;
  /** The partition count of each topic at the last assignment, or null if this member is not the leader. */
  #assignedCounts: ReadonlyMap<string, number> | null = null;
  #nextMetadataCheckMs = 0;
  #memberId = '';
  #generationId = -1;
  #mustRejoin = true;
  #heartbeatError: ClientError | null = null;
  #timer: TimerHandle | null = null;

  constructor(ports: ClientPorts, options: GroupMemberOptions) {
    this.#cluster = new Cluster(ports, options);
    this.#timeoutMs = options.timeoutMs ?? 30_000;
    this.#coordinators = new CoordinatorClient(this.#cluster, this.#timeoutMs);
    this.#groupId = options.groupId;
    this.#topics = options.topics;
    this.#sessionTimeoutMs = options.sessionTimeoutMs ?? 45_000;
    this.#rebalanceTimeoutMs = options.rebalanceTimeoutMs ?? 60_000;
    this.#heartbeatIntervalMs =
      options.heartbeatIntervalMs ??
      Math.min(MAX_HEARTBEAT_INTERVAL_MS, Math.floor(this.#sessionTimeoutMs / 3));
    this.#metadataMaxAgeMs = options.metadataMaxAgeMs ?? 300_000;
  }

  /**
   * True before the first `join`, and from the moment the member learns that it must rejoin until `join`
   * succeeds.
   */
  get mustRejoin(): boolean {
    return this.#mustRejoin;
  }

  /** The membership that a producer needs to commit offsets in a transaction. */
  get metadata(): GroupMetadata {
    return { groupId: this.#groupId, generationId: this.#generationId, memberId: this.#memberId };
  }

  /**
   * Joins or rejoins the group. Returns the partitions that this member owns until `mustRejoin` is set.
   * @param topics replaces the subscription.
   * @throws ClientError
   */
  async join(topics: readonly string[] = this.#topics): Promise<TopicPartition[]> {
    this.#topics = topics;
    this.#stopHeartbeats();
    for (let attempt = 0; attempt < MAX_JOIN_ATTEMPTS; attempt++) {
      const joinResponse = await this.#joinOnce();
      if (joinResponse === null) continue;
      const assignment = await this.#sync(joinResponse);
      if (assignment === null) continue;
      this.#mustRejoin = false;
      this.#heartbeatError = null;
      this.#armHeartbeat();
      return assignment;
    }
    throw new ClientError(
      'REQUEST_TIMEOUT',
      `group ${this.#groupId} did not stabilize after ${MAX_JOIN_ATTEMPTS} join attempts`,
    );
  }

  /**
   * Commits offsets.
   * @returns false if the group is rebalancing or the member was removed, in which case other members may now
   * own the partitions.
   * @param topicIdOf identifies the topics that were read, so that a re-created one rejects the offsets
   * @throws ClientError if the commit fails, or if a heartbeat has failed since the last `join`.
   */
  async commit(
    offsets: readonly OffsetToCommit[],
    topicIdOf?: (topic: string) => Uuid | undefined,
  ): Promise<boolean> {
    if (this.#heartbeatError !== null) throw this.#heartbeatError;
    if (offsets.length === 0) return true;
    const topics = [...Map.groupBy(offsets, ({ topic }) => topic)].map(([name, partitions]) => ({
      name,
      topicId: topicIdOf?.(name) ?? ZERO_UUID,
      partitions: partitions.map(({ partition, offset, leaderEpoch = -1 }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedLeaderEpoch: leaderEpoch,
        committedMetadata: '',
      })),
    }));
    const useTopicIds = topics.every(({ topicId }) => topicId !== ZERO_UUID);
    const response = await this.#coordinators.send(this.#groupId, {
      call: OFFSET_COMMIT,
      buildRequest: () => ({
        groupId: this.#groupId,
        generationIdOrMemberEpoch: this.#generationId,
        memberId: this.#memberId,
        topics,
      }),
      errorCodeOf: ({ topics: topicResponses }) => primaryErrorCode(topicResponses),
      maxVersion: useTopicIds ? OFFSET_COMMIT.maxVersion : LAST_COMMIT_VERSION_WITH_NAMES,
    });
    for (const topic of response.topics) {
      for (const { partitionIndex, errorCode } of topic.partitions) {
        if (errorCode === ErrorCode.NONE) continue;
        if (this.#handleRejoinError(errorCode)) return false;
        const name = topic.name || topics.find(({ topicId }) => topicId === topic.topicId)?.name;
        throw responseError(
          `commit offset of ${name}-${partitionIndex} in group ${this.#groupId}`,
          errorCode,
        );
      }
    }
    return true;
  }

  /**
   * Leaves the group so that the other members can take over immediately. Non-retriable error codes are
   * ignored.
   * @throws ClientError if the request fails or its retries time out.
   */
  async leave(): Promise<void> {
    this.#stopHeartbeats();
    if (this.#memberId === '') return;
    const memberId = this.#memberId;
    this.#memberId = '';
    const buildRequest = (version: number) =>
      // Version 3 replaced the single member ID with a list of members.
      version >= 3
        ? { groupId: this.#groupId, memberId: '', members: [{ memberId }] }
        : { groupId: this.#groupId, memberId, members: [] };
    await this.#coordinators.send(this.#groupId, {
      call: LEAVE_GROUP,
      buildRequest,
      errorCodeOf: ({ errorCode }) => errorCode,
    });
  }

  /** Closes the client immediately without leaving the group. */
  close(): void {
    this.#stopHeartbeats();
    this.#cluster.close();
  }

  /** Sends JoinGroup. Returns null if the join must be retried. */
  async #joinOnce(): Promise<JoinGroupResponse | null> {
    const metadata = encodeSubscription(this.#topics);
    const response = await this.#coordinators.send(this.#groupId, {
      call: JOIN_GROUP,
      buildRequest: () => ({
        groupId: this.#groupId,
        sessionTimeoutMs: this.#sessionTimeoutMs,
        rebalanceTimeoutMs: this.#rebalanceTimeoutMs,
        memberId: this.#memberId,
        protocolType: PROTOCOL_TYPE,
        protocols: [{ name: PROTOCOL_NAME, metadata }],
      }),
      errorCodeOf: ({ errorCode }) => errorCode,
      // The coordinator responds only after every member has joined.
      waitMs: this.#rebalanceTimeoutMs,
    });
    if (response.errorCode === ErrorCode.MEMBER_ID_REQUIRED) {
      this.#memberId = response.memberId;
      return null;
    }
    if (this.#handleRejoinError(response.errorCode)) return null;
    if (response.errorCode !== ErrorCode.NONE)
      throw responseError(`join group ${this.#groupId}`, response.errorCode);
    this.#memberId = response.memberId;
    this.#generationId = response.generationId;
    return response;
  }

  /** Sends SyncGroup and returns this member's assignment, or null if the member must rejoin. */
  async #sync(joinResponse: JoinGroupResponse): Promise<TopicPartition[] | null> {
    const isLeader = joinResponse.leader === joinResponse.memberId && !joinResponse.skipAssignment;
    this.#assignedCounts = null;
    const assignments = isLeader ? await this.#assign(joinResponse) : [];
    const response = await this.#coordinators.send(this.#groupId, {
      call: SYNC_GROUP,
      buildRequest: () => ({
        groupId: this.#groupId,
        generationId: this.#generationId,
        memberId: this.#memberId,
        protocolType: PROTOCOL_TYPE,
        protocolName: PROTOCOL_NAME,
        assignments,
      }),
      errorCodeOf: ({ errorCode }) => errorCode,
      waitMs: this.#rebalanceTimeoutMs,
    });
    if (this.#handleRejoinError(response.errorCode)) return null;
    if (response.errorCode !== ErrorCode.NONE)
      throw responseError(`sync group ${this.#groupId}`, response.errorCode);
    return decodeAssignment(response.assignment);
  }

  async #assign(joinResponse: JoinGroupResponse): Promise<{ memberId: string; assignment: Buffer }[]> {
    const members = joinResponse.members.map(({ memberId, groupInstanceId, metadata }) => ({
      memberId,
      instanceId: groupInstanceId,
      topics: decodeSubscription(metadata),
    }));
    const topics = [...new Set(members.flatMap((member) => member.topics))];
    const counts = await this.#partitionCounts(topics);
    this.#assignedCounts = counts;
    this.#nextMetadataCheckMs = this.#cluster.ports.clock.monotonicMs() + this.#metadataMaxAgeMs;
    return [...assignRange(members, counts)].map(([memberId, partitions]) => ({
      memberId,
      assignment: encodeAssignment(partitions),
    }));
  }

  async #partitionCounts(topics: readonly string[]): Promise<Map<string, number>> {
    await withRetries(this.#cluster, this.#timeoutMs, (done: Done<true>) =>
      this.#cluster.refresh(topics, false, (error) => done(error ?? true)),
    );
    return new Map(
      topics.map((topic) => [topic, this.#cluster.metadata.topic(topic)?.partitions.length ?? 0]),
    );
  }

  /**
   * Requests a rejoin if a subscribed topic's partition count has changed since the last assignment.
   * @throws ClientError
   */
  async #checkPartitionCounts(): Promise<void> {
    const { clock } = this.#cluster.ports;
    const assigned = this.#assignedCounts;
    if (assigned === null || clock.monotonicMs() < this.#nextMetadataCheckMs) return;
    this.#nextMetadataCheckMs = clock.monotonicMs() + this.#metadataMaxAgeMs;
    const counts = await this.#partitionCounts([...assigned.keys()]);
    // A rebalance during the lookup has made the comparison obsolete.
    if (assigned !== this.#assignedCounts) return;
    for (const [topic, count] of counts) if (count !== assigned.get(topic)) this.#mustRejoin = true;
  }

  #armHeartbeat(): void {
    // A heartbeat that was in flight during a rejoin must not start a second timer.
    this.#stopHeartbeats();
    const { clock } = this.#cluster.ports;
    this.#timer = clock.schedule(clock.monotonicMs() + this.#heartbeatIntervalMs, () => {
      this.#timer = null;
      void this.#heartbeat();
    });
  }

  async #heartbeat(): Promise<void> {
    const generationId = this.#generationId;
    try {
      const { errorCode } = await this.#coordinators.send(this.#groupId, {
        call: HEARTBEAT,
        buildRequest: () => ({ groupId: this.#groupId, generationId, memberId: this.#memberId }),
        errorCodeOf: (response) => response.errorCode,
      });
      // Ignore the response if the member has rejoined or left in the meantime.
      if (generationId !== this.#generationId || this.#memberId === '') return;
      if (!this.#handleRejoinError(errorCode) && errorCode !== ErrorCode.NONE)
        this.#heartbeatError = responseError(`heartbeat in group ${this.#groupId}`, errorCode);
      // Only the group leader performs this check.
      if (!this.#mustRejoin) await this.#checkPartitionCounts();
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      const isCurrent = generationId === this.#generationId && error.reason !== 'CLOSED';
      if (isCurrent) this.#heartbeatError = error;
    }
    if (this.#heartbeatError === null && !this.#mustRejoin && !this.#cluster.closed) this.#armHeartbeat();
  }

  /** Handles the errors that require a rejoin, and returns whether `errorCode` is one of them. */
  #handleRejoinError(errorCode: ErrorCode): boolean {
    const isMembershipLost =
      errorCode === ErrorCode.UNKNOWN_MEMBER_ID || errorCode === ErrorCode.ILLEGAL_GENERATION;
    if (isMembershipLost) this.#memberId = '';
    const mustRejoin = isMembershipLost || errorCode === ErrorCode.REBALANCE_IN_PROGRESS;
    if (mustRejoin) this.#mustRejoin = true;
    return mustRejoin;
  }

  #stopHeartbeats(): void {
    if (this.#timer !== null) this.#cluster.ports.clock.cancel(this.#timer);
    this.#timer = null;
  }
}
