/** Streams a range of records as a file. */
import { formatCsvRow } from '../../../topic-data/export/csv.ts';
import { Exporter } from '../../../topic-data/export/exporter.ts';
import { filterOf } from '../../../topic-data/filter/record-filter.ts';
import { contentOf, type LogRecord } from '../../../topic-data/scan/log-record.ts';
import { describeOmission, type Omission } from '../../../topic-data/scan/omissions.ts';
import { RangeScan } from '../../../topic-data/scan/range-scan.ts';
import { planScan } from '../../../topic-data/scan/read-plan.ts';
import { CLUSTER_TIMEOUT_MS } from '../../auth/caller.ts';
import { ApiError } from '../../http/api-error.ts';
import type { StreamBody, StreamEvents } from '../../http/route.ts';
import { type ReadContext, withStreamReader } from './clients.ts';
import { codecOf } from './codec.ts';
import type { ExportEvent, ExportQuery } from './model.ts';
import { omittedOf, type Problem, problemOf } from './problem.ts';
import { restorePlan, type SavedPlan, savePlan } from './saved-plan.ts';

/** With JSON escapes, a larger record could exceed the maximum length of a string. */
export const MAX_EXPORT_RECORD_BYTES = 64 * 1024 * 1024;
const CHUNK_LENGTH = 128 * 1024;
const FLUSH_INTERVAL_MS = 2000;

type Chunks = AsyncGenerator<string, void, void>;

export async function openExport(context: ReadContext<ExportQuery>): Promise<StreamBody> {
  const { query, params } = context;
  const codec = codecOf(context, params.topic, query);
  const filter = filterOf(query, codec);
  const exporter = new Exporter(query.format, query.field ?? [], codec);
  const headers: Record<string, string> = {};
  const stream = await withStreamReader(context, CLUSTER_TIMEOUT_MS, async (reader) => {
    const options = { maxRecords: query.limit, isByPartition: query.order === 'by-partition' };
    // A line can be too large to send at once, so another worker repeats the export from its start.
    const saved = context.checkpoint as SavedPlan | undefined;
    const plan = saved === undefined ? await planScan(reader, query) : restorePlan(reader, saved);
    const scan = new RangeScan(reader, plan, filter, options);
    const checkpoint = savePlan(scan);
    const run = new Export(context, scan, exporter);
    if (query.events === true) return { checkpoint, chunks: run.events() };
    const counts = scan.omissions.list().map(({ reason, count }) => `${reason}=${count}`);
    if (counts.length > 0) headers['odradek-omitted'] = counts.join(', ');
    const chunks = run.chunks();
    // A failure before the first chunk can still be reported with an error status.
    return { checkpoint, chunks: asFile((await chunks.next()).value ?? '', chunks, query.format) };
  });
  if (query.events === true) return stream;
  return query.format === 'csv'
    ? { ...stream, headers, fileName: `${params.topic}.csv`, contentType: 'text/csv; charset=utf-8' }
    : { ...stream, headers, fileName: `${params.topic}.jsonl` };
}

/** A failure is reported twice: by a last line that is not a record, and by aborting the response. */
async function* asFile(first: string, rest: Chunks, format: ExportQuery['format']): Chunks {
  try {
    if (first !== '') yield first;
    for await (const chunk of rest) if (chunk !== '') yield chunk;
  } catch (cause) {
    const error = problemOf(cause);
    yield format === 'csv'
      ? formatCsvRow([`Export failed: ${error.message}`])
      : `${JSON.stringify({ error })}\n`;
    throw cause;
  }
}

class Export {
  readonly #context: ReadContext<ExportQuery>;
  readonly #scan: RangeScan;
  readonly #exporter: Exporter;
  /** A start offset below the log start offset is not an error, but a deletion during the export is. */
  readonly #deletedAtStart: number;
  #pending: string;
  #records = 0;

  constructor(context: ReadContext<ExportQuery>, scan: RangeScan, exporter: Exporter) {
    this.#context = context;
    this.#scan = scan;
    this.#exporter = exporter;
    this.#deletedAtStart = scan.omissions.get('deleted')?.count ?? 0;
    this.#pending = exporter.header;
  }

  async *events(): AsyncGenerator<string | StreamEvents, void, void> {
    const line = (event: ExportEvent): string => `${JSON.stringify(event)}\n`;
    let error: Problem | null = null;
    try {
      for await (const text of this.chunks()) {
        const data = line({ type: 'data', text });
        yield text === '' ? { text: data } : data;
      }
    } catch (cause) {
      error = problemOf(cause);
      yield line({ type: 'data', text: this.#pending });
    }
    yield line({
      type: 'end',
      records: this.#records,
      error,
      omitted: omittedOf(this.#scan.omissions.list()),
    });
  }

  /** A chunk is empty if nothing has matched for a while. */
  async *chunks(): Chunks {
    const { query, caller } = this.#context;
    const { clock } = caller.ports;
    let flushAtMs = clock.monotonicMs() + FLUSH_INTERVAL_MS;
    for await (const record of this.#scan.records()) {
      const line = record === null ? '' : await this.#lineOf(record);
      this.#throwIfIncomplete();
      this.#pending += line;
      if (record !== null && ++this.#records === query.limit) break;
      if (record === null ? clock.monotonicMs() < flushAtMs : this.#pending.length < CHUNK_LENGTH) continue;
      // A repeated export must reproduce its events, so only the empty ones may depend on timing.
      const isKeepAlive = record === null && query.events === true;
      yield isKeepAlive ? '' : this.#pending;
      if (!isKeepAlive) this.#pending = '';
      flushAtMs = clock.monotonicMs() + FLUSH_INTERVAL_MS;
    }
    this.#throwIfIncomplete();
    // An empty file would hide a misspelled field.
    if (this.#records === 0) this.#reject(this.#scan.omissions.get('missing-field'));
    yield this.#pending;
  }

  #lineOf(record: LogRecord): Promise<string> {
    const { partition, offset } = record;
    if (record.bytes.length > MAX_EXPORT_RECORD_BYTES) {
      const message = `The record at offset ${offset} of partition ${partition} is too large to export`;
      throw new ApiError(413, 'RECORD_TOO_LARGE', message);
    }
    const { topic } = this.#context.params;
    return this.#exporter.line({ topic, partition, record: contentOf(record) }, this.#scan.omissions);
  }

  #throwIfIncomplete(): void {
    const { errors, omissions } = this.#scan;
    const [error] = errors.values();
    if (error !== undefined) throw error;
    this.#reject(omissions.failure);
    const deleted = omissions.get('deleted');
    if (deleted?.count !== this.#deletedAtStart) this.#reject(deleted);
  }

  #reject(omission: Omission | undefined): void {
    if (omission === undefined || this.#context.query.onError === 'skip') return;
    throw new ApiError(
      422,
      'EXPORT_INCOMPLETE',
      `${describeOmission(omission)}. Set onError=skip to export the rest.`,
    );
  }
}
