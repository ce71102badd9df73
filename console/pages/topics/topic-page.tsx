import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { TopicDetail } from '../../../src/gateway/api/topics/model.ts';
import { mirrorLink } from '../../shell/links.ts';
import type { PageProps } from '../../shell/page-definition.ts';
import { Badge } from '../../ui/badge.tsx';
import { Button, CopyButton } from '../../ui/button.tsx';
import { onTopic } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { formatCount } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { Notice, QueryView } from '../../ui/states.tsx';
import { type Tab, Tabs } from '../../ui/tabs.tsx';
import { TopicGroups } from '../groups/groups-page.tsx';
import { RelatedFindings } from '../overview/findings.tsx';
import { TopicRecords } from '../records/topic-records.tsx';
import { TopicTransactions } from '../transactions/topic-transactions.tsx';
import { TopicConfigsTab } from './configs.tsx';
import { PartitionsTab } from './partitions.tsx';
import { Warnings } from './problems.tsx';
import { RelatedLinks } from './related-links.tsx';
import { describeSizes } from './tiering.tsx';
import { DeleteRecordsDialog, DeleteTopicDialog } from './topic-dialogs.tsx';
import { severity, TopicHealth } from './topic-health.tsx';
import { topicPath } from './values.ts';

const REFRESH_MS = 3_000;
const BREADCRUMBS = [{ label: 'Topics', href: 'topics' }];

export function TopicPage({ params }: PageProps): VNode {
  const name = params['topic'] ?? '';
  const query = useQuery<TopicDetail>(topicPath(name), { refreshMs: REFRESH_MS });
  const [dialog, setDialog] = useState<'records' | 'topic' | null>(null);
  const close = (): void => setDialog(null);
  const [deletionCount, setDeletionCount] = useState(0);
  const onRecordsDeleted = (): void => {
    query.refresh();
    setDeletionCount((count) => count + 1);
  };
  const topic = query.data;
  const badges = topic && (
    <>
      <CopyButton text={name} label="Copy topic name" />
      <TopicHealth topic={topic} />
      {topic.isInternal && <Badge>Internal</Badge>}
      {topic.mirror && <Badge tone="info">Read-only</Badge>}
    </>
  );
  const description = topic && (
    <>
      {summary(topic)} · <RelatedLinks topic={name} />
    </>
  );
  const actions = topic && (
    <>
      <Button
        mutating
        disabled={!!topic.mirror}
        requires={onTopic('DELETE', name)}
        onClick={() => setDialog('records')}
      >
        Delete records
      </Button>
      <Button icon="trash" mutating requires={onTopic('DELETE', name)} onClick={() => setDialog('topic')}>
        Delete topic
      </Button>
    </>
  );
  return (
    <Page title={name} breadcrumbs={BREADCRUMBS} badges={badges} description={description} actions={actions}>
      <QueryView query={query}>
        {(loaded) => (
          <>
            <Warnings warnings={loaded.warnings} />
            <MirrorNotice {...loaded} />
            {(severity(loaded) > 1 || loaded.isInternal) && (
              <RelatedFindings
                concerns={({ code, topics }) =>
                  code.startsWith('remote_') ? loaded.tiering?.hasProblem : topics?.includes(name)
                }
              />
            )}
            <Tabs key={deletionCount} label="Topic" tabs={tabsOf(loaded, query.refresh)} />
            {dialog === 'records' && (
              <DeleteRecordsDialog topic={loaded} onChange={onRecordsDeleted} onClose={close} />
            )}
            {dialog === 'topic' && <DeleteTopicDialog topic={loaded} onClose={close} />}
          </>
        )}
      </QueryView>
    </Page>
  );
}

function MirrorNotice({ mirror, name }: TopicDetail): VNode | null {
  if (mirror === undefined) return null;
  return (
    <Notice>
      Mirror <a href={mirrorLink(mirror, name)}>{mirror}</a> copies this topic. It is read-only until it is
      promoted, and is copied again if you delete it.
    </Notice>
  );
}

function tabsOf(topic: TopicDetail, refresh: () => void): Tab[] {
  return [
    { id: 'records', label: 'Records', render: () => <TopicRecords key={topic.mirror} topic={topic.name} /> },
    {
      id: 'partitions',
      label: 'Partitions',
      count: topic.partitionCount,
      render: () => <PartitionsTab topic={topic} onChange={refresh} />,
    },
    { id: 'configs', label: 'Configuration', render: () => <TopicConfigsTab topic={topic.name} /> },
    { id: 'groups', label: 'Groups', render: () => <TopicGroups topic={topic.name} /> },
    {
      id: 'transactions',
      label: 'Transactions',
      render: () => <TopicTransactions topic={topic.name} isMirror={!!topic.mirror} />,
    },
  ];
}

function summary(topic: TopicDetail): string {
  const { partitionCount, replicationFactor, topicId } = topic;
  return [
    formatCount(partitionCount, 'partition'),
    `replication factor ${replicationFactor}`,
    ...describeSizes(topic),
    `ID ${topicId}`,
  ].join(' · ');
}
