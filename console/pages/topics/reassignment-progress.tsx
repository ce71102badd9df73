import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Partition, PartitionResults } from '../../../src/gateway/api/topics/model.ts';
import { ProgressBar } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { Card } from '../../ui/card.tsx';
import { api } from '../../ui/data/api.ts';
import { onCluster } from '../../ui/data/permissions.ts';
import { ConfirmDialog } from '../../ui/dialog.tsx';
import { formatBytes, formatCount, MISSING } from '../../ui/format.ts';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { toast } from '../../ui/toast.tsx';
import { checkResults } from './problems.tsx';
import type { TopicDialogProps } from './topic-dialogs.tsx';
import { topicPath } from './values.ts';

const COLUMNS: readonly Column<Partition>[] = [
  { id: 'partition', header: 'Partition', width: '110px', cell: (p) => p.partition },
  { id: 'target', header: 'Target replicas', cell: (p) => p.reassignment?.target.join(', ') },
  {
    id: 'adding',
    header: 'Adding',
    cell: (p) => p.reassignment?.adding.map(({ broker }) => broker).join(', ') || MISSING,
  },
  { id: 'removing', header: 'Removing', cell: (p) => p.reassignment?.removing.join(', ') || MISSING },
  { id: 'progress', header: 'Copied', width: '40%', cell: (p) => <Progress partition={p} /> },
];

export function ReassignmentProgress({ topic, onChange }: Omit<TopicDialogProps, 'onClose'>): VNode {
  const [isCanceling, setCanceling] = useState(false);
  const moving = topic.partitions.filter(({ reassignment }) => reassignment !== null);
  const cancel = async (): Promise<void> => {
    const { results } = await api.post<PartitionResults>(`${topicPath(topic.name)}/reassignment/cancel`);
    onChange();
    checkResults(results);
    toast(`Canceled the reassignment of ${formatCount(results.length, 'partition')}`);
  };
  return (
    <Card
      title="Reassignment in progress"
      description={`${formatCount(moving.length, 'partition')} remaining. Old replicas are removed once the new ones are in sync.`}
      actions={
        <Button mutating requires={onCluster('ALTER')} onClick={() => setCanceling(true)}>
          Cancel reassignment
        </Button>
      }
      flush
    >
      <Table label="Reassignments" rows={moving} columns={COLUMNS} rowKey={({ partition }) => partition} />
      {isCanceling && (
        <ConfirmDialog
          title="Cancel reassignment"
          confirmLabel="Restore original replicas"
          onConfirm={cancel}
          onClose={() => setCanceling(false)}
        >
          <p>
            Partitions that are still moving return to their original replicas, and the data copied so far is
            discarded. Partitions that have finished keep their new replicas. Canceling a move off a broker
            that is being drained ends that drain.
          </p>
        </ConfirmDialog>
      )}
    </Card>
  );
}

function Progress({
  partition: { partition, sizeBytes, reassignment },
}: {
  readonly partition: Partition;
}): VNode {
  const adding = reassignment?.adding ?? [];
  if (adding.every(({ isInSync }) => isInSync))
    return <span class="muted">Waiting for the other replicas</span>;
  if (sizeBytes === null) return <span class="muted">Catching up</span>;
  const size = Number(sizeBytes);
  const total = size * adding.length;
  const copied = adding.reduce(
    (sum, replica) => sum + (replica.isInSync ? size : Math.min(size, Number(replica.sizeBytes))),
    0,
  );
  return (
    <span class="topics-progress">
      <ProgressBar label={`Partition ${partition} copied`} fraction={copied / total} />
      <span>
        {formatBytes(copied)} of {formatBytes(total)}
      </span>
    </span>
  );
}
