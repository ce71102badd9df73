/** Formats the preview and the report of a replay. */
import { printable } from '../../base/printable.ts';
import { formatBytes, pluralize } from '../../base/units.ts';
import type { Part } from '../../topic-data/codec/formats.ts';
import type { TopicCodec } from '../../topic-data/codec/topic-codec.ts';
import { describeOmission, isFailure, type Omission } from '../../topic-data/scan/omissions.ts';
import type { OutgoingRecord } from '../../topic-data/write/destination.ts';
import type { ReplayPreview } from '../../topic-data/write/replay/preview.ts';
import type { ReplayCheckpoint, ReplayReport } from '../../topic-data/write/replay/run.ts';
import type { SourceRange } from '../../topic-data/write/replay/source.ts';
import { formatTable } from '../output/table.ts';

const MAX_SAMPLE_LENGTH = 60;
const MAX_PREVIEW_PROBLEMS = 10;
const MAX_MESSAGE_LENGTH = 500;

export interface Sample {
  readonly topic: string;
  readonly key: string | null;
  readonly value: string | null;
  readonly headerNames: readonly string[];
}

export interface ReportContext {
  readonly isFile: boolean;
  readonly giveUp: boolean;
}

export async function toSample(record: OutgoingRecord, codec: TopicCodec): Promise<Sample> {
  const textOf = async (part: Part): Promise<string | null> =>
    (await codec.decode(record, part))?.text ?? null;
  const headerNames = record.headers.map(({ key }) => key);
  return { topic: record.topic, key: await textOf('key'), value: await textOf('value'), headerNames };
}

export function formatPreview(preview: ReplayPreview<Sample>, isFile: boolean): string[] {
  const { records, sizeBytes, failed, skipped, destinations, samples, warnings, problems, omitted } = preview;
  const shorten = (text: string | null): string | null => text && printable(text, MAX_SAMPLE_LENGTH);
  return joinSections([
    table(
      ['DESTINATION', 'RECORDS'],
      destinations.map((each) => [each.topic, each.records]),
    ),
    table(
      ['SAMPLE KEY', 'VALUE', 'HEADERS'],
      samples.map(({ key, value, headerNames }) => [key, value, headerNames.join(',') || null].map(shorten)),
    ),
    formatUnwritten({ problems: problems.slice(0, MAX_PREVIEW_PROBLEMS), omitted }, isFile),
    [
      ...warnings.map((warning) => `Warning: ${warning.message} (${pluralize(warning.records, 'record')}).`),
      ...formatEarlier(preview),
      `${pluralize(records, 'record')} (${formatBytes(sizeBytes)}) to write${formatCounts({ rejected: failed, skipped })}.`,
    ],
  ]);
}

export function formatReport(report: ReplayReport, { isFile, giveUp }: ReportContext): string[] {
  const { outcome, written, failed, unknown, skipped, omitted, ranges, replayId } = report;
  const summary = [
    `${outcome === 'canceled' ? 'Canceled after writing' : 'Wrote'} ${pluralize(written, 'record')}${formatCounts({ failed, unknown, skipped })}.`,
  ];
  if (unknown > 0)
    summary.push(
      `Unknown records may have been written${replayId === null ? ' and are not retried; check the destination' : '; the next run finds out'}.`,
    );
  if (replayId !== null && (failed + skipped > 0 || omitted.some(isLeftOver)))
    summary.push(
      giveUp
        ? 'What earlier runs had left over will not be retried again. Anything new will, until the next --give-up.'
        : 'Every run retries and reports the records that were left out, until one has --give-up.',
    );
  if (replayId !== null && omitted.some(({ reason }) => reason === 'open-transaction'))
    summary.push('An open transaction hides the end of the source. Repeat the command once it has ended.');
  return joinSections([
    formatRanges(ranges),
    formatUnwritten(report, isFile),
    [...summary, ...formatRemedy(report)],
  ]);
}

function isLeftOver(omission: Omission): boolean {
  return isFailure(omission) || omission.reason === 'deleted';
}

export function formatCheckpoint(checkpoint: ReplayCheckpoint): string[] {
  const { records, failed, skipped, ranges, omitted, cursor, replayId } = checkpoint;
  const summary = [
    `Exited after writing at least ${pluralize(records, 'record')}${formatCounts({ failed, skipped })}.`,
    ...formatRemedy(checkpoint),
  ];
  if (cursor !== null && replayId === null)
    summary.push('That may duplicate the records that were in flight.');
  return joinSections([formatRanges(ranges), formatUnwritten({ problems: [], omitted }, false), summary]);
}

function formatEarlier({ writtenEarlier }: ReplayPreview<Sample>): string[] {
  if (writtenEarlier === 0) return [];
  return [
    `This replay has already written ${pluralize(writtenEarlier, 'record')}, which it leaves out.`,
    'To write them a second time, use --again. If an --again run was interrupted, that only finishes it.',
  ];
}

function formatRemedy({ cursor, replayId }: Pick<ReplayReport, 'cursor' | 'replayId'>): string[] {
  if (cursor === null) return [];
  return [
    `To write the remaining records, repeat the command${replayId === null ? ` with --resume ${cursor}` : '.'}`,
  ];
}

function formatRanges(ranges: ReplayReport['ranges']): string[] {
  return table(
    ['TOPIC', 'PARTITION', 'OFFSETS', 'RECORDS'],
    ranges.map((range) => [range.topic, range.partition, formatOffsets(range), range.records]),
  );
}

function formatUnwritten(
  { problems, omitted }: Pick<ReplayReport, 'problems' | 'omitted'>,
  isFile: boolean,
): string[] {
  return [
    ...problems.map((problem) => {
      const unit = isFile ? 'line' : `partition ${problem.partition}, offset`;
      return `${problem.kind}: ${unit} ${formatOffsets(problem)}: ${problem.message}`;
    }),
    ...omitted.map((omission) => `omitted: ${describeOmission(omission)}`),
  ].map((line) => printable(line, MAX_MESSAGE_LENGTH));
}

/** Includes both ends. */
function formatOffsets({ startOffset, endOffset }: SourceRange): string {
  return endOffset === startOffset + 1 ? String(startOffset) : `${startOffset}-${endOffset - 1}`;
}

function formatCounts(counts: Readonly<Record<string, number>>): string {
  return Object.entries(counts)
    .map(([name, count]) => (count === 0 ? '' : `, ${count} ${name}`))
    .join('');
}

function table(...[header, rows]: Parameters<typeof formatTable>): string[] {
  return rows.length === 0 ? [] : formatTable(header, rows);
}

function joinSections(sections: readonly (readonly string[])[]): string[] {
  return sections.flatMap((lines) => (lines.length === 0 ? [] : ['', ...lines])).slice(1);
}
