/** The offset reset dialog. It commits the offsets of the preview on screen, unless that is out of date. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type {
  OffsetResults,
  PlannedOffset,
  ResetPreview,
  ResetRequest,
  ResetTarget,
} from '../../../src/gateway/api/groups/model.ts';
import { withQuery } from '../../shell/paths.ts';
import { Badge } from '../../ui/badge.tsx';
import { api } from '../../ui/data/api.ts';
import { onTopic } from '../../ui/data/permissions.ts';
import { useQuery } from '../../ui/data/query.ts';
import { FormDialog } from '../../ui/dialog.tsx';
import { Checkbox, Select, TextField } from '../../ui/form.tsx';
import { formatCount, formatInt, MISSING } from '../../ui/format.ts';
import { EmptyState, Notice, QueryView } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { fromTimeText, TimeField, toTimeText } from '../../ui/time-field.tsx';
import { toast } from '../../ui/toast.tsx';
import { checkResults } from '../topics/problems.tsx';
import { parseIds } from '../topics/values.ts';
import {
  ActiveGroupNotice,
  type GroupDialogProps,
  PartitionsField,
  UnjoinedConsumersNotice,
} from './delete-dialogs.tsx';

interface ResetForm {
  readonly to: ResetTarget['to'];
  /** The time, offset or shift. */
  readonly argument: string;
  /** A topic of the group, `ALL_TOPICS` or `OTHER_TOPIC`. */
  readonly scope: string;
  readonly otherTopic: string;
  readonly partitions: string;
  readonly clamp: boolean;
}

/** Neither is a valid topic name. */
const ALL_TOPICS = '*';
const OTHER_TOPIC = '?';
/** Each permission check is a request. */
const MAX_CHECKED_TOPICS = 20;
const HOUR_MS = 3_600_000;
const TARGETS = [
  { value: 'earliest', label: 'Earliest offset' },
  { value: 'latest', label: 'Latest offset' },
  { value: 'timestamp', label: 'Time' },
  { value: 'offset', label: 'Specific offset' },
  { value: 'shift', label: 'Shifted offset' },
] as const;
const COLUMNS: readonly Column<PlannedOffset>[] = [
  { id: 'topic', header: 'Topic', cell: (o) => o.topic },
  { id: 'partition', header: 'Partition', width: '90px', cell: (o) => o.partition },
  {
    id: 'current',
    header: 'Current',
    align: 'right',
    cell: (o) => (o.committedOffset === null ? 'None' : formatInt(o.committedOffset)),
  },
  {
    id: 'new',
    header: 'New offset',
    align: 'right',
    cell: ({ offset, isClamped }) => (
      <>
        {isClamped && (
          <Badge tone="warning" title="The target is outside the log">
            Clamped
          </Badge>
        )}{' '}
        <strong>{formatInt(offset)}</strong>
      </>
    ),
  },
  {
    id: 'change',
    header: 'Change',
    align: 'right',
    cell: (o) =>
      o.committedOffset === null ? MISSING : `${changeOf(o) > 0n ? '+' : ''}${formatInt(changeOf(o))}`,
  },
  {
    id: 'lag',
    header: 'New lag',
    align: 'right',
    cell: (o) => formatInt(BigInt(o.endOffset) - BigInt(o.offset)),
  },
];

export function ResetOffsetsDialog({ group, onChange, onClose }: GroupDialogProps): VNode {
  const { groupId, topics, state } = group;
  const [form, setForm] = useState<ResetForm>({
    to: 'earliest',
    argument: '',
    scope: topics.length > 0 ? ALL_TOPICS : OTHER_TOPIC,
    otherTopic: '',
    partitions: '',
    clamp: false,
  });
  const request = toRequest(form);
  // The state is part of the key, because consumers commit once more when they stop.
  const preview = useQuery<ResetPreview>(request && JSON.stringify([request, state]), {
    load: (signal) => api.post(withQuery('group/offsets/preview', { groupId }), request, signal),
  });
  const planned = preview.data?.offsets ?? [];
  const plannedTopics = [...new Set(planned.map(({ topic }) => topic))];
  const apply = async (): Promise<void> => {
    const path = withQuery('group/offsets', { groupId });
    const { results } = await api.post<OffsetResults>(path, { offsets: planned }).finally(onChange);
    checkResults(results);
    toast(`Reset the offsets of ${formatCount(results.length, 'partition')}`);
  };
  return (
    <FormDialog
      title="Reset offsets"
      submitLabel="Apply reset"
      wide
      danger
      requires={plannedTopics.slice(0, MAX_CHECKED_TOPICS).map((topic) => onTopic('READ', topic))}
      canSubmit={state === 'Empty' && planned.length > 0}
      onSubmit={apply}
      onStale={preview.refresh}
      onClose={onClose}
    >
      {state !== 'Empty' && <ActiveGroupNotice group={group} action="reset its offsets" />}
      {group.protocolType === '' && <UnjoinedConsumersNotice />}
      <ResetFields form={form} topics={topics} onChange={(change) => setForm({ ...form, ...change })} />
      {request === null ? (
        <Notice>Complete the fields to see a preview.</Notice>
      ) : (
        <QueryView query={preview}>{({ offsets }) => <Preview offsets={offsets} />}</QueryView>
      )}
    </FormDialog>
  );
}

interface ResetFieldsProps {
  readonly form: ResetForm;
  readonly topics: readonly string[];
  readonly onChange: (change: Partial<ResetForm>) => void;
}

function ResetFields({ form, topics, onChange }: ResetFieldsProps): VNode {
  const { to, scope } = form;
  const scopes = [
    { value: ALL_TOPICS, label: 'All topics with offsets' },
    ...topics,
    { value: OTHER_TOPIC, label: 'Another topic…' },
  ];
  const argument = { value: form.argument, onChange: (value: string) => onChange({ argument: value }) };
  const error = form.argument !== '' && toTarget(form) === null ? 'Enter a whole number.' : null;
  const selectTarget = (next: ResetTarget['to']): void =>
    onChange({
      to: next,
      argument: next === 'timestamp' ? toTimeText(String(Date.now() - HOUR_MS)) : '',
    });
  return (
    <>
      <div class="field-row">
        <Select label="Topic" value={scope} options={scopes} onChange={(next) => onChange({ scope: next })} />
        {scope === OTHER_TOPIC && (
          <TextField
            label="Topic name"
            value={form.otherTopic}
            onChange={(otherTopic) => onChange({ otherTopic })}
          />
        )}
        {scope !== ALL_TOPICS && (
          <PartitionsField value={form.partitions} onChange={(partitions) => onChange({ partitions })} />
        )}
      </div>
      <div class="field-row">
        <Select label="Reset to" value={to} options={TARGETS} onChange={selectTarget} />
        {to === 'timestamp' && (
          <TimeField
            label="Time"
            hint="The first record at or after this time, or else the end of the log."
            {...argument}
          />
        )}
        {to === 'offset' && <TextField label="Offset" inputMode="numeric" error={error} {...argument} />}
        {to === 'shift' && (
          <TextField
            label="Shift by"
            hint="A negative number rewinds."
            error={form.argument === '-' ? null : error}
            {...argument}
          />
        )}
      </div>
      {to !== 'earliest' && to !== 'latest' && (
        <Checkbox
          label={
            to === 'timestamp'
              ? 'Use the end of the log for a moment in the future'
              : 'Use the nearest end of the log if the offset is outside it'
          }
          checked={form.clamp}
          onChange={(clamp) => onChange({ clamp })}
        />
      )}
    </>
  );
}

function Preview({ offsets }: { readonly offsets: readonly PlannedOffset[] }): VNode {
  if (offsets.length === 0)
    return <EmptyState title="The group has no offsets">Select a topic instead.</EmptyState>;
  const changes = offsets.map(changeOf);
  const replayed = changes.reduce((sum, change) => (change < 0n ? sum - change : sum), 0n);
  const skipped = changes.reduce((sum, change) => (change > 0n ? sum + change : sum), 0n);
  const uncommitted = offsets.filter(({ committedOffset }) => committedOffset === null);
  const passed = uncommitted.reduce((sum, o) => sum + BigInt(o.offset) - BigInt(o.startOffset), 0n);
  return (
    <>
      <Table
        label="Preview"
        rows={offsets}
        columns={COLUMNS}
        rowKey={({ topic, partition }) => `${topic}-${partition}`}
      />
      <Notice tone={skipped + passed > 0n ? 'warning' : 'info'}>
        {replayed > 0n && `The group will consume up to ${formatCount(replayed, 'record')} again. `}
        {skipped > 0n && `The group will skip up to ${formatCount(skipped, 'record')}. `}
        {replayed + skipped === 0n && 'No committed offset moves. '}
        {uncommitted.length > 0 &&
          `The group gets its first offset in ${formatCount(uncommitted.length, 'partition')}` +
            (passed > 0n ? `, and will not read up to ${formatCount(passed, 'earlier record')} there.` : '.')}
      </Notice>
    </>
  );
}

function changeOf({ offset, committedOffset }: PlannedOffset): bigint {
  return BigInt(offset) - BigInt(committedOffset ?? offset);
}

/** Returns null while the form is incomplete or invalid. */
function toRequest(form: ResetForm): ResetRequest | null {
  const target = toTarget(form);
  const { clamp } = form;
  if (target === null || form.scope === ALL_TOPICS) return target && { target, clamp };
  const topic = form.scope === OTHER_TOPIC ? form.otherTopic.trim() : form.scope;
  const partitions = parseIds(form.partitions);
  if (topic === '' || partitions === null) return null;
  return { target, clamp, topics: [partitions.length > 0 ? { topic, partitions } : { topic }] };
}

function toTarget({ to, argument }: ResetForm): ResetTarget | null {
  const text = argument.trim().replace(/^\+/, '');
  if (to === 'offset') return /^\d+$/.test(text) ? { to, offset: text } : null;
  if (to === 'shift') return /^-?\d+$/.test(text) ? { to, by: text } : null;
  if (to !== 'timestamp') return { to };
  const timeMs = fromTimeText(argument);
  return timeMs ? { to, timestampMs: Number(timeMs) } : null;
}
