import type { TopicsImage } from '../../../../metadata/topics/topics-image.ts';
import type { StreamsGroupHeartbeatResponse } from '../../../../protocol/messages/streams-group-heartbeat.ts';
import type { StreamsGroup } from '../streams-group.ts';
import type { StreamsMember } from '../streams-member.ts';
import type { TaskSet } from '../task-set.ts';
import { inputTopicsOf } from '../topology/topology.ts';

type EndpointPartitions = NonNullable<StreamsGroupHeartbeatResponse['partitionsByUserEndpoint']>[number];

/** During a rebalance every member fetches the mapping repeatedly, and most entries are unchanged. */
const cache = new WeakMap<
  StreamsMember,
  { readonly metadataHash: bigint; readonly entry: EndpointPartitions }
>();

/** Lists the input partitions of each member that serves interactive queries. */
export function partitionsByEndpoint(group: StreamsGroup, topics: TopicsImage): EndpointPartitions[] {
  const { metadataHash } = group.data.metadata;
  const entries: EndpointPartitions[] = [];
  for (const member of group.members.values()) {
    const { userEndpoint } = member.metadata;
    if (userEndpoint === null) continue;
    let cached = cache.get(member);
    if (cached?.metadataHash !== metadataHash) {
      const { active, standby, warmup } = member.assigned;
      const activePartitions = inputPartitions(group, active, topics);
      const standbyPartitions = inputPartitions(group, standby.union(warmup), topics);
      cached = { metadataHash, entry: { userEndpoint, activePartitions, standbyPartitions } };
      cache.set(member, cached);
    }
    entries.push(cached.entry);
  }
  return entries;
}

function inputPartitions(
  group: StreamsGroup,
  tasks: TaskSet,
  topics: TopicsImage,
): EndpointPartitions['activePartitions'] {
  return tasks.toList().flatMap(({ subtopologyId, partitions }) => {
    const subtopology = group.data.topology?.subtopologies.get(subtopologyId);
    return (subtopology === undefined ? [] : inputTopicsOf(subtopology)).flatMap((topic) => {
      // The inputs of a subtopology differ in size unless they are copartitioned. Partitions are sorted.
      const partitionCount = topics.byName(topic)?.partitionCount ?? 0;
      const end = partitions.findIndex((partition) => partition >= partitionCount);
      const existing = end === -1 ? partitions : partitions.slice(0, end);
      return existing.length === 0 ? [] : [{ topic, partitions: existing }];
    });
  });
}
