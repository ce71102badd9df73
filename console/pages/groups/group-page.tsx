import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { GroupDetail } from '../../../src/gateway/api/groups/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { useQueryParam } from '../../shell/router.ts';
import { Button, CopyButton } from '../../ui/button.tsx';
import { Card, Stat, Stats } from '../../ui/card.tsx';
import { Chart } from '../../ui/chart.tsx';
import { useQuery } from '../../ui/data/query.ts';
import { formatCount, formatInt, MISSING } from '../../ui/format.ts';
import { Page } from '../../ui/page.tsx';
import { QueryView } from '../../ui/states.tsx';
import { Tabs } from '../../ui/tabs.tsx';
import { Warnings } from '../topics/problems.tsx';
import { DeleteGroupDialog, DeleteOffsetsDialog } from './delete-dialogs.tsx';
import { formatLag, GroupState, groupName, typeLabel } from './group-labels.tsx';
import { MembersTable, OffsetsTable } from './group-tables.tsx';
import { ResetOffsetsDialog } from './reset-offsets.tsx';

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
        <Button mutating onClick={() => setDialog('reset')}>
          Reset offsets
        </Button>
      )}
      {data.offsets.length > 0 && (
        <Button mutating onClick={() => setDialog('offsets')}>
          Delete offsets
        </Button>
      )}
      <Button icon="trash" mutating onClick={() => setDialog('group')}>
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
            {canHaveOffsets(group) && <LagChart samples={group.lagHistory} />}
            <GroupTabs group={group} />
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
        hint={group.isLagPartial && 'Some partitions are unavailable'}
      />
      <Stat label="Members" value={formatInt(memberCount)} hint={epoch !== null && `Group epoch ${epoch}`} />
      <Stat label="Partitions" value={formatInt(offsets.length)} hint={formatCount(topics.length, 'topic')} />
      <Stat label="Type" value={typeLabel(group)} hint={assignor !== '' && `Assignor: ${assignor}`} />
      <Stat label="Coordinator" value={coordinator === null ? MISSING : `Broker ${coordinator}`} />
    </Stats>
  );
}

function LagChart({ samples }: { readonly samples: GroupDetail['lagHistory'] }): VNode {
  const { timesMs, series } = useMemo(
    () => ({
      timesMs: samples.map(({ timeMs }) => timeMs),
      series: [{ label: 'Total lag', values: samples.map(({ lag }) => (lag === null ? null : Number(lag))) }],
    }),
    [samples],
  );
  return (
    <Card
      title="Lag over time"
      description="Sampled since you first opened this group, and kept for an hour."
    >
      <Chart label="Total lag over time" timesMs={timesMs} series={series} ticks="integer" heightPx={150} />
    </Card>
  );
}

function GroupTabs({ group }: { readonly group: GroupDetail }): VNode {
  const offsets = {
    id: 'offsets',
    label: 'Offsets',
    count: group.offsets.length,
    render: () => <OffsetsTable group={group} />,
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
