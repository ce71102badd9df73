/** The source records that a replay leaves out. */
import type { VNode } from 'preact';
import type { ReplayProblem, ReplayReport, WrittenRange } from '../../../src/gateway/api/replay/model.ts';
import { Badge } from '../../ui/badge.tsx';
import { formatInt } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';

const MAX_SHOWN_REASONS = 20;
const MAX_SHOWN_POSITIONS = 10;
const KINDS = {
  failed: { label: 'Not written', tone: 'danger' },
  unknown: { label: 'Unknown', tone: 'warning' },
  skipped: { label: 'Skipped', tone: 'neutral' },
} as const;

interface ProblemsViewProps extends Pick<ReplayReport, 'problems' | 'omitted'> {
  readonly isFile: boolean;
}

export function ProblemsView({ problems, omitted, isFile }: ProblemsViewProps): VNode {
  const groups = [...Map.groupBy(problems, ({ kind, message }) => kind + message)];
  const positionOf = (problem: ReplayProblem): string =>
    `${isFile ? 'Line' : `Partition ${problem.partition}, offset`} ${formatOffsets(problem)}`;
  return (
    <>
      {omitted.map(({ reason, count, partition, offset, message }, index) => (
        <Notice key={index} tone={reason === 'missing-field' ? 'info' : 'warning'}>
          {formatInt(count)} left out, starting at offset {formatInt(offset)} of partition {partition}:{' '}
          {message}
        </Notice>
      ))}
      {groups.slice(0, MAX_SHOWN_REASONS).map(([id, group]) => {
        const { kind, message } = group[0] as ReplayProblem;
        return (
          <div key={id} class="replay-problem">
            <Badge tone={KINDS[kind].tone}>{KINDS[kind].label}</Badge>
            <div>
              {message}
              <div class="muted">
                {group.slice(0, MAX_SHOWN_POSITIONS).map(positionOf).join(' · ')}
                {group.length > MAX_SHOWN_POSITIONS && ' and more'}
              </div>
            </div>
          </div>
        );
      })}
      {groups.length > MAX_SHOWN_REASONS && <p class="muted">The downloaded report lists more reasons.</p>}
    </>
  );
}

/** Includes both ends. */
export function formatOffsets({ startOffset, endOffset }: ReplayProblem | WrittenRange): string {
  const last = BigInt(endOffset) - 1n;
  return String(last) === startOffset ? formatInt(last) : `${formatInt(startOffset)}–${formatInt(last)}`;
}
