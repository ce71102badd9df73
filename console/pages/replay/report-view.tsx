import type { VNode } from 'preact';
import type { WrittenRange } from '../../../src/gateway/api/replay/model.ts';
import { Button } from '../../ui/button.tsx';
import { Stat, Stats } from '../../ui/card.tsx';
import { formatCount, formatInt } from '../../ui/format.ts';
import { Notice } from '../../ui/states.tsx';
import type { Column } from '../../ui/table/column.ts';
import { Table } from '../../ui/table/table.tsx';
import { recordInContextPath } from '../records/links.ts';
import { formatOffsets, ProblemsView } from './problems-view.tsx';
import type { RunReport } from './run.ts';

const COLUMNS: readonly Column<WrittenRange>[] = [
  { id: 'topic', header: 'Topic', cell: ({ topic }) => topic },
  {
    id: 'partition',
    header: 'Partition',
    align: 'right',
    width: '110px',
    cell: ({ partition }) => partition,
  },
  {
    id: 'offsets',
    header: 'Offsets',
    align: 'right',
    // Navigating in this tab would discard the report.
    cell: (range) => (
      <a href={recordInContextPath({ ...range, offset: range.startOffset })} target="_blank">
        {formatOffsets(range)}
      </a>
    ),
  },
  {
    id: 'records',
    header: 'Records',
    align: 'right',
    width: '120px',
    cell: ({ records }) => formatInt(records),
  },
];

interface ReportViewProps {
  /** Of a run and its resumptions. */
  readonly reports: readonly RunReport[];
  readonly isFile: boolean;
}

export function ReportView({ reports, isFile }: ReportViewProps): VNode {
  const last = reports.at(-1) as RunReport;
  const total = (count: 'written' | 'unknown' | 'skipped'): number =>
    reports.reduce((sum, report) => sum + report[count], 0);
  const ranges = reports.flatMap((report) => report.ranges);
  // Resuming retries the failed records, so only the last run's are current.
  const problems = reports.flatMap((report) =>
    report.problems.filter(({ kind }) => kind !== 'failed' || report === last),
  );
  const written = formatCount(total('written'), 'record');
  const hasUnknown = total('unknown') > 0;
  const wasInterrupted = reports.some(({ outcome }) => outcome === 'interrupted');
  const isInterrupted = last.outcome === 'interrupted';
  const [tone, summary] = (
    {
      complete: [hasUnknown || wasInterrupted ? 'warning' : 'success', `Wrote ${written}.`],
      canceled: ['warning', `Stopped after writing ${written}.`],
      interrupted: [
        'danger',
        `Interrupted after writing at least ${written}. ${last.error?.message.replace(/\.?$/, '.')}`,
      ],
      failed: ['danger', `Wrote only ${written}${last.error ? `: ${last.error.message}` : ''}.`],
    } as const
  )[last.outcome];
  const download = (
    <Button small icon="download" onClick={() => saveReports(reports)}>
      Download report
    </Button>
  );
  return (
    <>
      <Notice tone={tone} action={download}>
        {summary}
        {last.cursor !== null &&
          (wasInterrupted
            ? ' Later records may also have been written, and Resume would duplicate them; check the destination.'
            : ' Resume writes the remaining records without duplicates.')}
        {wasInterrupted &&
          !isInterrupted &&
          ' The interruption may have left duplicates that are not listed.'}
        {hasUnknown && ' Unknown records may have been written and are not retried; check the destination.'}
      </Notice>
      <Stats>
        <Stat label="Written" value={formatInt(total('written'))} />
        <Stat label="Failed" value={formatInt(last.failed)} tone={last.failed > 0 ? 'danger' : undefined} />
        <Stat
          label="Unknown"
          value={wasInterrupted ? '?' : formatInt(total('unknown'))}
          tone={hasUnknown || wasInterrupted ? 'warning' : undefined}
        />
        <Stat label="Skipped" value={formatInt(total('skipped'))} />
      </Stats>
      <ProblemsView problems={problems} omitted={reports.flatMap(({ omitted }) => omitted)} isFile={isFile} />
      {ranges.length > 0 && (
        <Table
          label="Written offsets"
          rows={ranges}
          columns={COLUMNS}
          rowKey={({ topic, partition, startOffset }) => `${topic}/${partition}/${startOffset}`}
        />
      )}
    </>
  );
}

function saveReports(reports: readonly RunReport[]): void {
  const href = URL.createObjectURL(new Blob(reports.map((report) => `${JSON.stringify(report)}\n`)));
  Object.assign(document.createElement('a'), { href, download: 'replay-report.jsonl' }).click();
  URL.revokeObjectURL(href);
}
