/** Exports records without loss, in the JSON Lines format of `odradek consume --json`. */
import { MAX_READ_PARTITIONS } from '../../../topic-data/query-limits.ts';
import { isUtf8 } from 'node:buffer';
import { CLUSTER_TIMEOUT_MS } from '../../auth/caller.ts';
import { ApiError } from '../../http/api-error.ts';
import type { StreamBody } from '../../http/route.ts';
import { type ReadContext, withStreamReader } from './clients.ts';
import { codecOf } from './codec.ts';
import { filterOf } from '../../../topic-data/filter/record-filter.ts';
import { type ExportQuery } from './model.ts';
import { problemOf } from './problem.ts';
import { fieldsOf, headersOf, type LogRecord } from '../../../topic-data/scan/log-record.ts';
import { RangeScan } from '../../../topic-data/scan/range-scan.ts';
import { cursorOf, planRead } from '../../../topic-data/scan/read-plan.ts';

/** With JSON escapes, a larger record could exceed the maximum length of a string. */
export const MAX_EXPORT_RECORD_BYTES = 64 * 1024 * 1024;
const CHUNK_LENGTH = 64 * 1024;

export async function openExport(context: ReadContext<ExportQuery>): Promise<StreamBody> {
  const { query, params } = context;
  const filter = filterOf(query, codecOf(context, context.params.topic, context.query));
  const stream = await withStreamReader(context, CLUSTER_TIMEOUT_MS, async (reader) => {
    const plan = await planRead(reader, await cursorOf(reader, query, MAX_READ_PARTITIONS), query);
    const scan = new RangeScan(reader, plan, filter);
    throwIfFailed(scan);
    return exportLines(params.topic, scan, query.limit ?? Number.POSITIVE_INFINITY);
  });
  return { ...stream, fileName: `${params.topic}.jsonl` };
}

/** A failure is reported twice: by a last line that is not a record, and by aborting the response. */
async function* exportLines(
  topic: string,
  scan: RangeScan,
  limit: number,
): AsyncGenerator<string, void, void> {
  let pending = '';
  let count = 0;
  try {
    for await (const record of scan.records()) {
      throwIfFailed(scan);
      if (record !== null) pending += formatLine(topic, record);
      if (record !== null && ++count === limit) break;
      if (pending.length < (record === null ? 1 : CHUNK_LENGTH)) continue;
      yield pending;
      pending = '';
    }
    throwIfFailed(scan);
  } catch (error) {
    yield `${pending}${JSON.stringify({ error: problemOf(error) })}\n`;
    throw error;
  }
  if (pending !== '') yield pending;
}

function throwIfFailed(scan: RangeScan): void {
  const [error] = scan.errors.values();
  if (error !== undefined) throw error;
}

function formatLine(topic: string, record: LogRecord): string {
  const { partition, offset, timestampMs } = record;
  if (record.bytes.length > MAX_EXPORT_RECORD_BYTES) {
    const message = `The record at offset ${offset} of partition ${partition} is too large to export`;
    throw new ApiError(413, 'RECORD_TOO_LARGE', message);
  }
  const fields = fieldsOf(record);
  const headers = Array.from(
    headersOf(fields),
    ({ key, value }) => `{"key":${JSON.stringify(key.toString('utf8'))},${bytesField('value', value)}}`,
  );
  return (
    `{"topic":${JSON.stringify(topic)},"partition":${partition},"offset":${offset},` +
    `"timestampMs":${timestampMs},${bytesField('key', fields.key())},` +
    `${bytesField('value', fields.value())},"headers":[${headers.join(',')}]}\n`
  );
}

function bytesField(name: string, bytes: Buffer | null): string {
  if (bytes === null) return `"${name}":null`;
  if (isUtf8(bytes)) return `"${name}":${JSON.stringify(bytes.toString('utf8'))}`;
  return `"${name}Base64":"${bytes.toString('base64')}"`;
}
