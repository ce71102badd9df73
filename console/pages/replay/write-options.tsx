import type { VNode } from 'preact';
import type { ReplayRequestInput } from '../../../src/gateway/api/replay/model.ts';
import type { TopicList } from '../../../src/gateway/api/topics/model.ts';
import { useQuery } from '../../ui/data/query.ts';
import { Select, TextField } from '../../ui/form.tsx';

export type WriteOptions = Pick<
  ReplayRequestInput,
  'to' | 'partitioning' | 'timestamps' | 'compression' | 'recordsPerSecond'
>;

const PARTITIONINGS = [
  { value: '', label: 'Automatic' },
  { value: 'keep', label: 'Keep' },
  { value: 'key', label: 'By key' },
] as const;
const TIMESTAMPS = [
  { value: 'keep', label: 'Keep' },
  { value: 'now', label: 'Now' },
] as const;
const COMPRESSIONS = [{ value: 'none', label: 'None' }, 'gzip', 'snappy', 'lz4', 'zstd'] as const;

interface WriteOptionFieldsProps {
  readonly source: ReplayRequestInput | null;
  readonly options: WriteOptions;
  readonly onChange: (options: WriteOptions) => void;
}

export function WriteOptionFields({ source, options, onChange }: WriteOptionFieldsProps): VNode {
  const topics = useQuery<TopicList>('topics').data?.topics;
  const change = (changes: WriteOptions): void => onChange({ ...options, ...changes });
  return (
    <div class="replay-options">
      <TextField
        label="Destination topic"
        placeholder={source?.deadLetters && 'The source of each record'}
        value={options.to ?? ''}
        suggestions={topics?.map(({ name }) => name)}
        onChange={(to) => change({ to: to.trim() || undefined })}
      />
      <Select
        label="Partitions"
        value={options.partitioning ?? ''}
        options={PARTITIONINGS}
        onChange={(partitioning) => change({ partitioning: partitioning || undefined })}
      />
      <Select
        label="Timestamps"
        value={options.timestamps ?? 'keep'}
        options={TIMESTAMPS}
        onChange={(timestamps) => change({ timestamps })}
      />
      <Select
        label="Compression"
        value={options.compression ?? 'none'}
        options={COMPRESSIONS}
        onChange={(compression) => change({ compression })}
      />
      {!source?.record && (
        <TextField
          label="Records per second"
          type="number"
          min={1}
          placeholder="No limit"
          value={String(options.recordsPerSecond ?? '')}
          onChange={(rate) => change({ recordsPerSecond: Number(rate) || undefined })}
        />
      )}
    </div>
  );
}
