import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { GroupDetail, SkipPartition } from '../../../src/gateway/api/groups/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { useQueryParam } from '../../shell/router.ts';
import { Button, CopyButton } from '../../ui/button.tsx';
import { Card, Stat, Stats } from '../../ui/card.tsx';
import { Chart } from '../../ui/chart.tsx';
import { onGroup } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { formatCount, formatInt } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { BrokerLink } from '../../ui/resource-links.tsx';
import { QueryView } from '../../ui/states.tsx';
import { Tabs } from '../../ui/tabs.tsx';
import { Warnings } from '../topics/problems.tsx';
import { type BacklogProps, StalledPartitions, TimeLagStat } from './backlogs.tsx';
import { DeleteGroupDialog, DeleteOffsetsDialog } from './delete-dialogs.tsx';
import { formatLag, GroupState, groupName, typeLabel } from './group-labels.tsx';
import { MembersTable, OffsetsTable } from './group-tables.tsx';
import { ResetOffsetsDialog } from './reset-offsets.tsx';
import { SkipDialog } from './skip-dialog.tsx';

const REFRESH_MS = 3_000;
const BREADCRUMBS = [{ label: 'Groups', href: 'groups' }];

export function GroupPage(): VNode {
  const [groupId] = useQueryParam('id');
  // The key keeps an open dialog from carrying over to another group on history navigation.
  return <Group key={groupId} groupId={groupId} />;
}

function Group({ groupId }: { readonly groupId: string }): VNode {
  const query = useQuery<GroupDetail>(withQuery('group', { groupId }), { refreshMs: REFRESH_MS });
  const [dialog, setDialog] = useState<'reset' | 'offsets' | 'group' | null>(null);
  const [skipping, setSkipping] = useState<SkipPartition | null>(null);
  const callbacks = { onChange: query.refresh, onClose: () => setDialog(null) };
  const { data } = query;
  const badges = data && (
    <>
      <CopyButton text={groupId} label="Copy group ID" />
      <GroupState state={data.state} />
    </>
  );
  const actions = data && (
    <>
      {canHaveOffsets(data) && (
        <Button mutating requires={onGroup('READ', groupId)} onClick={() => setDialog('reset')}>
          Reset offsets
        </Button>
      )}
      {data.offsets.length > 0 && (
        <Button mutating requires={onGroup('DELETE', groupId)} onClick={() => setDialog('offsets')}>
          Delete offsets
        </Button>
      )}
      <Button icon="trash" mutating requires={onGroup('DELETE', groupId)} onClick={() => setDialog('group')}>
        Delete group
      </Button>
    </>
  );
  return (
    <Page title={groupName(groupId)} breadcrumbs={BREADCRUMBS} badges={badges} actions={actions}>
      <QueryView query={query}>
        {(group) => (
          <>
            <Warnings warnings={group.warnings} />
            <Summary group={group} />
            <StalledPartitions group={group} onSkip={setSkipping} />
            {canHaveOffsets(group) && <LagChart samples={group.lagHistory} />}
            <GroupTabs group={group} onSkip={setSkipping} />
            {skipping && (
              <SkipDialog
                {...skipping}
                group={group}
                onChange={query.refresh}
                onClose={() => setSkipping(null)}
              />
            )}
            {dialog === 'reset' && <ResetOffsetsDialog group={group} {...callbacks} />}
            {dialog === 'offsets' && <DeleteOffsetsDialog group={group} {...callbacks} />}
            {dialog === 'group' && <DeleteGroupDialog group={group} onClose={callbacks.onClose} />}
          </>
        )}
      </QueryView>
    </Page>
  );
}

function Summary({ group }: { readonly group: GroupDetail }): VNode {
  const { memberCount, topics, offsets, assignor, epoch, coordinator } = group;
  return (
    <Stats>
      <Stat
        label="Total lag"
        value={formatLag(group)}
        hint={
          group.isLagPartial &&
          (group.maxLag === null ? 'Some partitions are unavailable' : 'Missing commits')
        }
      />
      <TimeLagStat group={group} />
      <Stat label="Members" value={formatInt(memberCount)} hint={epoch !== null && `Group epoch ${epoch}`} />
      <Stat label="Partitions" value={formatInt(offsets.length)} hint={formatCount(topics.length, 'topic')} />
      <Stat label="Type" value={typeLabel(group)} hint={assignor !== '' && `Assignor: ${assignor}`} />
      <Stat label="Coordinator" value={<BrokerLink nodeId={coordinator} />} />
    </Stats>
  );
}

function LagChart({ samples }: { readonly samples: GroupDetail['lagHistory'] }): VNode {
  const { timesMs, series } = useMemo(
    () => ({
      timesMs: samples.map(({ timeMs }) => timeMs),
      series: [
        {
          label: samples.some(({ lag, maxLag }) => (lag ?? '0') !== (maxLag ?? '0'))
            ? 'Total lag, at most'
            : 'Total lag',
          values: samples.map(({ maxLag }) => (maxLag === null ? null : Number(maxLag))),
        },
      ],
    }),
    [samples],
  );
  return (
    <Card title="Lag over time" description="Sampled from your first visit until an hour after your last.">
      <Chart label="Total lag over time" timesMs={timesMs} series={series} ticks="integer" heightPx={150} />
    </Card>
  );
}

function GroupTabs({ group, onSkip }: BacklogProps): VNode {
  const offsets = {
    id: 'offsets',
    label: 'Offsets',
    count: group.offsets.length,
    render: () => <OffsetsTable group={group} onSkip={onSkip} />,
  };
  const members = {
    id: 'members',
    label: 'Members',
    count: group.members.length,
    render: () => <MembersTable group={group} />,
  };
  return <Tabs label="Group" tabs={canHaveOffsets(group) ? [offsets, members] : [members]} />;
}

/** Kafka Connect and other users of the classic protocol join groups without consuming through them. */
function canHaveOffsets({ type, protocolType, offsets }: GroupDetail): boolean {
  return type !== 'classic' || ['', 'consumer'].includes(protocolType) || offsets.length > 0;
}
