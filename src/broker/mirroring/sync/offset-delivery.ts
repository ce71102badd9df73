/** Routes copied group offsets to their coordinators. */
import { ErrorCode, errorName } from '../../../base/errors.ts';
import { partitionFor } from '../../../coordinator/runtime/partition-for.ts';
import { GROUP_METADATA_TOPIC } from '../../../metadata/topics/internal-topics.ts';
import { chunksOf } from '../../../mirroring/catalog/chunks.ts';
import { blocker, someNames, warning } from '../../../mirroring/catalog/problems.ts';
import type { SourceGroup } from '../../../mirroring/source-catalog.ts';
import type { MirrorProblem } from '../../../protocol/mirrors/mirror-status.ts';
import type {
  CopiedGroup,
  CopiedOffset,
  OffsetConflict,
  OffsetCopy,
} from '../../../protocol/mirrors/offset-copy.ts';
import { fenceOf, type MirroredTopic } from './mirrored-topics.ts';
import { asOperationalError, type SyncSession } from './sync-session.ts';

const OFFSETS_PER_REQUEST = 1000;
/** Covers the creation of the offsets topic, a coordinator's loading and metadata that lags briefly. */
const RETRY_DELAYS_MS: readonly number[] = [50, 200, 750];

export interface Delivery {
  readonly conflicts: OffsetConflict[];
  /** Empty if every coordinator has committed its part. */
  readonly failures: MirrorProblem[];
}

/** Leaves out the partitions for which `endOffsetOf` returns undefined. */
export function withEndOffsets(
  groups: readonly SourceGroup[],
  endOffsetOf: (topic: string, partition: number) => number | undefined,
): CopiedGroup[] {
  return groups.flatMap((group) => {
    const offsets: CopiedOffset[] = [];
    for (const { topic, partition, offset, metadata } of group.offsets) {
      const endOffset = endOffsetOf(topic, partition);
      if (endOffset !== undefined) offsets.push({ topic, partition, offset, metadata, endOffset });
    }
    return offsets.length === 0 ? [] : [{ groupId: group.groupId, offsets }];
  });
}

/** @param topics as they were before the offsets were read, so that a later phase fences the writes */
export async function deliverOffsets(
  session: SyncSession,
  topics: Iterable<MirroredTopic>,
  groups: readonly CopiedGroup[],
  isPreview = false,
): Promise<Delivery> {
  const delivery: Delivery = { conflicts: [], failures: [] };
  if (groups.length === 0) return delivery;
  const leaders = isPreview ? shardLeaders(session) : await createShards(session);
  if (leaders.length === 0) {
    const cause = `${GROUP_METADATA_TOPIC} does not exist yet; check offsets.topic.replication.factor`;
    return isPreview ? delivery : { conflicts: [], failures: [deliveryProblem(cause)] };
  }
  const fences = new Map(Array.from(topics, (topic) => [topic.topic, fenceOf(topic)]));
  const deliver = async ([leader, coordinated]: [number, CopiedGroup[]]): Promise<void> => {
    for (const batch of batchesOf(coordinated)) {
      const names = new Set(batch.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)));
      const used = [...names].flatMap((name) => fences.get(name) ?? []);
      const request = { topics: used, groups: batch, isPreview, clampedShards: [] };
      if (!(await send(session, leader, request, delivery))) return;
    }
  };
  const byLeader = Map.groupBy(groups, ({ groupId }) => leaders[partitionFor(groupId, leaders.length)] ?? -1);
  await Promise.all(Array.from(byLeader, deliver));
  return delivery;
}

/** See `OffsetCopy.clampedShards`. On success, every coordinator also fences the topics' earlier phases. */
export async function clampOffsets(
  session: SyncSession,
  topics: readonly MirroredTopic[],
): Promise<MirrorProblem[]> {
  const delivery: Delivery = { conflicts: [], failures: [] };
  const leaders = shardLeaders(session);
  const request = { topics: topics.map(fenceOf), groups: [], isPreview: false };
  const byLeader = Map.groupBy(leaders.keys(), (shard) => leaders[shard] ?? -1);
  await Promise.all(
    Array.from(byLeader, ([leader, clampedShards]) =>
      send(session, leader, { ...request, clampedShards }, delivery),
    ),
  );
  return delivery.failures;
}

export function conflictProblems(conflicts: readonly OffsetConflict[], isPromotion = false): MirrorProblem[] {
  const relevant = conflicts.filter(({ cause, position }) => cause !== 'committed' || position !== 'equal');
  const alike = Map.groupBy(relevant, ({ topic, cause, position }) => `${topic} ${cause} ${position}`);
  return Array.from(alike.values(), (all) => {
    const { topic, cause, position } = all[0] as OffsetConflict;
    const groups = someNames([...new Set(all.map(({ groupId }) => groupId))].sort());
    const prefix = `The offsets for ${topic} are not copied for ${groups}, because`;
    const remedy =
      "Delete the group's offsets here to follow the source, or keep them by adding it to groups.exclude.";
    if (cause === 'share-group')
      return warning('share-group', topic, `${prefix} a share group has that ID here.`);
    const reason = `${prefix} clients ${cause === 'active' ? 'consume it' : 'have committed offsets'} here.`;
    if (position === 'equal') return warning('group-active-here', topic, reason);
    // Only the operator knows whether the group has moved early, or a test has used its ID.
    if (position === 'ahead')
      return (isPromotion ? blocker : warning)(
        'local-offsets-ahead',
        topic,
        `${reason} They are ahead of the source. ${remedy}`,
      );
    const code = cause === 'active' ? 'group-active-here' : 'local-offsets-behind';
    return blocker(code, topic, `${reason} They are behind the source and would repeat records. ${remedy}`);
  });
}

function shardLeaders({ context }: SyncSession): number[] {
  const topic = context.metadataCache.image.topics.byName(GROUP_METADATA_TOPIC);
  return Array.from(topic?.inOrder() ?? [], ([, { leader }]) => leader);
}

async function createShards(session: SyncSession): Promise<number[]> {
  for (const delayMs of RETRY_DELAYS_MS) {
    if (session.isClosed || shardLeaders(session).length > 0) break;
    session.context.createOffsetsTopic();
    await session.sleep(delayMs);
  }
  return shardLeaders(session);
}

function* batchesOf(groups: readonly CopiedGroup[]): IterableIterator<CopiedGroup[]> {
  let batch: CopiedGroup[] = [];
  let count = 0;
  for (const { groupId, offsets: all } of groups) {
    for (const offsets of chunksOf(all, OFFSETS_PER_REQUEST)) {
      if (count + offsets.length > OFFSETS_PER_REQUEST) {
        yield batch;
        batch = [];
        count = 0;
      }
      batch.push({ groupId, offsets });
      count += offsets.length;
    }
  }
  yield batch;
}

/** Returns whether the broker responded. */
async function send(
  session: SyncSession,
  leader: number,
  request: Omit<OffsetCopy, 'mirror' | 'salt'>,
  { conflicts, failures }: Delivery,
): Promise<boolean> {
  const { name: mirror, salt } = session.context.definition;
  if (leader < 0) {
    failures.push(deliveryProblem(`a partition of ${GROUP_METADATA_TOPIC} has no leader`));
    return false;
  }
  for (let retry = 0; ; retry++) {
    const result = await session.peers
      .copyOffsets(leader, { ...request, mirror, salt })
      .catch(asOperationalError);
    if (result instanceof Error) {
      failures.push(deliveryProblem(result.message));
      return false;
    }
    const delayMs = RETRY_DELAYS_MS[retry];
    if (result.errorCode !== ErrorCode.NONE && delayMs !== undefined && failures.length === 0) {
      await session.sleep(delayMs);
      continue;
    }
    conflicts.push(...result.conflicts);
    if (result.errorCode !== ErrorCode.NONE)
      failures.push(deliveryProblem(`broker ${leader} responded with ${errorName(result.errorCode)}`));
    return true;
  }
}

function deliveryProblem(cause: string): MirrorProblem {
  return blocker('destination-unavailable', null, `Cannot store the group offsets: ${cause}.`);
}
