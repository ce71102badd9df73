import './overview.css';
import type { VNode } from 'preact';
import type { ClusterHealth } from '../../../src/gateway/api/cluster/model.ts';
import { topicLink } from '../../shell/links.ts';
import { useQuery } from '../../ui/data/query.ts';
import { BrokerLink, LinkList } from '../../ui/resource-links.tsx';
import { Notice } from '../../ui/states.tsx';
import { REFRESH } from './node-cards.tsx';

type Finding = ClusterHealth['findings'][number];

export function FindingNotice({ severity, message, action, topics = [], brokers = [] }: Finding): VNode {
  return (
    <Notice tone={severity === 'error' ? 'danger' : 'warning'}>
      <strong>{message}</strong> {action}
      <div class="row">
        {brokers.map((nodeId) => (
          <BrokerLink key={nodeId} nodeId={nodeId} />
        ))}
        {topics.length > 0 && (
          <span>
            {brokers.length > 0 && '· '}Topics:{' '}
            <LinkList names={topics} linkTo={(topic) => topicLink(topic, 'partitions')} />
          </span>
        )}
      </div>
    </Notice>
  );
}

/** The findings that concern one topic or broker. */
export function RelatedFindings({
  concerns,
}: {
  readonly concerns: (finding: Finding) => boolean | undefined;
}): VNode | null {
  const { data, error } = useQuery<ClusterHealth>('cluster/health', REFRESH);
  if (error) return <Notice tone="warning">The health check failed: {error.message}</Notice>;
  const findings = data?.findings.filter(concerns) ?? [];
  if (findings.length === 0) return null;
  return (
    <section class="overview-findings" aria-label="Health findings">
      {findings.map((finding) => (
        <FindingNotice key={finding.message} {...finding} />
      ))}
    </section>
  );
}
