/** A mirror, or one of its topics. */
import type { VNode } from 'preact';
import type { MirrorDetail, MirrorTopic } from '../../../src/gateway/api/mirrors/model.ts';
import { mirrorLink, topicLink } from '../../shell/links.ts';
import type { PageProps } from '../../shell/page-definition.ts';
import { Card, Properties, Stat, Stats } from '../../ui/card.tsx';
import { useQuery } from '../../ui/data/query.ts';
import { formatAgo, formatCount, formatDuration, formatInt } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import { type Tab, Tabs } from '../../ui/tabs.tsx';
import { MirrorActions } from './mirror-actions.tsx';
import { countIn, Problems, REFRESH, StateBadges } from './mirror-status.tsx';
import { FailoverReport, PartitionsTable, TopicsTable } from './mirror-tables.tsx';

interface ViewProps {
  readonly mirror: MirrorDetail;
  readonly topic: MirrorTopic | undefined;
}

export function MirrorPage({ params: { mirror: name = '', topic: topicName } }: PageProps): VNode {
  const query = useQuery<MirrorDetail>(mirrorLink(name), REFRESH);
  const mirror = query.data;
  const topic = mirror?.topics.find((each) => each.name === topicName);
  const shown = topicName === undefined ? mirror : topic;
  const breadcrumbs = [{ label: 'Mirrors', href: 'mirrors' }];
  if (topicName !== undefined) breadcrumbs.push({ label: name, href: mirrorLink(name) });
  const description = mirror && (
    <>
      From {mirror.sourceKind} <code>{mirror.source}</code>
      {topic && (
        <>
          {' '}
          · <a href={topicLink(topic.name)}>Open topic</a>
        </>
      )}
    </>
  );
  return (
    <Page
      title={topicName ?? name}
      breadcrumbs={breadcrumbs}
      badges={shown && <StateBadges states={shown.states} />}
      description={description}
      actions={mirror && shown && <MirrorActions mirror={mirror} topic={topic} onChange={query.refresh} />}
    >
      <QueryView query={query}>
        {(loaded) =>
          shown ? (
            <MirrorView mirror={loaded} topic={topic} />
          ) : (
            <EmptyState title="The mirror has no such topic" />
          )
        }
      </QueryView>
    </Page>
  );
}

function MirrorView({ mirror, topic }: ViewProps): VNode {
  const { lagRecords, lagMs } = topic ?? mirror;
  const { groupCount, groupsSyncedMs, backupMs } = mirror;
  const isBucket = mirror.sourceKind === 'bucket';
  const isMirrored = (topic ? [topic] : mirror.topics).some(({ isWritable }) => !isWritable);
  const problems = mirror.problems.filter((each) => !topic || (each.topic ?? topic.name) === topic.name);
  return (
    <>
      {mirror.isPaused && <Notice>The entire mirror is paused.</Notice>}
      <Problems problems={problems} />
      {(isMirrored || isBucket) && (
        <Stats>
          {isMirrored && (
            <>
              <Stat
                label="Lag"
                value={orUnknown(lagRecords, formatInt)}
                hint="Records, as of the last contact"
              />
              <Stat
                label="Time lag"
                value={orUnknown(lagMs, formatDuration)}
                hint="Since everything was copied"
              />
              <Stat
                label="Group offsets copied"
                value={mirror.isPaused || topic?.isPaused ? 'Paused' : orUnknown(groupsSyncedMs, formatAgo)}
                hint={groupCount !== null && formatCount(groupCount, 'group')}
              />
            </>
          )}
          {isBucket && (
            <Stat
              label="Backup saved"
              value={orUnknown(backupMs, formatAgo)}
              hint="Configs and group offsets"
            />
          )}
          {isBucket && topic && (
            <Stat label="Newest record" value={orUnknown(topic.newestRecordMs, formatAgo)} />
          )}
        </Stats>
      )}
      <Tabs label="Mirror" tabs={tabsOf({ mirror, topic })} />
    </>
  );
}

function tabsOf({ mirror, topic }: ViewProps): Tab[] {
  const scope = { mirror: mirror.name, topic: topic?.name };
  const totals = topic ?? mirror;
  const tabs: Tab[] = [
    {
      id: 'partitions',
      label: 'Partitions',
      count: totals.partitionCount,
      render: () => <PartitionsTable {...scope} />,
    },
  ];
  if (countIn(totals, 'failed-over') > 0)
    tabs.push({ id: 'failover', label: 'Failover report', render: () => <FailoverReport {...scope} /> });
  if (topic) return tabs;
  const settings = (): VNode => (
    <Card>
      <Properties
        items={[['Source cluster ID', mirror.sourceClusterId], ...Object.entries(mirror.settings)]}
      />
    </Card>
  );
  return [
    {
      id: 'topics',
      label: 'Topics',
      count: mirror.topicCount,
      render: () => <TopicsTable mirror={mirror} />,
    },
    ...tabs,
    { id: 'settings', label: 'Settings', render: settings },
  ];
}

function orUnknown<T>(value: T | null, format: (value: T) => string): string {
  return value === null ? 'Unknown' : format(value);
}
