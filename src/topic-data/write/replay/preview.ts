/** Reads a replay's source without writing anything. */
import type { Clock } from '../../../io/clock.ts';
import type { Omission } from '../../scan/omissions.ts';
import type { OutgoingRecord } from '../destination.ts';
import { encodeReplayCursor } from './cursor.ts';
import type { Destinations } from './destinations.ts';
import { ProblemList, type ReplayProblem } from './problems.ts';
import type { ReplaySource, SourcePosition } from './source.ts';
import { type ReplayWarning, WarningCounts } from './warnings.ts';

export const PROGRESS_INTERVAL_MS = 250;
const MAX_SAMPLES = 3;

export interface ReplayProgress {
  readonly type: 'progress';
  /** Found by a preview, or written by a run. */
  readonly records: number;
  readonly fractionRead: number;
}

export interface ReplayPreview<Sample> {
  readonly type: 'preview';
  /** The number of records that a run would write. */
  readonly records: number;
  /** By earlier runs of the same replay. A run leaves them out. */
  readonly writtenEarlier: number;
  /** Of their keys and values. */
  readonly sizeBytes: number;
  readonly failed: number;
  readonly skipped: number;
  readonly destinations: { readonly topic: string; readonly records: number }[];
  readonly samples: Sample[];
  readonly warnings: ReplayWarning[];
  readonly problems: ReplayProblem[];
  readonly omitted: Omission[];
  /** Limits a run to the previewed ranges. */
  readonly cursor: string;
  /** The key of the position. Null if the records are written without transactions. */
  readonly replayId: string | null;
}

export type SampleRenderer<Sample> = (record: OutgoingRecord, source: SourcePosition) => Promise<Sample>;

export async function* previewReplay<Sample>(
  source: ReplaySource,
  destinations: Destinations,
  clock: Clock,
  render: SampleRenderer<Sample>,
): AsyncGenerator<ReplayProgress | ReplayPreview<Sample>, void, void> {
  const pass = source.read();
  const failed = new ProblemList('failed');
  const skipped = new ProblemList('skipped');
  const byTopic = new Map<string, number>();
  const warnings = new WarningCounts(destinations);
  const samples: Sample[] = [];
  let records = 0;
  let sizeBytes = 0;
  let progressAtMs = clock.monotonicMs() + PROGRESS_INTERVAL_MS;
  for await (const item of pass.items) {
    if (clock.monotonicMs() >= progressAtMs) {
      yield { type: 'progress', records, fractionRead: pass.fractionRead() };
      progressAtMs = clock.monotonicMs() + PROGRESS_INTERVAL_MS;
    }
    if (item === null) continue;
    if ('skipReason' in item) {
      if (item.isOmitted !== true) skipped.add(item, item.skipReason);
      continue;
    }
    const { record } = item;
    const rejection = await destinations.rejectionOf(record);
    if (rejection !== null) {
      failed.add(item, rejection);
      continue;
    }
    records++;
    sizeBytes += (record.key?.length ?? 0) + (record.value?.length ?? 0);
    byTopic.set(record.topic, (byTopic.get(record.topic) ?? 0) + 1);
    await warnings.add(record, item.warnings);
    if (samples.length < MAX_SAMPLES) samples.push(await render(record, item));
  }
  yield {
    type: 'preview',
    records,
    writtenEarlier: source.position?.stored?.written ?? 0,
    sizeBytes,
    failed: failed.count,
    skipped: skipped.count,
    destinations: Array.from(byTopic, ([topic, count]) => ({ topic, records: count })),
    samples,
    warnings: warnings.list(),
    problems: [...failed.listed, ...skipped.listed],
    omitted: pass.omitted(),
    cursor: encodeReplayCursor(source),
    replayId: source.position?.id ?? null,
  };
}
