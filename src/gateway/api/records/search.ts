/** Searches a range of records and streams the matches and the progress as JSON Lines. */
import { filterOf } from '../../../topic-data/filter/record-filter.ts';
import { RangeScan } from '../../../topic-data/scan/range-scan.ts';
import { planScan } from '../../../topic-data/scan/read-plan.ts';
import { CLUSTER_TIMEOUT_MS } from '../../auth/caller.ts';
import type { StreamBody, StreamEvents } from '../../http/route.ts';
import { type ReadContext, withStreamReader } from './clients.ts';
import { codecOf } from './codec.ts';
import { ListRenderer } from './list-renderer.ts';
import type { SearchEvent, SearchQuery } from './model.ts';
import { omittedOf, partitionErrors, type Problem, problemOf } from './problem.ts';
import { restorePlan, type SavedPlan, savePlan } from './saved-plan.ts';

/** The scan limits of one request. Its cursor continues the search. */
export const MAX_SCAN_BYTES = 32 * 1024 ** 3;
export const MAX_SCAN_MS = 10 * 60_000;
const PROGRESS_INTERVAL_MS = 250;
const CHUNK_LENGTH = 256 * 1024;

type Progress = Omit<Extract<SearchEvent, { type: 'progress' }>, 'type'>;

const NO_TOTALS = { records: 0, bytes: 0, offsets: 0, matches: 0, undecodedRecords: 0, elapsedMs: 0 };
type Totals = Readonly<typeof NO_TOTALS>;

interface Checkpoint {
  readonly plan: SavedPlan;
  readonly totals: Totals;
}

interface Search {
  readonly scan: RangeScan;
  readonly renderer: ListRenderer;
  /** What earlier workers have done. */
  readonly before: Totals;
}

export function openSearch(context: ReadContext<SearchQuery>): Promise<StreamBody> {
  const { params, query } = context;
  const codec = codecOf(context, params.topic, query);
  const filter = filterOf(query, codec);
  const renderer = new ListRenderer(codec, query.field);
  const saved = context.checkpoint as Checkpoint | undefined;
  const before = saved?.totals ?? NO_TOTALS;
  const options = {
    maxRecords: limitOf(query) - before.matches,
    maxScannedBytes: Math.min(query.maxScanBytes ?? MAX_SCAN_BYTES, MAX_SCAN_BYTES) - before.bytes,
  };
  return withStreamReader(context, CLUSTER_TIMEOUT_MS, async (reader) => {
    const plan = saved === undefined ? await planScan(reader, query) : restorePlan(reader, saved.plan);
    const scan = new RangeScan(reader, plan, filter, options);
    return {
      checkpoint: { plan: savePlan(scan), totals: before } satisfies Checkpoint,
      chunks: searchLines(context, { scan, renderer, before }),
    };
  });
}

async function* searchLines(
  { query, caller }: ReadContext<SearchQuery>,
  { scan, renderer, before }: Search,
): AsyncGenerator<StreamEvents, void, void> {
  const { clock } = caller.ports;
  const startMs = clock.monotonicMs() - before.elapsedMs;
  const deadlineMs = startMs + MAX_SCAN_MS;
  let nextProgressMs = clock.monotonicMs() + PROGRESS_INTERVAL_MS;
  let { matches } = before;
  let pending = '';
  let error: Problem | null = null;
  const totals = (): Totals => ({
    records: before.records + scan.scannedRecords,
    bytes: before.bytes + scan.scannedBytes,
    offsets: before.offsets + scan.scannedOffsets,
    matches,
    undecodedRecords: before.undecodedRecords + scan.undecodedRecords,
    elapsedMs: clock.monotonicMs() - startMs,
  });
  const progress = ({ records, bytes, offsets, undecodedRecords } = totals()): Progress => ({
    scannedRecords: records,
    scannedBytes: bytes,
    scannedOffsets: String(offsets),
    totalOffsets: String(before.offsets + scan.totalOffsets),
    matches,
    undecodedRecords,
    omitted: omittedOf(scan.omissions.list()),
    cursor: scan.isComplete ? null : scan.cursor,
  });
  const report = (): StreamEvents => ({
    text: pending + line({ type: 'progress', ...progress() }),
    checkpoint: { plan: savePlan(scan), totals: totals() } satisfies Checkpoint,
    state: scan.scannedOffsets > 0 ? 'advanced' : undefined,
  });

  yield report();
  try {
    for await (const record of scan.records()) {
      if (record !== null) {
        if (query.countOnly !== true)
          pending += line({ type: 'match', record: await renderer.render(record) });
        if (++matches === limitOf(query)) break;
      }
      const nowMs = clock.monotonicMs();
      if (nowMs >= deadlineMs) break;
      if (nowMs < nextProgressMs && pending.length < CHUNK_LENGTH) continue;
      nextProgressMs = nowMs + PROGRESS_INTERVAL_MS;
      yield report();
      pending = '';
    }
  } catch (cause) {
    error = problemOf(cause);
  }

  const errors = partitionErrors(scan.errors);
  const isAtScanLimit = scan.isAtScanLimit || clock.monotonicMs() >= deadlineMs;
  const limit = matches === limitOf(query) ? 'match-limit' : isAtScanLimit ? 'scan-limit' : null;
  const reason = scan.isComplete ? 'complete' : error === null ? (limit ?? 'error') : 'error';
  const [first] = errors;
  if (reason === 'error' && first !== undefined) error ??= { code: first.code, message: first.message };
  const end = line({ type: 'end', reason, ...progress(), error: reason === 'error' ? error : null, errors });
  yield { text: pending + end, state: 'ended' };
}

function limitOf({ countOnly, limit }: SearchQuery): number {
  return countOnly === true ? Number.POSITIVE_INFINITY : limit;
}

function line(event: SearchEvent): string {
  return `${JSON.stringify(event)}\n`;
}
