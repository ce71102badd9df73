import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { Partition, PartitionResults, TopicDetail } from '../../../src/gateway/api/topics/model.ts';
import { navigate } from '../../shell/router.ts';
import { api } from '../../ui/data/api.ts';
import { ConfirmDialog, FormDialog } from '../../ui/dialog.tsx';
import { Select, TextField } from '../../ui/form.tsx';
import { formatCount } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import { toast } from '../../ui/toast.tsx';
import { checkResults } from './problems.tsx';
import { useRisks } from './risks.tsx';
import { describeSizes } from './tiering.tsx';
import { topicPath } from './values.ts';

export interface TopicDialogProps {
  readonly topic: TopicDetail;
  /** Called after a change, even if it succeeded for only some partitions. */
  readonly onChange: () => void;
  readonly onClose: () => void;
}

export function DeleteTopicDialog({ topic, onClose }: Omit<TopicDialogProps, 'onChange'>): VNode {
  const risks = useRisks(topic.name, { action: 'delete-topic' });
  const remove = async (): Promise<void> => {
    await risks.send((query) => api.delete(topicPath(topic.name) + query));
    toast(`Deleted topic ${topic.name}`);
    navigate('topics');
  };
  return (
    <ConfirmDialog
      title="Delete topic"
      confirmLabel="Delete topic"
      typeToConfirm={topic.name}
      onConfirm={remove}
      onClose={onClose}
    >
      <p>
        This permanently deletes <strong>{topic.name}</strong>, its records
        {topic.sizeBytes !== null && ` (${describeSizes(topic).join(', ')})`} and every group’s offsets for
        it.
      </p>
      {risks.notices}
    </ConfirmDialog>
  );
}

export function AddPartitionsDialog({ topic, onChange, onClose }: TopicDialogProps): VNode {
  const [count, setCount] = useState(String(topic.partitionCount + 1));
  const risks = useRisks(topic.name, { action: 'add-partitions' });
  const add = async (): Promise<void> => {
    await risks.send((query) =>
      api.post(`${topicPath(topic.name)}/partitions${query}`, { partitionCount: Number(count) }),
    );
    toast(`${topic.name} now has ${formatCount(Number(count), 'partition')}`);
    onChange();
  };
  return (
    <FormDialog title="Add partitions" submitLabel="Add partitions" onSubmit={add} onClose={onClose}>
      <TextField
        label="New partition count"
        type="number"
        min={topic.partitionCount + 1}
        hint={`The topic has ${formatCount(topic.partitionCount, 'partition')}.`}
        value={count}
        onChange={setCount}
        required
      />
      <Notice tone="warning">
        Partitions cannot be removed later. Keys will map to different partitions, so new records may be
        consumed before older ones with the same key.
      </Notice>
      {risks.notices}
    </FormDialog>
  );
}

export function DeleteRecordsDialog({ topic, onChange, onClose }: TopicDialogProps): VNode {
  // Records that arrive while the dialog is open are kept.
  const [partitions] = useState(topic.partitions);
  const [scope, setScope] = useState('all');
  const [offset, setOffset] = useState('');
  const [typed, setTyped] = useState('');
  const selected = partitions.filter(({ partition }) => scope === 'all' || scope === String(partition));
  const limit = scope === 'all' ? '' : offset.trim();
  const offsetError = checkOffset(limit, selected[0]);
  const deletions = offsetError === null ? selected.flatMap((entry) => planDeletion(entry, limit)) : [];
  const total = deletions.reduce((sum, { count }) => sum + count, 0n);
  const unavailable = selected.filter(
    ({ startOffset, endOffset }) => startOffset === null || endOffset === null,
  );
  const risks = useRisks(topic.name, { action: 'delete-records' });
  const remove = async (): Promise<void> => {
    const body = {
      partitions: deletions.map(({ partition, beforeOffset }) => ({ partition, beforeOffset })),
    };
    const { results } = await risks.send((query) =>
      api.post<PartitionResults>(`${topicPath(topic.name)}/delete-records${query}`, body),
    );
    onChange();
    checkResults(results);
    toast(`Deleted records from ${formatCount(results.length, 'partition')}`);
  };
  const options = [
    { value: 'all', label: 'All partitions' },
    ...partitions.map(({ partition }) => ({ value: String(partition), label: `Partition ${partition}` })),
  ];
  return (
    <FormDialog
      title="Delete records"
      submitLabel="Delete records"
      danger
      canSubmit={!risks.isRejected && total > 0n && typed === topic.name}
      onSubmit={remove}
      onClose={onClose}
    >
      <div class="field-row">
        <Select label="Delete from" value={scope} options={options} onChange={setScope} />
        {scope !== 'all' && (
          <TextField
            label="Before offset"
            inputMode="numeric"
            placeholder="End of the log"
            value={offset}
            onChange={setOffset}
            error={offsetError}
          />
        )}
      </div>
      {!risks.isRejected && (
        <Notice tone={total > 0n ? 'warning' : 'info'}>
          {total > 0n
            ? `This permanently deletes up to ${formatCount(total, 'record')} from ${formatCount(deletions.length, 'partition')}.`
            : 'There are no records to delete.'}
          {unavailable.length > 0 && ` It skips ${formatCount(unavailable.length, 'unavailable partition')}.`}
        </Notice>
      )}
      {risks.notices}
      <TextField label={`Type ${topic.name} to confirm`} value={typed} onChange={setTyped} mono />
    </FormDialog>
  );
}

function checkOffset(offset: string, partition: Partition | undefined): string | null {
  if (offset === '') return null;
  if (!/^\d+$/.test(offset)) return 'Enter a whole number.';
  const end = partition?.endOffset ?? null;
  return end !== null && BigInt(offset) > BigInt(end) ? `The log ends at offset ${end}.` : null;
}

/** @param limit an offset, or empty for the end of the log */
function planDeletion(
  { partition, startOffset, endOffset }: Partition,
  limit: string,
): { readonly partition: number; readonly beforeOffset: string; readonly count: bigint }[] {
  if (startOffset === null || endOffset === null) return [];
  const before = BigInt(limit || endOffset);
  const count = before - BigInt(startOffset);
  return count > 0n ? [{ partition, beforeOffset: String(before), count }] : [];
}
