import { LRUCache } from 'lru-cache';
import { ErrorCode } from '../../base/errors.ts';
import type { Call } from '../call.ts';
import { responseError, ClientError } from '../client-error.ts';
import type { AdminOptions } from './admin.ts';
import { type ClientPorts, Cluster } from '../cluster.ts';
import { compareTopicPartitions, type TopicPartition } from '../consumer-protocol.ts';
import { CoordinatorClient, primaryErrorCode } from '../coordinator-client.ts';
import {
  DELETE_GROUPS,
  DESCRIBE_GROUPS,
  CONSUMER_GROUP_DESCRIBE,
  LIST_GROUPS,
  OFFSET_COMMIT,
  OFFSET_DELETE,
  OFFSET_FETCH,
  STREAMS_GROUP_DESCRIBE,
} from '../group-apis.ts';
import { SHARE_GROUP_DESCRIBE } from '../share-apis.ts';
import {
  fromClassicGroup,
  fromConsumerGroup,
  fromShareGroup,
  fromStreamsGroup,
  type GroupDescription,
  unknownGroup,
} from './group-description.ts';
import type { BrokerAddress } from '../metadata-cache.ts';
import { groupByTopic, type OffsetResult, toOffsetResults } from './offset-results.ts';
import { ShareOffsetsAdmin } from './share-offsets.ts';

export interface GroupListing {
  readonly groupId: string;
  /** `classic`, `consumer`, `share` or `streams`. Empty if the broker does not report it. */
  readonly type: string;
  /** `consumer` for consumer groups. */
  readonly protocolType: string;
  /** Empty if the broker does not report it. */
  readonly state: string;
  readonly coordinator: number;
}

/** Selects groups. An empty list matches all. */
export interface GroupFilter {
  readonly states?: readonly string[];
  readonly types?: readonly string[];
}

export interface CommittedOffset extends TopicPartition {
  readonly offset: number;
  /** -1 if unknown. */
  readonly leaderEpoch: number;
  readonly metadata: string;
}

interface GroupQuery {
  readonly groupId: string;
  readonly includeAuthorizedOperations: boolean;
}

/** The last versions that identify topics by name. Later versions require topic IDs. */
const OFFSET_COMMIT_MAX_VERSION = 9;
export const OFFSET_FETCH_MAX_VERSION = 9;
/** In the order in which their APIs are tried. */
const GROUP_TYPES = ['consumer', 'classic', 'share', 'streams'] as const;
const MAX_CACHED_TYPES = 100;

/** Admin client for groups and their offsets. Methods retry on retriable errors until the timeout. */
export class GroupAdmin {
  /** Share groups have start offsets instead of committed offsets. */
  readonly shareOffsets: ShareOffsetsAdmin;
  readonly #cluster: Cluster;
  readonly #coordinators: CoordinatorClient;
  /** A group's last type is tried first, so that polling it causes no error responses. */
  readonly #types = new LRUCache<string, GroupDescription['type']>({ max: MAX_CACHED_TYPES });

  constructor(ports: ClientPorts, options: AdminOptions) {
    this.#cluster = new Cluster(ports, options);
    this.#coordinators = new CoordinatorClient(this.#cluster, options.timeoutMs ?? 60_000);
    this.shareOffsets = new ShareOffsetsAdmin(this.#coordinators);
  }

  /**
   * Lists the groups of all brokers, sorted by group ID.
   * @throws ClientError if any broker does not respond.
   */
  async listGroups(filter: GroupFilter = {}): Promise<GroupListing[]> {
    const listings: GroupListing[] = [];
    const request = { statesFilter: filter.states ?? [], typesFilter: filter.types ?? [] };
    for (const [coordinator, { groups }] of await this.#coordinators.sendToAll(LIST_GROUPS, request)) {
      for (const { groupId, groupType, groupState, protocolType } of groups)
        listings.push({
          groupId,
          type: groupType.toLowerCase(),
          protocolType,
          state: groupState,
          coordinator,
        });
    }
    return listings.sort((a, b) => (a.groupId < b.groupId ? -1 : 1));
  }

  /**
   * Describes groups of any type, in input order. An unknown group is returned with GROUP_ID_NOT_FOUND.
   * @throws ClientError
   */
  async describeGroups(groupIds: readonly string[]): Promise<GroupDescription[]> {
    const descriptions: GroupDescription[] = [];
    for (const groupId of groupIds) descriptions.push(await this.#describe(groupId, false));
    return descriptions;
  }

  /** Like `describeGroups`, and fills in `authorizedOperations`. */
  describeWithOperations(groupId: string): Promise<GroupDescription> {
    return this.#describe(groupId, true);
  }

  /**
   * Returns the address of the group's coordinator, or null if that broker is missing from the metadata.
   * @throws ClientError if no coordinator is found within `waitMs`.
   */
  async coordinator(groupId: string, waitMs?: number): Promise<BrokerAddress | null> {
    const node = await this.#coordinators.find(groupId, waitMs);
    return this.#cluster.metadata.brokers.get(node) ?? null;
  }

  /**
   * Returns the group's committed offsets sorted by topic and partition, or none if the group does not exist.
   * @param requireStable whether to fail with UNSTABLE_OFFSET_COMMIT while a transactional commit is pending
   * @throws ClientError
   */
  async committedOffsets(groupId: string, requireStable = false): Promise<CommittedOffset[]> {
    const buildRequest = (version: number) =>
      // Version 8 replaced the single group with a list of groups (KIP-709).
      version >= 8
        ? { groups: [{ groupId, topics: null }], requireStable }
        : { groupId, topics: null, groups: [], requireStable: requireStable && version === 7 };
    const response = await this.#coordinators.send(groupId, {
      call: OFFSET_FETCH,
      buildRequest,
      errorCodeOf: ({ errorCode, groups }) => groups[0]?.errorCode ?? errorCode,
      maxVersion: OFFSET_FETCH_MAX_VERSION,
    });
    const { errorCode, topics } = response.groups[0] ?? response;
    if (errorCode !== ErrorCode.NONE) throw responseError(`fetch offsets of group ${groupId}`, errorCode);
    const offsets: CommittedOffset[] = [];
    for (const { name, partitions } of topics) {
      for (const { partitionIndex, committedOffset, committedLeaderEpoch, metadata, ...rest } of partitions) {
        if (rest.errorCode !== ErrorCode.NONE)
          throw responseError(
            `fetch offset of ${name}-${partitionIndex} in group ${groupId}`,
            rest.errorCode,
          );
        if (committedOffset < 0) continue;
        offsets.push({
          topic: name,
          partition: partitionIndex,
          offset: committedOffset,
          leaderEpoch: committedLeaderEpoch,
          metadata: metadata ?? '',
        });
      }
    }
    return offsets.sort(compareTopicPartitions);
  }

  /**
   * Commits offsets without joining the group, which must have no active members.
   * @throws ClientError if the entire request fails.
   */
  async commitOffsets(
    groupId: string,
    offsets: readonly (TopicPartition & { readonly offset: number })[],
    retryMs?: number,
  ): Promise<OffsetResult[]> {
    const request = {
      groupId,
      memberId: '',
      topics: groupByTopic(offsets, ({ partition, offset }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedMetadata: '',
      })),
    };
    const response = await this.#coordinators.send(groupId, {
      call: OFFSET_COMMIT,
      retryMs,
      buildRequest: () => request,
      errorCodeOf: ({ topics }) => primaryErrorCode(topics),
      maxVersion: OFFSET_COMMIT_MAX_VERSION,
    });
    return toOffsetResults('commit', groupId, offsets, response.topics);
  }

  /**
   * Deletes the committed offsets of the partitions. The coordinator rejects a partition if the group is
   * subscribed to its topic.
   * @throws ClientError if the entire request fails.
   */
  async deleteOffsets(groupId: string, partitions: readonly TopicPartition[]): Promise<OffsetResult[]> {
    const topics = groupByTopic(partitions, ({ partition }) => ({ partitionIndex: partition }));
    const response = await this.#coordinators.send(groupId, {
      call: OFFSET_DELETE,
      buildRequest: () => ({ groupId, topics }),
      errorCodeOf: ({ errorCode }) => errorCode,
    });
    if (response.errorCode !== ErrorCode.NONE)
      throw responseError(`delete offsets of group ${groupId}`, response.errorCode);
    return toOffsetResults('delete', groupId, partitions, response.topics);
  }

  /**
   * Deletes an empty group and its offsets.
   * @throws ClientError
   */
  async deleteGroup(groupId: string): Promise<void> {
    const response = await this.#coordinators.send(groupId, {
      call: DELETE_GROUPS,
      buildRequest: () => ({ groupsNames: [groupId] }),
      errorCodeOf: ({ results }) => results[0]?.errorCode ?? ErrorCode.NONE,
    });
    const errorCode = response.results[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
    if (errorCode !== ErrorCode.NONE) throw responseError(`delete group ${groupId}`, errorCode);
  }

  /** Closes the client immediately. Requests in flight fail. */
  close(): void {
    this.#cluster.close();
  }

  /** Each API reports the groups of other types as not found. */
  async #describe(groupId: string, includeAuthorizedOperations: boolean): Promise<GroupDescription> {
    const query = { groupId, includeAuthorizedOperations };
    for (const type of new Set([this.#types.get(groupId) ?? GROUP_TYPES[0], ...GROUP_TYPES])) {
      const group = await this.#describeAs(type, query);
      if (group === null || group.error?.errorCode === ErrorCode.GROUP_ID_NOT_FOUND) continue;
      this.#types.set(groupId, type);
      return group;
    }
    return unknownGroup(groupId);
  }

  #describeAs(type: GroupDescription['type'], query: GroupQuery): Promise<GroupDescription | null> {
    if (type === 'consumer') return this.#describeWith(query, CONSUMER_GROUP_DESCRIBE, fromConsumerGroup);
    if (type === 'share') return this.#describeWith(query, SHARE_GROUP_DESCRIBE, fromShareGroup);
    if (type === 'streams') return this.#describeWith(query, STREAMS_GROUP_DESCRIBE, fromStreamsGroup);
    return this.#describeClassic(query);
  }

  /** Returns null if the group is not of the API's type, or the broker does not support that type. */
  async #describeWith<Group extends { readonly errorCode: ErrorCode }>(
    { groupId, includeAuthorizedOperations }: GroupQuery,
    call: Call<
      { groupIds: string[]; includeAuthorizedOperations: boolean },
      { readonly groups: readonly Group[] }
    >,
    convert: (group: Group) => GroupDescription,
  ): Promise<GroupDescription | null> {
    try {
      const { groups } = await this.#coordinators.send(groupId, {
        call,
        buildRequest: () => ({ groupIds: [groupId], includeAuthorizedOperations }),
        errorCodeOf: (response) => response.groups[0]?.errorCode ?? ErrorCode.NONE,
      });
      const [group] = groups;
      if (group === undefined || group.errorCode === ErrorCode.GROUP_ID_NOT_FOUND) return null;
      return group.errorCode === ErrorCode.UNSUPPORTED_VERSION ? null : convert(group);
    } catch (error) {
      if (error instanceof ClientError && error.reason === 'VERSION_UNSUPPORTED') return null;
      throw error;
    }
  }

  async #describeClassic({ groupId, includeAuthorizedOperations }: GroupQuery): Promise<GroupDescription> {
    const { groups } = await this.#coordinators.send(groupId, {
      call: DESCRIBE_GROUPS,
      buildRequest: () => ({ groups: [groupId], includeAuthorizedOperations }),
      errorCodeOf: (response) => response.groups[0]?.errorCode ?? ErrorCode.NONE,
    });
    return groups[0] === undefined ? unknownGroup(groupId) : fromClassicGroup(groups[0]);
  }
}
