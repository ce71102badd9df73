import { ErrorCode } from '../../../base/errors.ts';
import type { GroupState } from '../group-state.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import {
  type ConsumerMember,
  isReconciledTo,
  sameCurrentAssignment,
  sameSubscription,
} from './consumer-member.ts';
import { sameNames } from '../modern/sorted-names.ts';
import {
  currentAssignmentRecord,
  groupEpochRecord,
  memberRecord,
  partitionMetadataTombstone,
  targetAssignmentRecord,
} from './records/consumer-records.ts';
import type { ConsumerSessions } from './consumer-sessions.ts';
import type { GroupDraft } from './group-draft.ts';
import { memberTombstones } from './records/group-tombstones.ts';
import { NO_PARTITIONS, type TopicPartitions, type Partitions } from '../modern/partitions.ts';
import { reconcile } from './assignment/reconcile.ts';
import { Rejection } from '../modern/rejection.ts';
import type { RegexResolver, TopicFilter } from './subscription/regex-resolver.ts';
import { TargetAssigner } from '../modern/target-assigner.ts';
import { isSubscribedTo } from './assignment/target-changes.ts';
import { groupHash } from '../modern/topic-hash.ts';
import { consumerAssignmentPolicy } from './assignment/assignment-policy.ts';

/** How a member's subscription has changed. */
export interface SubscriptionChange {
  readonly namesChanged: boolean;
  /**
   * `updated` if the member's new regex has yet to be resolved; `resolved` if its topics are already known or
   * the member has dropped its regex.
   */
  readonly regex: 'none' | 'updated' | 'resolved';
}

/**
 * Membership operations shared by both protocols. They are applied to a draft in this order: update the
 * subscription, bump the group epoch if the subscribed topics changed, compute the target assignment, and
 * reconcile the member.
 */
export class Membership {
  readonly #state: GroupState;
  readonly #regexes: RegexResolver;
  readonly #sessions: ConsumerSessions;
  readonly #assigner: TargetAssigner<ConsumerGroup, Partitions>;
  /**
   * For each group whose metadata hash was computed after the last topic change, the group epoch at that
   * time.
   */
  readonly #hashEpochs = new Map<string, number>();

  constructor(state: GroupState, regexes: RegexResolver, sessions: ConsumerSessions) {
    this.#state = state;
    this.#regexes = regexes;
    this.#sessions = sessions;
    this.#assigner = new TargetAssigner(state, consumerAssignmentPolicy(state));
  }

  /** Makes every group recompute its metadata hash on its next heartbeat. */
  onTopicsChanged(): void {
    this.#hashEpochs.clear();
  }

  onGroupDeleted(groupId: string): void {
    this.#hashEpochs.delete(groupId);
    this.#assigner.onGroupDeleted(groupId);
  }

  /** Replaces a static member; the new member takes over the assignment of the old one. */
  replaceStaticMember(draft: GroupDraft, oldMember: ConsumerMember, member: ConsumerMember): void {
    const { groupId, targetAssignment } = draft.group.data;
    const target = targetAssignment.get(oldMember.memberId) ?? NO_PARTITIONS;
    draft.push(...memberTombstones(groupId, oldMember.memberId));
    draft.push(
      memberRecord(groupId, member),
      targetAssignmentRecord(groupId, member.memberId, target),
      currentAssignmentRecord(groupId, member),
    );
  }

  /**
   * Writes the member's metadata if it is new or has changed, and returns how its subscription changed.
   * @param before the group's state before the request
   */
  updateSubscription(
    draft: GroupDraft,
    before: ConsumerGroup,
    change: {
      readonly member: ConsumerMember;
      readonly updated: ConsumerMember;
      readonly filterAuthorizedTopics: TopicFilter | null;
    },
  ): SubscriptionChange | Rejection {
    const { member, updated, filterAuthorizedTopics } = change;
    const isKnown = draft.group.members.has(updated.memberId);
    if (!isKnown || !sameSubscription(member, updated)) draft.push(memberRecord(before.groupId, updated));
    const regex = this.#regexes.update(draft, before, {
      from: member.subscribedTopicRegex ?? '',
      to: updated.subscribedTopicRegex ?? '',
      filterAuthorizedTopics,
    });
    if (regex instanceof Rejection) return regex;
    return { namesChanged: !sameNames(member.subscribedTopicNames, updated.subscribedTopicNames), regex };
  }

  /**
   * Bumps the group epoch if `bump` is set or the metadata hash has changed. The hash is recomputed only if
   * it may be stale.
   */
  maybeBumpGroupEpoch(draft: GroupDraft, bump: boolean): void {
    const { group } = draft;
    const { groupId, groupEpoch, metadataHash } = group.data;
    const hashEpoch = this.#hashEpochs.get(groupId);
    const isHashCurrent = hashEpoch !== undefined && groupEpoch >= hashEpoch;
    if (!bump && isHashCurrent) return;
    const hash = groupHash(this.#state.metadata(), group.data);
    const epoch = bump || hash !== metadataHash ? groupEpoch + 1 : groupEpoch;
    if (epoch > groupEpoch) draft.push(groupEpochRecord(groupId, epoch, hash));
    // If the write is rolled back, the group epoch drops below this value and the hash is recomputed.
    this.#hashEpochs.set(groupId, epoch);
    if (group.data.hasPartitionMetadataRecord) draft.push(partitionMetadataTombstone(groupId));
  }

  /**
   * Starts computing the target assignment if it is older than the group epoch. See `TargetAssigner` for when
   * the result is written.
   */
  maybeUpdateTargetAssignment(draft: GroupDraft): void {
    this.#assigner.assign(draft);
  }

  /**
   * The epoch that a classic member must rejoin to reach. Normally the heartbeats of the other protocol start
   * the next assignment. If there are none, a JoinGroup has to, once the assignment interval has passed.
   */
  reachableEpoch(group: ConsumerGroup): number {
    const needsJoin =
      group.groupEpoch > group.assignmentEpoch &&
      group.data.classicMemberCount === group.members.size &&
      !this.#assigner.isDelayed(group);
    return needsJoin ? group.groupEpoch : group.assignmentEpoch;
  }

  /**
   * Performs one reconciliation step for a member. Returns a rejection if the member must rejoin, otherwise
   * null.
   */
  reconcile(
    draft: GroupDraft,
    memberId: string,
    input: { readonly hasSubscriptionChanged: boolean; readonly owned: readonly TopicPartitions[] | null },
  ): Rejection | null {
    const { group } = draft;
    const member = group.members.get(memberId) as ConsumerMember;
    const targetEpoch = group.assignmentEpoch;
    if (!input.hasSubscriptionChanged && isReconciledTo(member, targetEpoch)) return null;
    const { topics } = this.#state.metadata();
    const next = reconcile(member, {
      ...input,
      targetEpoch,
      target: group.data.targetAssignment.get(memberId) ?? NO_PARTITIONS,
      isSubscribedTo: (topicId) => isSubscribedTo(group, member, topics.byId(topicId)),
      partitionEpoch: (topicId, partition) => group.partitionEpoch(topicId, partition),
    });
    if (next === null) {
      return new Rejection(
        ErrorCode.FENCED_MEMBER_EPOCH,
        'The consumer group member is in a unknown state. The member must abandon all its partitions and rejoin.',
      );
    }
    if (sameCurrentAssignment(next, member)) return null;
    draft.push(currentAssignmentRecord(group.groupId, next));
    this.#sessions.scheduleRebalanceTimeout(group.groupId, next);
    return null;
  }
}
