/** The topic list's rates, growth and last write. They load separately, so that the list does not wait. */
import type { ComponentChildren } from 'preact';
import type { TopicSummary } from '../../../src/gateway/api/topics/model.ts';
import type { TopicActivity } from '../../../src/gateway/api/traffic/model.ts';
import { withQuery } from '../../shell/paths.ts';
import {
  formatAgo,
  formatByteRate,
  formatBytes,
  formatDuration,
  formatRate,
  formatTime,
  MISSING,
} from '../../ui/format.ts';
import type { Column } from '../../ui/table/column.ts';

export interface TopicRow extends TopicSummary {
  readonly activity: TopicActivity | undefined;
}

type Measure = Exclude<keyof TopicActivity, 'name' | 'isEmpty' | 'isLastWriteObserved'>;

const UNKNOWN = (
  <span class="muted" title="Unknown">
    {MISSING}
  </span>
);
const AGE_UNITS_MS = [86_400_000, 3_600_000, 60_000, 1_000];

export const ACTIVITY_COLUMNS: readonly Column<TopicRow>[] = [
  {
    ...measureColumn('growth', 'Growth', 'growthBytesPerSecond', (perSecond, { growthWindowMs }) => (
      <span title={`Net change in size, measured over ${formatDuration(growthWindowMs)}`}>
        {`${perSecond > 0 ? '+' : ''}${formatBytes(perSecond * 60)}/min`}
      </span>
    )),
    width: 'var(--topics-growth-width, 120px)',
  },
  measureColumn('records', 'Records in', 'recordsInPerSecond', formatRate),
  measureColumn('in', 'Bytes in', 'bytesInPerSecond', byteRate),
  measureColumn('out', 'Bytes out', 'bytesOutPerSecond', byteRate),
  {
    id: 'written',
    header: 'Last write',
    align: 'right',
    width: '120px',
    sort: ({ activity }) => activity?.lastWriteMs,
    cell({ activity }) {
      const wallMs = activity?.lastWriteMs ?? null;
      if (wallMs === null) return activity?.isEmpty ? <span class="muted">Empty</span> : UNKNOWN;
      if (activity?.isLastWriteObserved) return <span title={formatTime(wallMs)}>{formatAge(wallMs)}</span>;
      const title = `The time of the write is unknown. The largest record timestamp is ${formatTime(wallMs)}.`;
      return (
        <span class="muted" title={title}>
          dated {formatAge(wallMs)}
        </span>
      );
    },
  },
];

function measureColumn(
  id: string,
  header: string,
  measure: Measure,
  format: (value: number, activity: TopicActivity) => ComponentChildren,
): Column<TopicRow> {
  return {
    id,
    header,
    align: 'right',
    width: '92px',
    sort: ({ activity }) => activity?.[measure],
    cell({ activity }) {
      const value = activity?.[measure] ?? null;
      if (activity === undefined || value === null) return UNKNOWN;
      return <span class={value === 0 ? 'muted' : undefined}>{format(value, activity)}</span>;
    },
  };
}

/** Links to the topic's clients if the cluster reports them. */
function byteRate(perSecond: number, { name, bytesOutPerSecond }: TopicActivity): ComponentChildren {
  const text = formatByteRate(perSecond);
  if (perSecond === 0 || bytesOutPerSecond === null) return text;
  return (
    <a href={withQuery('clients', { topic: name })} title="Show clients">
      {text}
    </a>
  );
}

/** Only the largest unit, to fit the column. */
function formatAge(wallMs: number): string {
  const ageMs = Date.now() - wallMs;
  const unitMs = AGE_UNITS_MS.find((candidate) => Math.abs(ageMs) >= candidate) ?? 1;
  return formatAgo(wallMs, wallMs + Math.trunc(ageMs / unitMs) * unitMs);
}
