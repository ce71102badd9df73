import type { VNode } from 'preact';
import type { TopicSummary } from '../../../src/gateway/api/topics/model.ts';
import { Badge } from '../../ui/badge.tsx';
import { formatInt } from '../../ui/format.ts';

/** Orders topics from healthy (0) to offline. */
export function severity(topic: TopicSummary): number {
  if (topic.offlinePartitions > 0) return 3;
  if (topic.underReplicatedPartitions > 0 || topic.unconfirmedPartitions || topic.tiering?.hasProblem)
    return 2;
  return topic.reassigningPartitions > 0 ? 1 : 0;
}

/** Shows the most severe state of the topic's partitions. */
export function TopicHealth({ topic }: { readonly topic: TopicSummary }): VNode {
  const { offlinePartitions, underReplicatedPartitions, reassigningPartitions } = topic;
  if (offlinePartitions > 0) return <Badge tone="danger">{formatInt(offlinePartitions)} offline</Badge>;
  if (topic.unconfirmedPartitions)
    return (
      <Badge tone="warning" title="A broker that is listed as in sync does not respond">
        {formatInt(topic.unconfirmedPartitions)} unknown
      </Badge>
    );
  if (underReplicatedPartitions > 0)
    return <Badge tone="warning">{formatInt(underReplicatedPartitions)} under-replicated</Badge>;
  if (topic.tiering?.hasProblem) return <Badge tone="warning">Tiering problem</Badge>;
  if (reassigningPartitions > 0)
    return <Badge tone="info">{formatInt(reassigningPartitions)} reassigning</Badge>;
  return <Badge tone="success">Healthy</Badge>;
}
