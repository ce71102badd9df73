import { ErrorCode } from '../../base/errors.ts';
import { type GroupListing, OFFSET_FETCH_MAX_VERSION } from '../../client/admin/group-admin.ts';
import { ClientError, responseError } from '../../client/client-error.ts';
import { OFFSET_FETCH } from '../../client/group-apis.ts';
import type { OffsetFetchResponse } from '../../protocol/messages/offset-fetch.ts';
import type { MirrorProblem } from '../../protocol/mirrors/mirror-status.ts';
import type { SourceGroup, SourceGroups, SourceTopic } from '../source-catalog.ts';
import { chunksOf } from './chunks.ts';
import { unreadableGroups } from './group-lister.ts';
import { blocker, someNames, warning } from './problems.ts';
import { asClientError, requireSuccess, type SourceClient } from './source-client.ts';

const FETCH_BY_NAME = { ...OFFSET_FETCH, maxVersion: OFFSET_FETCH_MAX_VERSION };
const FIRST_STABLE_VERSION = 7;
const FIRST_BATCHED_VERSION = 8;
const GROUPS_PER_REQUEST = 100;
/** These count pairs of a group and a partition. The total must fit in a cutover's check timeout. */
const MAX_PROBES = 5_000_000;
const MAX_PROBES_IN_FLIGHT = 100_000;
const PROBES_PER_REQUEST = 10_000;
const PENDING_OFFSETS_HIDDEN =
  'Before Kafka 2.5, a source does not reveal the group offsets of open transactions. Make sure that its ' +
  'transactional applications have shut down.';

interface TopicPartitions {
  readonly name: string;
  readonly partitionIndexes: number[];
}

interface OffsetQuery {
  readonly requireStable: boolean;
  /** Null for all. */
  readonly topics: TopicPartitions[] | null;
}

type FetchedGroup = Pick<OffsetFetchResponse, 'errorCode' | 'topics'> & {
  readonly groupId: string;
  readonly hidesPendingOffsets?: boolean;
};

/** Returns the groups that have offsets. A failed broker or group does not affect the others. */
export async function readGroupOffsets(
  client: SourceClient,
  listed: readonly GroupListing[],
  requireStable: boolean,
): Promise<SourceGroups> {
  const groups = new Map<string, SourceGroup>();
  const problems: MirrorProblem[] = [];
  const failures: FetchedGroup[] = [];
  let hidesPendingOffsets = false;
  const readBroker = async (broker: number, listings: readonly GroupListing[]): Promise<void> => {
    try {
      for (const chunk of chunksOf(listings, GROUPS_PER_REQUEST)) {
        const ids = chunk.map(({ groupId }) => groupId);
        for (const fetched of await fetchGroups(client, broker, ids, { requireStable, topics: null })) {
          const { groupId, errorCode } = fetched;
          hidesPendingOffsets ||= fetched.hidesPendingOffsets === true;
          const offsets = errorCode === ErrorCode.NONE ? offsetsOf(fetched, problems) : [];
          if (offsets.length > 0) groups.set(groupId, { groupId, offsets });
          if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.GROUP_ID_NOT_FOUND)
            failures.push(fetched);
        }
      }
    } catch (error) {
      problems.push(unreadableGroups(asClientError(error)));
    }
  };
  const committers = listed.filter(({ type }) => type !== 'share');
  const byBroker = Map.groupBy(committers, ({ coordinator }) => coordinator);
  await Promise.all(Array.from(byBroker, ([broker, listings]) => readBroker(broker, listings)));
  for (const [errorCode, failed] of Map.groupBy(failures, (failure) => failure.errorCode))
    problems.push(unreadableGroups(responseError(`OffsetFetch for ${namesOf(failed)}`, errorCode)));
  if (requireStable && hidesPendingOffsets)
    problems.push(warning('pending-offsets-unchecked', null, PENDING_OFFSETS_HIDDEN));
  if (committers.length < listed.length) {
    const message =
      `The progress of share groups is not copied: ${namesOf(listed.filter(({ type }) => type === 'share'))}. ` +
      'Reset their start offsets on the destination before you move their consumers.';
    problems.push(warning('share-group', null, message));
  }
  return { groups: [...groups.values()], problems };
}

/** A request for all offsets omits a partition whose first offset is still in a transaction. */
export async function findPendingOffsets(
  client: SourceClient,
  listed: readonly GroupListing[],
  known: readonly SourceGroup[],
  topics: readonly Pick<SourceTopic, 'name' | 'partitionCount'>[],
): Promise<MirrorProblem[]> {
  const committers = listed.filter(({ type }) => type !== 'share');
  const partitions = topics.flatMap(({ name, partitionCount }) =>
    Array.from({ length: partitionCount }, (_, partition) => ({ name, partition })),
  );
  if (committers.length * partitions.length > MAX_PROBES) {
    const message =
      `Cannot check ${committers.length} groups on ${partitions.length} partitions for offsets in open ` +
      `transactions. Use --topic to promote at most ${Math.floor(MAX_PROBES / committers.length)} partitions ` +
      'at a time, or add unused groups to groups.exclude.';
    return [blocker('pending-offsets-unchecked', null, message)];
  }
  const byGroup = new Map(known.map(({ groupId, offsets }) => [groupId, offsets]));
  const problems: MirrorProblem[] = [];
  const probe = async (
    { groupId, coordinator }: GroupListing,
    probed: readonly TopicPartitions[],
  ): Promise<void> => {
    const byTopic = Map.groupBy(byGroup.get(groupId) ?? [], ({ topic }) => topic);
    const missing = probed.flatMap(({ name, partitionIndexes: all }) => {
      const committed = new Set(byTopic.get(name)?.map(({ partition }) => partition));
      const partitionIndexes = all.filter((i) => !committed.has(i));
      return partitionIndexes.length === 0 ? [] : [{ name, partitionIndexes }];
    });
    if (missing.length === 0) return;
    for (const fetched of await fetchGroups(client, coordinator, [groupId], {
      requireStable: true,
      topics: missing,
    })) {
      if (fetched.errorCode === ErrorCode.GROUP_ID_NOT_FOUND) continue;
      requireSuccess(`OffsetFetch for ${groupId}`, fetched.errorCode);
      for (const topic of new Set(offsetsOf(fetched, problems).map((offset) => offset.topic)))
        problems.push(
          blocker('offsets-unstable', topic, `Group ${groupId} has just committed offsets for ${topic}.`),
        );
    }
  };
  for (const slice of chunksOf(partitions, PROBES_PER_REQUEST)) {
    const probed = Array.from(
      Map.groupBy(slice, ({ name }) => name),
      ([name, all]) => ({ name, partitionIndexes: all.map(({ partition }) => partition) }),
    );
    const concurrency = Math.min(GROUPS_PER_REQUEST, Math.floor(MAX_PROBES_IN_FLIGHT / slice.length));
    for (const chunk of chunksOf(committers, concurrency))
      await Promise.all(chunk.map((group) => probe(group, probed)));
  }
  return problems;
}

function namesOf(groups: readonly { readonly groupId: string }[]): string {
  return someNames(groups.map(({ groupId }) => groupId).sort());
}

/** Before Kafka 3.0, each group needs its own request. */
async function fetchGroups(
  client: SourceClient,
  broker: number,
  ids: readonly string[],
  { requireStable, topics }: OffsetQuery,
): Promise<readonly FetchedGroup[]> {
  const groupId = ids[0] as string;
  let isBatched = false;
  let hidesPendingOffsets = false;
  const response = await client.send(broker, FETCH_BY_NAME, (version) => {
    isBatched = version >= FIRST_BATCHED_VERSION;
    hidesPendingOffsets = version < FIRST_STABLE_VERSION;
    return isBatched
      ? { groups: ids.map((id) => ({ groupId: id, topics })), requireStable }
      : {
          groupId,
          topics,
          groups: [],
          requireStable: requireStable && !hidesPendingOffsets,
        };
  });
  if (isBatched) {
    if (response.groups.length === ids.length) return response.groups;
    throw new ClientError('MALFORMED_RESPONSE', 'OffsetFetch: groups are missing from the response');
  }
  const others = await Promise.all(
    ids.slice(1).map((id) => fetchGroups(client, broker, [id], { requireStable, topics })),
  );
  return [{ ...response, groupId, hidesPendingOffsets }, ...others.flat()];
}

function offsetsOf({ groupId, topics }: FetchedGroup, problems: MirrorProblem[]): SourceGroup['offsets'] {
  const offsets: SourceGroup['offsets'][number][] = [];
  for (const { name: topic, partitions } of topics) {
    let failure: ErrorCode = ErrorCode.NONE;
    for (const { partitionIndex: partition, committedOffset, metadata, errorCode } of partitions) {
      const offset = Math.min(committedOffset, Number.MAX_SAFE_INTEGER);
      if (errorCode !== ErrorCode.NONE) failure = errorCode;
      else if (offset >= 0) offsets.push({ topic, partition, offset, metadata: metadata ?? '' });
    }
    if (failure === ErrorCode.UNSTABLE_OFFSET_COMMIT) {
      const message = `Group ${groupId} has offsets for ${topic} in an open transaction. Wait until it ends.`;
      problems.push(blocker('offsets-unstable', topic, message));
    } else if (failure !== ErrorCode.NONE) {
      problems.push({ ...unreadableGroups(responseError(`OffsetFetch for ${groupId}`, failure)), topic });
    }
  }
  return offsets;
}
