import { ErrorCode } from '../../../../base/errors.ts';
import type { MetadataImage } from '../../../../metadata/metadata-image.ts';
import type { StreamsGroupDescribeResponse } from '../../../../protocol/messages/streams-group-describe.ts';
import type { InputOf } from '../../../../protocol/schema.ts';
import type { StreamsGroup } from '../streams-group.ts';
import { NO_TASKS, type TaskOffset, taskListsOf } from '../tasks.ts';
import { readySubtopologies } from '../topology/configure-topology.ts';
import type { InternalTopic, Topology } from '../topology/topology.ts';
import type { TransientStates } from '../transient-state.ts';

export type DescribedStreamsGroup = InputOf<typeof StreamsGroupDescribeResponse>['groups'][number];

export function describeStreamsGroupError(
  groupId: string,
  errorCode: ErrorCode,
  errorMessage: string | null = null,
): DescribedStreamsGroup {
  return { errorCode, errorMessage, groupId, groupState: '', groupEpoch: 0, assignmentEpoch: 0, members: [] };
}

export function describeStreamsGroup(
  group: StreamsGroup,
  image: MetadataImage,
  transient: TransientStates,
): DescribedStreamsGroup {
  const { groupId, topology, targetAssignment } = group.data;
  const members = [...group.members.values()].map(({ memberId, memberEpoch, metadata, assigned }) => {
    const { taskOffsets, taskEndOffsets } = transient.offsetsOf(groupId, memberId);
    return {
      ...metadata,
      memberId,
      memberEpoch,
      taskOffsets: describeOffsets(taskOffsets),
      taskEndOffsets: describeOffsets(taskEndOffsets),
      assignment: taskListsOf(assigned),
      targetAssignment: taskListsOf(targetAssignment.get(memberId) ?? NO_TASKS),
      isClassic: false,
    };
  });
  return {
    errorCode: ErrorCode.NONE,
    groupId,
    groupState: group.stateName,
    groupEpoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    assignorName: 'sticky',
    topology: topology === null ? null : describeTopology(topology, image),
    members,
  };
}

/** A ready topology includes the partition counts of its internal topics. */
function describeTopology(
  topology: Topology,
  image: MetadataImage,
): NonNullable<DescribedStreamsGroup['topology']> {
  const subtopologies = readySubtopologies(topology, image) ?? topology.subtopologies;
  const byName = (a: InternalTopic, b: InternalTopic): number => compare(a.name, b.name);
  return {
    epoch: topology.epoch,
    subtopologies: [...subtopologies.values()]
      .sort((a, b) => compare(a.subtopologyId, b.subtopologyId))
      .map((subtopology) => ({
        subtopologyId: subtopology.subtopologyId,
        sourceTopics: subtopology.sourceTopics.toSorted(),
        repartitionSinkTopics: subtopology.repartitionSinkTopics.toSorted(),
        repartitionSourceTopics: subtopology.repartitionSourceTopics.toSorted(byName),
        stateChangelogTopics: subtopology.stateChangelogTopics.toSorted(byName),
      })),
  };
}

function describeOffsets(offsets: readonly TaskOffset[]): TaskOffset[] {
  return offsets.toSorted((a, b) => compare(a.subtopologyId, b.subtopologyId) || a.partition - b.partition);
}

function compare(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
