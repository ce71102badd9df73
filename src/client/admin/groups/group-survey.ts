/** Lists all groups with their members and offsets, using batched requests to each coordinator. */
import { ErrorCode } from '../../../base/errors.ts';
import type { Call } from '../../call.ts';
import { ClientError, responseError } from '../../client-error.ts';
import {
  CONSUMER_GROUP_DESCRIBE,
  DESCRIBE_GROUPS,
  LIST_GROUPS,
  OFFSET_FETCH,
  STREAMS_GROUP_DESCRIBE,
} from '../../group-apis.ts';
import { DESCRIBE_SHARE_GROUP_OFFSETS, SHARE_GROUP_DESCRIBE } from '../../share-apis.ts';
import type { BestEffortAdmin } from '../best-effort-admin.ts';
import { type GroupListing, OFFSET_FETCH_MAX_VERSION } from '../group-admin.ts';
import {
  fromClassicGroup,
  fromConsumerGroup,
  fromShareGroup,
  fromStreamsGroup,
  type GroupDescription,
} from '../group-description.ts';
import type { StoredOffset } from './group-lag.ts';

const MAX_GROUPS_PER_REQUEST = 250;
/** A coordinator's further groups are listed without their members and offsets. */
export const MAX_DESCRIBED_GROUPS_PER_BROKER = 5_000;
/** The first OffsetFetch version that accepts several groups (KIP-709). */
const BATCHED_OFFSET_FETCH_VERSION = 8;

export interface SurveyedGroup extends GroupListing {
  /** Null if the group could not be described. */
  description: GroupDescription | null;
  /** Null if the offsets could not be fetched. */
  stored: readonly StoredOffset[] | null;
}

export interface GroupSurvey {
  /** Sorted by group ID. */
  readonly groups: readonly SurveyedGroup[];
  /** At most one for each broker. */
  readonly failures: readonly ClientError[];
  /** Whether a broker has more than `MAX_DESCRIBED_GROUPS_PER_BROKER` groups. */
  readonly exceedsLimit: boolean;
}

/** Groups of one type on one coordinator. */
interface Batch {
  readonly admin: BestEffortAdmin;
  readonly broker: number;
  readonly groups: ReadonlyMap<string, SurveyedGroup>;
}

/** @param shareAdmin fetches the offsets of share groups, which can block a connection until it times out */
export async function surveyGroups(
  admin: BestEffortAdmin,
  shareAdmin: BestEffortAdmin,
  brokers: readonly number[],
): Promise<GroupSurvey> {
  const results = await Promise.all(brokers.map((broker) => surveyBroker(admin, shareAdmin, broker)));
  // Both brokers can list a group while its coordinator is moving.
  const byId = new Map(results.flatMap(({ groups }) => groups).map((group) => [group.groupId, group]));
  return {
    groups: [...byId.values()].sort((a, b) => (a.groupId < b.groupId ? -1 : 1)),
    failures: results.flatMap(({ failure }) => failure ?? []),
    exceedsLimit: results.some(({ groups }) => groups.length > MAX_DESCRIBED_GROUPS_PER_BROKER),
  };
}

/** Stops at the first failed request, so that an unresponsive broker costs a single timeout. */
async function surveyBroker(
  admin: BestEffortAdmin,
  shareAdmin: BestEffortAdmin,
  broker: number,
): Promise<{ readonly groups: readonly SurveyedGroup[]; readonly failure: ClientError | null }> {
  const response = await admin.send(broker, LIST_GROUPS, () => ({ statesFilter: [], typesFilter: [] }));
  if (response instanceof ClientError) return { groups: [], failure: response };
  const groups = response.groups.map(
    ({ groupId, groupType, groupState, protocolType }): SurveyedGroup => ({
      groupId,
      // Brokers that report no type have only classic groups.
      type: groupType.toLowerCase() || 'classic',
      protocolType,
      state: groupState,
      coordinator: broker,
      description: null,
      stored: null,
    }),
  );
  // Share groups come last, because their offsets also depend on share coordinators, which may be down.
  const described = groups
    .slice(0, MAX_DESCRIBED_GROUPS_PER_BROKER)
    .sort((a, b) => Number(a.type === 'share') - Number(b.type === 'share'));
  for (const [type, all] of Map.groupBy(described, (group) => group.type)) {
    for (let start = 0; start < all.length; start += MAX_GROUPS_PER_REQUEST) {
      const chunk = all.slice(start, start + MAX_GROUPS_PER_REQUEST);
      const batch = { admin, broker, groups: new Map(chunk.map((group) => [group.groupId, group])) };
      const fetchOffsets = (): Promise<ClientError | null> =>
        type === 'share' ? fetchShareOffsets({ ...batch, admin: shareAdmin }) : fetchCommittedOffsets(batch);
      const failure = (await describe(batch, type)) ?? (await fetchOffsets());
      if (failure !== null) return { groups, failure };
    }
  }
  // A broker that is still loading some groups lists the others along with the error.
  const { errorCode } = response;
  const operation = `ListGroups on broker ${broker}`;
  return { groups, failure: errorCode === ErrorCode.NONE ? null : responseError(operation, errorCode) };
}

function describe(batch: Batch, type: string): Promise<ClientError | null> {
  const ids = [...batch.groups.keys()];
  const request = { groupIds: ids, includeAuthorizedOperations: false };
  if (type === 'consumer') return describeWith(batch, CONSUMER_GROUP_DESCRIBE, request, fromConsumerGroup);
  if (type === 'share') return describeWith(batch, SHARE_GROUP_DESCRIBE, request, fromShareGroup);
  if (type === 'streams') return describeWith(batch, STREAMS_GROUP_DESCRIBE, request, fromStreamsGroup);
  const classicRequest = { groups: ids, includeAuthorizedOperations: false };
  return describeWith(batch, DESCRIBE_GROUPS, classicRequest, fromClassicGroup);
}

async function describeWith<Request, Group>(
  { admin, broker, groups }: Batch,
  call: Call<Request, { readonly groups: readonly Group[] }>,
  request: NoInfer<Request>,
  convert: (group: Group) => GroupDescription,
): Promise<ClientError | null> {
  const response = await admin.send(broker, call, () => request);
  if (response instanceof ClientError) return response;
  for (const description of response.groups.map(convert)) {
    const group = groups.get(description.groupId);
    if (group !== undefined && description.error === null) group.description = description;
  }
  return null;
}

async function fetchCommittedOffsets({ admin, broker, groups }: Batch): Promise<ClientError | null> {
  const ids = [...groups.keys()];
  for (const groupId of ids) {
    const buildRequest = (version: number) =>
      version >= BATCHED_OFFSET_FETCH_VERSION
        ? { groups: ids.map((id) => ({ groupId: id, topics: null })) }
        : { groupId, topics: null, groups: [] };
    const response = await admin.send(broker, OFFSET_FETCH, buildRequest, OFFSET_FETCH_MAX_VERSION);
    if (response instanceof ClientError) return response;
    const isBatched = response.groups.length > 0;
    for (const result of isBatched ? response.groups : [{ ...response, groupId }]) {
      const partitions = result.topics.flatMap(({ name: topic, partitions: entries }) =>
        entries.map(({ partitionIndex, committedOffset, errorCode }) => ({
          topic,
          partition: partitionIndex,
          offset: committedOffset,
          errorCode,
        })),
      );
      store(groups.get(result.groupId), result.errorCode, partitions);
    }
    if (isBatched) break;
  }
  return null;
}

async function fetchShareOffsets({ admin, broker, groups }: Batch): Promise<ClientError | null> {
  const request = { groups: [...groups.keys()].map((groupId) => ({ groupId, topics: null })) };
  const response = await admin.send(broker, DESCRIBE_SHARE_GROUP_OFFSETS, () => request);
  if (response instanceof ClientError) return response;
  for (const result of response.groups) {
    const partitions = result.topics.flatMap(({ topicName: topic, partitions: entries }) =>
      entries.map(({ partitionIndex, startOffset, lag, errorCode }) => ({
        topic,
        partition: partitionIndex,
        offset: startOffset,
        lag: lag < 0 ? null : lag,
        errorCode,
      })),
    );
    store(groups.get(result.groupId), result.errorCode, partitions);
  }
  return null;
}

function store(
  group: SurveyedGroup | undefined,
  errorCode: ErrorCode,
  partitions: readonly (StoredOffset & { readonly errorCode: ErrorCode })[],
): void {
  const isComplete = [{ errorCode }, ...partitions].every((entry) => entry.errorCode === ErrorCode.NONE);
  if (group !== undefined && isComplete) group.stored = partitions.filter(({ offset }) => offset >= 0);
}
