import type { ConsumerGroupCurrentMemberAssignmentValue } from '../../../../protocol/records/consumer-group-current-member-assignment.ts';
import type { ConsumerGroupMemberMetadataValue } from '../../../../protocol/records/consumer-group-member-metadata.ts';
import type { ConsumerGroupMetadataValue } from '../../../../protocol/records/consumer-group-metadata.ts';
import type { ConsumerGroupRegularExpressionValue } from '../../../../protocol/records/consumer-group-regular-expression.ts';
import type { ConsumerGroupTargetAssignmentMemberValue } from '../../../../protocol/records/consumer-group-target-assignment-member.ts';
import type { ConsumerGroupTargetAssignmentMetadataValue } from '../../../../protocol/records/consumer-group-target-assignment-metadata.ts';
import type { CoordinatorRecord } from '../../../runtime/coordinator-record.ts';
import type { ConsumerGroup } from '../consumer-group.ts';
import type { Counts } from '../consumer-group-data.ts';
import {
  type ConsumerMember,
  hasRegex,
  createConsumerMember,
  withCurrentAssignment,
  withSubscription,
} from '../consumer-member.ts';
import { sameNames, sortedNames } from '../../modern/sorted-names.ts';
import {
  CONSUMER_GROUP_CURRENT_ASSIGNMENT,
  CONSUMER_GROUP_MEMBER,
  CONSUMER_GROUP_METADATA,
  CONSUMER_GROUP_PARTITION_METADATA,
  CONSUMER_GROUP_REGEX,
  CONSUMER_GROUP_TARGET_ASSIGNMENT,
  CONSUMER_GROUP_TARGET_EPOCH,
} from './consumer-records.ts';
import { withEpochs, withoutEpochs } from '../partition-epochs.ts';
import { partitionsFrom } from '../../modern/partitions.ts';
import { withSubscriptions } from '../../modern/subscription-counts.ts';

/** Key fields of the consumer group records. */
type RecordKeyFields = {
  readonly memberId: string;
  readonly regularExpression: string;
};

/** Returns the group with the record applied, or null if the record deletes the group. */
export function applyConsumerRecord(group: ConsumerGroup, record: CoordinatorRecord): ConsumerGroup | null {
  const { type, value } = record;
  const { memberId, regularExpression } = record.key as RecordKeyFields;
  if (type === CONSUMER_GROUP_METADATA) {
    const metadata = value as ConsumerGroupMetadataValue | null;
    if (metadata === null) return null;
    return group.with({ groupEpoch: metadata.epoch, metadataHash: metadata.metadataHash });
  }
  if (type === CONSUMER_GROUP_PARTITION_METADATA) {
    const hasPartitionMetadataRecord = value !== null;
    if (hasPartitionMetadataRecord === group.data.hasPartitionMetadataRecord) return group;
    return group.with({ hasPartitionMetadataRecord });
  }
  if (type === CONSUMER_GROUP_MEMBER) {
    const metadata = value as ConsumerGroupMemberMetadataValue | null;
    if (metadata === null) return withoutMember(group, memberId);
    return withMember(group, withSubscription(getOrCreateMember(group, memberId), metadata));
  }
  if (type === CONSUMER_GROUP_CURRENT_ASSIGNMENT) {
    const assignment = value as ConsumerGroupCurrentMemberAssignmentValue | null;
    if (assignment === null && !group.members.has(memberId)) return group;
    return withMember(group, withCurrentAssignment(getOrCreateMember(group, memberId), assignment));
  }
  if (type === CONSUMER_GROUP_TARGET_ASSIGNMENT) {
    const { targetAssignment } = group.data;
    const target = value as ConsumerGroupTargetAssignmentMemberValue | null;
    if (target === null) return group.with({ targetAssignment: targetAssignment.delete(memberId) });
    return group.with({
      targetAssignment: targetAssignment.set(memberId, partitionsFrom(target.topicPartitions)),
    });
  }
  if (type === CONSUMER_GROUP_TARGET_EPOCH) {
    const epoch = value as ConsumerGroupTargetAssignmentMetadataValue | null;
    return group.with({
      assignmentEpoch: epoch?.assignmentEpoch ?? -1,
      assignmentTimestampMs: epoch?.assignmentTimestamp ?? 0,
    });
  }
  if (type === CONSUMER_GROUP_REGEX) {
    return withRegex(group, regularExpression, value as ConsumerGroupRegularExpressionValue | null);
  }
  return group;
}

function getOrCreateMember(group: ConsumerGroup, memberId: string): ConsumerMember {
  return group.members.get(memberId) ?? createConsumerMember(memberId);
}

/** Adds or replaces a member. */
function withMember(group: ConsumerGroup, member: ConsumerMember): ConsumerGroup {
  const before = group.members.get(member.memberId);
  return updateDerivedState(group, before, member).with({
    members: group.members.set(member.memberId, member),
    staticMembers:
      member.instanceId === null
        ? group.data.staticMembers
        : group.data.staticMembers.set(member.instanceId, member.memberId),
  });
}

function withoutMember(group: ConsumerGroup, memberId: string): ConsumerGroup {
  const before = group.members.get(memberId);
  if (before === undefined) return group;
  const { staticMembers } = group.data;
  const ownsInstanceId = before.instanceId !== null && staticMembers.get(before.instanceId) === memberId;
  return updateDerivedState(group, before, undefined).with({
    members: group.members.delete(memberId),
    staticMembers: ownsInstanceId ? staticMembers.delete(before.instanceId as string) : staticMembers,
  });
}

/** Updates the state that is derived from the members after one member has changed. */
function updateDerivedState(
  group: ConsumerGroup,
  before: ConsumerMember | undefined,
  after: ConsumerMember | undefined,
): ConsumerGroup {
  const { data } = group;
  // Partition sets are immutable, so equal references mean that the partitions are unchanged.
  const isOwnershipUnchanged =
    before?.assigned === after?.assigned &&
    before?.pendingRevocation === after?.pendingRevocation &&
    before?.memberEpoch === after?.memberEpoch;
  let { partitionEpochs, serverAssignors, subscribedRegexes, classicProtocols } = data;
  if (!isOwnershipUnchanged) {
    if (before !== undefined) {
      partitionEpochs = withoutEpochs(partitionEpochs, before.assigned, before.memberEpoch);
      partitionEpochs = withoutEpochs(partitionEpochs, before.pendingRevocation, before.memberEpoch);
    }
    if (after !== undefined) {
      partitionEpochs = withEpochs(partitionEpochs, after.assigned, after.memberEpoch);
      partitionEpochs = withEpochs(partitionEpochs, after.pendingRevocation, after.memberEpoch);
    }
  }
  const removed = before?.subscribedTopicNames ?? [];
  const added = after?.subscribedTopicNames ?? [];
  const subscribed = sameNames(removed, added)
    ? null
    : withSubscriptions(data, { source: 'name', removed, added });
  const moveCount = (
    counts: Counts,
    from: string | null | undefined,
    to: string | null | undefined,
  ): Counts => (from === to ? counts : adjustCount(adjustCount(counts, from, -1), to, 1));
  serverAssignors = moveCount(serverAssignors, before?.serverAssignor, after?.serverAssignor);
  subscribedRegexes = moveCount(subscribedRegexes, regexOf(before), regexOf(after));
  if (before?.classic !== after?.classic) {
    for (const name of protocolNames(before)) classicProtocols = adjustCount(classicProtocols, name, -1);
    for (const name of protocolNames(after)) classicProtocols = adjustCount(classicProtocols, name, 1);
  }
  const classicCount = (member: ConsumerMember | undefined): number =>
    member === undefined || member.classic === null ? 0 : 1;
  return group.with({
    ...subscribed,
    partitionEpochs,
    serverAssignors,
    subscribedRegexes,
    classicProtocols,
    classicMemberCount: data.classicMemberCount - classicCount(before) + classicCount(after),
  });
}

/** Returns a set because a client may list a protocol twice. */
function protocolNames(member: ConsumerMember | undefined): ReadonlySet<string> {
  return new Set(member?.classic?.supportedProtocols.map(({ name }) => name));
}

function regexOf(member: ConsumerMember | undefined): string | null {
  return member !== undefined && hasRegex(member) ? member.subscribedTopicRegex : null;
}

function adjustCount(counts: Counts, name: string | null | undefined, delta: number): Counts {
  if (name === null || name === undefined) return counts;
  const count = (counts.get(name) ?? 0) + delta;
  return count > 0 ? counts.set(name, count) : counts.delete(name);
}

function withRegex(
  group: ConsumerGroup,
  regex: string,
  value: ConsumerGroupRegularExpressionValue | null,
): ConsumerGroup {
  const { data } = group;
  const removed = data.resolvedRegexes.get(regex)?.topics ?? [];
  const added = sortedNames(value?.topics ?? []);
  const resolvedRegexes =
    value === null
      ? data.resolvedRegexes.delete(regex)
      : data.resolvedRegexes.set(regex, {
          topics: added,
          version: value.version,
          timestampMs: value.timestamp,
        });
  return group.with({ ...withSubscriptions(data, { source: 'regex', removed, added }), resolvedRegexes });
}
