import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type {
  Partition,
  PartitionResults,
  ReassignmentPlan,
  TopicDetail,
} from '../../../src/gateway/api/topics/model.ts';
import { Button } from '../../ui/button.tsx';
import { api } from '../../ui/data/api.ts';
import { useMutation } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { Checkbox, TextField } from '../../ui/form.tsx';
import { formatBytes, formatCount } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { toast } from '../../ui/toast.tsx';
import { checkResults } from './problems.tsx';
import { useRisks } from './risks.tsx';
import type { TopicDialogProps } from './topic-dialogs.tsx';
import { parseIds, topicPath } from './values.ts';

/** The text of the target replicas, by partition. Only for partitions that were edited or proposed. */
type Edits = ReadonlyMap<number, string>;

export function ReassignDialog({ topic, onChange, onClose }: TopicDialogProps): VNode {
  const [edits, setEdits] = useState<Edits>(new Map());
  const textOf = (partition: Partition): string =>
    edits.get(partition.partition) ?? replicasOf(partition).join(', ');
  const isValid = (partition: Partition): boolean => (parseIds(textOf(partition))?.length ?? 0) > 0;
  const moves = topic.partitions
    .filter(({ partition }) => edits.has(partition))
    .map((from) => ({ from, replicas: parseIds(textOf(from)) ?? [] }))
    .filter(({ from, replicas }) => replicas.join() !== replicasOf(from).join());
  const copies = moves.flatMap(({ from, replicas }) =>
    replicas.filter((id) => !from.replicas.includes(id)).map(() => from),
  );
  const copyBytes =
    topic.sizeBytes === null
      ? ''
      : ` (${formatBytes(copies.reduce((sum, { sizeBytes }) => sum + Number(sizeBytes), 0))})`;
  const partitions = moves.map(({ from, replicas }) => ({
    partition: from.partition,
    current: replicasOf(from),
    replicas,
  }));
  const canSubmit = moves.length > 0 && moves.every(({ from }) => isValid(from));
  const risks = useRisks(topic.name, canSubmit ? { action: 'reassign', partitions } : null);
  const start = async (): Promise<void> => {
    const { results } = await risks.send((query) =>
      api.post<PartitionResults>(`${topicPath(topic.name)}/reassignment${query}`, { partitions }),
    );
    onChange();
    checkResults(results);
    toast(`Started the reassignment of ${formatCount(results.length, 'partition')}`);
  };
  const columns: Column<Partition>[] = [
    { id: 'partition', header: 'Partition', width: '100px', cell: (p) => p.partition },
    { id: 'size', header: 'Size', width: '110px', cell: (p) => formatBytes(p.sizeBytes) },
    { id: 'current', header: 'Current replicas', cell: (p) => replicasOf(p).join(', ') },
    {
      id: 'target',
      header: 'Target replicas, leader first',
      cell: (p) => (
        <TextField
          label={`Target replicas of partition ${p.partition}`}
          value={textOf(p)}
          onChange={(text) => setEdits(new Map(edits).set(p.partition, text))}
          error={isValid(p) ? null : 'Enter distinct broker IDs.'}
          hideLabel
        />
      ),
    },
  ];
  return (
    <FormDialog
      title="Reassign replicas"
      submitLabel="Start reassignment"
      wide
      canSubmit={canSubmit}
      onSubmit={start}
      onClose={onClose}
    >
      <Planner topic={topic} onPlan={setEdits} />
      {risks.notices}
      <Table label="Target replicas" rows={topic.partitions} columns={columns} rowKey={(p) => p.partition} />
      <Notice>
        {moves.length === 0
          ? 'Propose a plan or edit the target replicas.'
          : `This changes ${formatCount(moves.length, 'partition')} and copies ${formatCount(copies.length, 'replica')}${copyBytes}. An Odradek controller throttles it like the balancer's moves.`}
      </Notice>
    </FormDialog>
  );
}

function Planner({
  topic,
  onPlan,
}: {
  readonly topic: TopicDetail;
  readonly onPlan: (edits: Edits) => void;
}): VNode {
  const [excluded, setExcluded] = useState<readonly number[]>([]);
  const [factor, setFactor] = useState(String(topic.replicationFactor));
  const brokers = topic.brokers.map(({ id }) => id).filter((id) => !excluded.includes(id));
  const propose = useMutation(async () => {
    const goal = { brokers, ...(factor !== '' && { replicationFactor: Number(factor) }) };
    const { partitions, warnings = [] } = await api.post<ReassignmentPlan>(
      `${topicPath(topic.name)}/reassignment/plan`,
      goal,
    );
    onPlan(new Map(partitions.map(({ partition, replicas }) => [partition, replicas.join(', ')])));
    return { isBalanced: partitions.length + warnings.length === 0, warnings };
  });
  return (
    <>
      <div class="topics-planner">
        <fieldset>
          <legend>Brokers</legend>
          {topic.brokers.map(({ id, rack }) => (
            <Checkbox
              key={id}
              label={rack === null ? `Broker ${id}` : `Broker ${id} (${rack})`}
              checked={brokers.includes(id)}
              onChange={(checked) =>
                setExcluded(checked ? excluded.filter((other) => other !== id) : [...excluded, id])
              }
            />
          ))}
        </fieldset>
        <TextField label="Replication factor" type="number" min={1} value={factor} onChange={setFactor} />
        <Button busy={propose.isPending} disabled={brokers.length === 0} onClick={() => propose.run()}>
          Propose plan
        </Button>
      </div>
      {propose.error && <Notice tone="danger">{propose.error.message}</Notice>}
      {propose.data?.warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          {warning}
        </Notice>
      ))}
      {propose.data?.isBalanced && (
        <Notice tone="success">The topic is already balanced across these brokers.</Notice>
      )}
    </>
  );
}

function replicasOf({ replicas, reassignment }: Partition): readonly number[] {
  return reassignment?.target ?? replicas;
}
