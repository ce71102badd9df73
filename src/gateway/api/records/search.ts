/** Searches a range of records and streams the matches and the progress as JSON Lines. */
import { MAX_READ_PARTITIONS } from '../../../topic-data/query-limits.ts';
import { CLUSTER_TIMEOUT_MS } from '../../auth/caller.ts';
import type { StreamBody } from '../../http/route.ts';
import { type ReadContext, withStreamReader } from './clients.ts';
import { codecOf } from './codec.ts';
import { filterOf, type RecordFilter } from '../../../topic-data/filter/record-filter.ts';
import { type SearchEvent, type SearchQuery } from './model.ts';
import { partitionErrors, type Problem, problemOf } from './problem.ts';
import { RangeScan } from '../../../topic-data/scan/range-scan.ts';
import { cursorOf, planRead } from '../../../topic-data/scan/read-plan.ts';
import { LIST_LIMITS, RecordRenderer } from './render.ts';

/** The scan limits of one request. Its cursor continues the search. */
export const MAX_SCAN_BYTES = 32 * 1024 ** 3;
export const MAX_SCAN_MS = 10 * 60_000;
const PROGRESS_INTERVAL_MS = 250;

type Progress = Omit<Extract<SearchEvent, { type: 'progress' }>, 'type'>;

export function openSearch(context: ReadContext<SearchQuery>): Promise<StreamBody> {
  const { query } = context;
  const codec = codecOf(context, context.params.topic, context.query);
  const filter = filterOf(query, codec);
  return withStreamReader(context, CLUSTER_TIMEOUT_MS, async (reader) => {
    const plan = await planRead(reader, await cursorOf(reader, query, MAX_READ_PARTITIONS), query);
    const scan = new RangeScan(reader, plan, filter);
    scan.scanner.maxScannedBytes = Math.min(query.maxScanBytes ?? MAX_SCAN_BYTES, MAX_SCAN_BYTES);
    return searchLines(context, scan, filter, new RecordRenderer(codec, LIST_LIMITS));
  });
}

async function* searchLines(
  { query, caller }: ReadContext<SearchQuery>,
  scan: RangeScan,
  filter: RecordFilter | null,
  renderer: RecordRenderer,
): AsyncGenerator<string, void, void> {
  const { clock } = caller.ports;
  const deadlineMs = clock.monotonicMs() + MAX_SCAN_MS;
  let nextProgressMs = clock.monotonicMs() + PROGRESS_INTERVAL_MS;
  let matches = 0;
  let error: Problem | null = null;
  const progress = (): Progress => ({
    scannedRecords: scan.scanner.scannedRecords,
    scannedBytes: scan.scanner.scannedBytes,
    scannedOffsets: String(scan.scannedOffsets),
    totalOffsets: String(scan.totalOffsets),
    matches,
    undecodedRecords: filter?.undecodedRecords ?? 0,
    omitted: [],
    cursor: scan.isComplete ? null : scan.cursor,
  });

  yield line({ type: 'progress', ...progress() });
  try {
    for await (const record of scan.records()) {
      if (record !== null) {
        yield line({ type: 'match', record: await renderer.render(record) });
        if (++matches === query.limit) break;
      }
      const nowMs = clock.monotonicMs();
      if (nowMs >= deadlineMs) break;
      if (nowMs < nextProgressMs) continue;
      nextProgressMs = nowMs + PROGRESS_INTERVAL_MS;
      yield line({ type: 'progress', ...progress() });
    }
  } catch (cause) {
    error = problemOf(cause);
  }

  const errors = partitionErrors(scan.errors);
  const isAtScanLimit =
    scan.scanner.scannedBytes >= scan.scanner.maxScannedBytes || clock.monotonicMs() >= deadlineMs;
  const limit = matches === query.limit ? 'match-limit' : isAtScanLimit ? 'scan-limit' : null;
  const reason = scan.isComplete ? 'complete' : error === null ? (limit ?? 'error') : 'error';
  const [first] = errors;
  if (reason === 'error' && first !== undefined) error ??= { code: first.code, message: first.message };
  yield line({ type: 'end', reason, ...progress(), error: reason === 'error' ? error : null, errors });
}

function line(event: SearchEvent): string {
  return `${JSON.stringify(event)}\n`;
}
