/** Searches a range of records and streams the matches and the progress as JSON Lines. */
import { filterOf, type RecordFilter } from '../../../topic-data/filter/record-filter.ts';
import { RangeScan } from '../../../topic-data/scan/range-scan.ts';
import { planScan } from '../../../topic-data/scan/read-plan.ts';
import { CLUSTER_TIMEOUT_MS } from '../../auth/caller.ts';
import type { StreamBody } from '../../http/route.ts';
import { type ReadContext, withStreamReader } from './clients.ts';
import { codecOf } from './codec.ts';
import { ListRenderer } from './list-renderer.ts';
import type { SearchEvent, SearchQuery } from './model.ts';
import { omittedOf, partitionErrors, type Problem, problemOf } from './problem.ts';

/** The scan limits of one request. Its cursor continues the search. */
export const MAX_SCAN_BYTES = 32 * 1024 ** 3;
export const MAX_SCAN_MS = 10 * 60_000;
const PROGRESS_INTERVAL_MS = 250;
const CHUNK_LENGTH = 256 * 1024;

type Progress = Omit<Extract<SearchEvent, { type: 'progress' }>, 'type'>;

export function openSearch(context: ReadContext<SearchQuery>): Promise<StreamBody> {
  const { params, query } = context;
  const codec = codecOf(context, params.topic, query);
  const filter = filterOf(query, codec);
  const renderer = new ListRenderer(codec, query.field);
  const options = {
    maxRecords: query.limit,
    maxScannedBytes: Math.min(query.maxScanBytes ?? MAX_SCAN_BYTES, MAX_SCAN_BYTES),
  };
  return withStreamReader(context, CLUSTER_TIMEOUT_MS, async (reader) => {
    const scan = new RangeScan(reader, await planScan(reader, query), filter, options);
    return searchLines(context, scan, filter, renderer);
  });
}

async function* searchLines(
  { query, caller }: ReadContext<SearchQuery>,
  scan: RangeScan,
  filter: RecordFilter | null,
  renderer: ListRenderer,
): AsyncGenerator<string, void, void> {
  const { clock } = caller.ports;
  const deadlineMs = clock.monotonicMs() + MAX_SCAN_MS;
  let nextProgressMs = clock.monotonicMs() + PROGRESS_INTERVAL_MS;
  let matches = 0;
  let pending = '';
  let error: Problem | null = null;
  const progress = (): Progress => ({
    scannedRecords: scan.scannedRecords,
    scannedBytes: scan.scannedBytes,
    scannedOffsets: String(scan.scannedOffsets),
    totalOffsets: String(scan.totalOffsets),
    matches,
    undecodedRecords: filter?.undecodedRecords ?? 0,
    omitted: omittedOf(scan.omissions.list()),
    cursor: scan.isComplete ? null : scan.cursor,
  });

  yield line({ type: 'progress', ...progress() });
  try {
    for await (const record of scan.records()) {
      if (record !== null) {
        pending += line({ type: 'match', record: await renderer.render(record) });
        if (++matches === query.limit) break;
      }
      const nowMs = clock.monotonicMs();
      if (nowMs >= deadlineMs) break;
      if (nowMs < nextProgressMs && pending.length < CHUNK_LENGTH) continue;
      nextProgressMs = nowMs + PROGRESS_INTERVAL_MS;
      yield pending + line({ type: 'progress', ...progress() });
      pending = '';
    }
  } catch (cause) {
    error = problemOf(cause);
  }

  const errors = partitionErrors(scan.errors);
  const isAtScanLimit = scan.isAtScanLimit || clock.monotonicMs() >= deadlineMs;
  const limit = matches === query.limit ? 'match-limit' : isAtScanLimit ? 'scan-limit' : null;
  const reason = scan.isComplete ? 'complete' : error === null ? (limit ?? 'error') : 'error';
  const [first] = errors;
  if (reason === 'error' && first !== undefined) error ??= { code: first.code, message: first.message };
  yield pending +
    line({ type: 'end', reason, ...progress(), error: reason === 'error' ? error : null, errors });
}

function line(event: SearchEvent): string {
  return `${JSON.stringify(event)}\n`;
}
