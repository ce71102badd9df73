/** States, lag and problems, as mirrors, their topics and their partitions all show them. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { MirrorProblem, MirrorState, MirrorTotals } from '../../../src/gateway/api/mirrors/model.ts';
import { Badge, type Tone } from '../../ui/badge.tsx';
import { Button } from '../../ui/button.tsx';
import { formatDuration, formatInt } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';

export const REFRESH = { refreshMs: 3_000 };
const INITIAL_PROBLEMS = 3;
const MORE_PROBLEMS = 50;

/** Most severe first. */
const STATES: Readonly<Record<MirrorState, readonly [label: string, tone: Tone]>> = {
  stopped: ['Stopped', 'danger'],
  retrying: ['Retrying', 'warning'],
  unknown: ['Unknown', 'warning'],
  paused: ['Paused', 'warning'],
  'failing-over': ['Failing over', 'info'],
  promoting: ['Promoting', 'info'],
  starting: ['Starting', 'info'],
  mirroring: ['Mirroring', 'success'],
  'failed-over': ['Failed over', 'neutral'],
  promoted: ['Promoted', 'neutral'],
};

export const LAG_COLUMNS: readonly Column<Pick<MirrorTotals, 'lagRecords' | 'lagMs'>>[] = [
  numberColumn('lag', 'Lag', (row) => row.lagRecords),
  { ...numberColumn('time', 'Time lag', (row) => row.lagMs), cell: (row) => formatDuration(row.lagMs) },
];

export const TOTALS_COLUMNS: readonly Column<MirrorTotals>[] = [
  {
    id: 'state',
    header: 'State',
    cell: (row) => <StateBadges states={row.states} />,
    sort: ({ states: [worst] }) => worst && stateRank(worst.state),
  },
  numberColumn('partitions', 'Partitions', (row) => row.partitionCount),
  ...LAG_COLUMNS,
];

export function numberColumn<Row>(
  id: string,
  header: string,
  read: (row: Row) => string | number | null,
): Column<Row> {
  const sort = (row: Row): number | null => (read(row) === null ? null : Number(read(row)));
  return { id, header, align: 'right', width: '125px', cell: (row) => formatInt(read(row)), sort };
}

export function stateRank(state: MirrorState): number {
  return Object.keys(STATES).indexOf(state);
}

export function countIn({ states }: MirrorTotals, state: MirrorState): number {
  return states.find((each) => each.state === state)?.partitionCount ?? 0;
}

/** Shows the partition counts only if the states differ. */
export function StateBadges({ states }: Pick<MirrorTotals, 'states'>): VNode {
  return (
    <>
      {states.map(({ state, partitionCount }) => {
        const [label, tone] = STATES[state];
        return (
          <span key={state}>
            <Badge tone={tone}>
              {states.length === 1 ? label : `${formatInt(partitionCount)} ${label.toLowerCase()}`}
            </Badge>{' '}
          </span>
        );
      })}
    </>
  );
}

export function Problems({ problems }: { readonly problems: readonly MirrorProblem[] }): VNode {
  const [limit, setLimit] = useState(INITIAL_PROBLEMS);
  return (
    <>
      {problems.slice(0, limit).map(({ severity, topic, message }, index) => (
        <Notice key={index} tone={severity === 'blocker' ? 'danger' : 'warning'}>
          {topic !== null && !message.startsWith(`Topic ${topic} `) && <strong>{topic} · </strong>}
          {message}
        </Notice>
      ))}
      {problems.length > limit && (
        <div>
          <Button small onClick={() => setLimit(limit + MORE_PROBLEMS)}>
            Show more ({formatInt(problems.length - limit)} hidden)
          </Button>
        </div>
      )}
    </>
  );
}
