import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Partition, PartitionResults } from '../../../src/gateway/api/topics/model.ts';
import { brokerLink } from '../../shell/links.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { onCluster, onTopic } from '../../ui/data/permissions.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { formatBytes, formatCount, formatInt, MISSING } from '../../ui/format.ts';
import { BrokerLink } from '../../ui/resource-links.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { toast } from '../../ui/toast.tsx';
import { checkResults } from './problems.tsx';
import { ReassignDialog } from './reassign-dialog.tsx';
import { ReassignmentProgress } from './reassignment-progress.tsx';
import { LOCAL_START_COLUMN, REMOTE_COLUMN, UPLOAD_LAG_COLUMN, withTiering } from './tiering.tsx';
import { AddPartitionsDialog, type TopicDialogProps } from './topic-dialogs.tsx';
import { toBigInt, topicPath } from './values.ts';

const COLUMNS: readonly Column<Partition>[] = [
  {
    id: 'partition',
    header: 'Partition',
    width: '110px',
    sort: (p) => p.partition,
    cell: (p) => p.partition,
  },
  {
    id: 'status',
    header: 'Status',
    width: '190px',
    sort: (p) => statusOf(p)[0],
    cell: (p) => <Badge tone={statusOf(p)[1]}>{statusOf(p)[0]}</Badge>,
  },
  {
    id: 'leader',
    header: 'Leader',
    width: '110px',
    sort: (p) => p.leader,
    cell: (p) => <BrokerLink nodeId={p.leader} />,
  },
  { id: 'replicas', header: 'Replicas', cell: (p) => <Replicas partition={p} /> },
  { id: 'isr', header: 'ISR', sort: (p) => p.isr.length, cell: (p) => p.isr.join(', ') || MISSING },
  {
    id: 'start',
    header: 'Start offset',
    align: 'right',
    sort: (p) => toBigInt(p.startOffset),
    cell: (p) => formatInt(p.startOffset),
  },
  {
    id: 'end',
    header: 'End offset',
    align: 'right',
    sort: (p) => toBigInt(p.endOffset),
    cell: (p) => formatInt(p.endOffset),
  },
  {
    id: 'size',
    header: 'Size',
    align: 'right',
    width: '110px',
    sort: (p) => toBigInt(p.sizeBytes),
    cell: (p) => formatBytes(p.sizeBytes),
  },
];
const TIERED_COLUMNS = withTiering(COLUMNS, REMOTE_COLUMN, UPLOAD_LAG_COLUMN).flatMap((column) =>
  column.id === 'start' ? [column, LOCAL_START_COLUMN] : column,
);

export function PartitionsTab({ topic, onChange }: Omit<TopicDialogProps, 'onClose'>): VNode {
  const [dialog, setDialog] = useState<'add' | 'reassign' | 'elect' | null>(null);
  const props = { topic, onChange, onClose: () => setDialog(null) };
  const toolbar = (
    <>
      <Button
        icon="plus"
        mutating
        disabled={!!topic.mirror}
        requires={onTopic('ALTER', topic.name)}
        onClick={() => setDialog('add')}
      >
        Add partitions
      </Button>
      <Button mutating requires={onCluster('ALTER')} onClick={() => setDialog('reassign')}>
        Reassign replicas
      </Button>
      <Button
        mutating
        requires={onCluster('ALTER')}
        disabled={!topic.partitions.some(needsElection)}
        onClick={() => setDialog('elect')}
      >
        Elect preferred leaders
      </Button>
    </>
  );
  return (
    <>
      {topic.reassigningPartitions > 0 && <ReassignmentProgress topic={topic} onChange={onChange} />}
      <Table
        label="Partitions"
        rows={topic.partitions}
        columns={topic.tiering ? TIERED_COLUMNS : COLUMNS}
        rowKey={({ partition }) => partition}
        defaultSort="partition"
        toolbar={toolbar}
      />
      {dialog === 'add' && <AddPartitionsDialog {...props} />}
      {dialog === 'reassign' && <ReassignDialog {...props} />}
      {dialog === 'elect' && <ElectionDialog {...props} />}
    </>
  );
}

function ElectionDialog({ topic, onChange, onClose }: TopicDialogProps): VNode {
  const [partitions] = useState(() =>
    topic.partitions.filter(needsElection).map(({ partition }) => partition),
  );
  const elect = async (): Promise<void> => {
    const { results } = await api.post<PartitionResults>(`${topicPath(topic.name)}/elections`, {
      partitions,
    });
    onChange();
    checkResults(results);
    toast(`Elected the preferred leader of ${formatCount(results.length, 'partition')}`);
  };
  return (
    <FormDialog
      title="Elect preferred leaders"
      submitLabel="Elect leaders"
      onSubmit={elect}
      onClose={onClose}
    >
      <p>
        Leadership of {formatCount(partitions.length, 'partition')} moves to the first replica, if that
        replica is in sync. Clients switch to the new leader automatically.
      </p>
    </FormDialog>
  );
}

function Replicas({ partition }: { readonly partition: Partition }): VNode {
  return (
    <span class="topics-replicas">
      {partition.replicas.map((id) => {
        const [state, tone] = replicaState(partition, id);
        return (
          <a key={id} href={brokerLink(id)}>
            <Badge tone={tone} title={state}>
              {id}
            </Badge>
          </a>
        );
      })}
    </span>
  );
}

function replicaState(
  { isr, offlineReplicas, reassignment }: Partition,
  id: number,
): readonly [string, Tone] {
  if (offlineReplicas.includes(id)) return ['Offline', 'danger'];
  if (isr.includes(id)) return ['In sync', 'neutral'];
  return reassignment?.adding.some(({ broker }) => broker === id)
    ? ['Being added', 'info']
    : ['Out of sync', 'warning'];
}

/** During a reassignment, the first replica may be one that is still being copied. */
function needsElection({ leader, replicas, reassignment }: Partition): boolean {
  return reassignment === null && leader !== replicas[0];
}

function statusOf(partition: Partition): readonly [string, Tone] {
  if (partition.leader === null) return ['Offline', 'danger'];
  if (partition.isUnconfirmed) return ['Unknown', 'warning'];
  if (partition.isUnderReplicated) return ['Under-replicated', 'warning'];
  if (partition.tiering?.hasProblem) return ['Tiering problem', 'warning'];
  if (partition.reassignment !== null) return ['Reassigning', 'info'];
  return needsElection(partition) ? ['Non-preferred leader', 'neutral'] : ['Healthy', 'success'];
}
