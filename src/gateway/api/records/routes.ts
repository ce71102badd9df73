/** The routes that read, tail, search, export and produce records. */
import { MAX_REGEX_INSTRUCTIONS, MAX_REGEX_STEPS } from '../../../topic-data/filter/pattern.ts';
import { MAX_PATTERN_LENGTH, MAX_READ_PARTITIONS } from '../../../topic-data/query-limits.ts';
import { fieldsOf } from '../../../topic-data/scan/log-record.ts';
import { MAX_TAIL_PARTITIONS } from '../../../topic-data/scan/topic-follower.ts';
import { ApiError } from '../../http/api-error.ts';
import { jsonRoute, type Route, streamRoute } from '../../http/route.ts';
import { onTopic } from '../authorize.ts';
import { PAGE_RETRY_MS } from './clients.ts';
import { codecOf } from './codec.ts';
import { MAX_EXPORT_RECORD_BYTES, openExport } from './export.ts';
import { FORMATS_ROUTE } from './formats-route.ts';
import { MAX_KEY_LOOKUP_MS, readLatest } from './latest.ts';
import { MAX_FIELD_LENGTH } from './list-renderer.ts';
import {
  ExportedRecord,
  ExportQuery,
  LatestQuery,
  LatestRecord,
  MAX_PAGE_RECORDS,
  MAX_SEARCH_MATCHES,
  PageQuery,
  RawQuery,
  RecordPage,
  RecordParams,
  RecordQuery,
  SearchEvent,
  SearchQuery,
  TailEvent,
  TailQuery,
  TopicParams,
  TopicRecord,
} from './model.ts';
import {
  MAX_PAGE_READ_BYTES,
  MAX_PAGE_RECORD_BYTES,
  MAX_PAGE_RESPONSE_BYTES,
  readPage,
  readRecord,
} from './page.ts';
import { PRODUCE_ROUTES } from './produce/routes.ts';
import { LIST_LIMITS, RecordRenderer, SINGLE_RECORD_LIMITS } from './render.ts';
import { mebibytes } from './route-text.ts';
import { MAX_SCAN_BYTES, MAX_SCAN_MS, openSearch } from './search.ts';
import { HEARTBEAT_INTERVAL_MS, MAX_EVENT_RECORDS, openTail } from './tail.ts';

const MAX_TAILS = { total: 64, perUser: 16 };
/** Applies to each of the search and export routes. */
const MAX_SCANS = { total: 8, perUser: 4 };
const MAX_DOWNLOADS = { total: 16, perUser: 8 };
const PAGE_RESERVED_BYTES = 8 * 1024 * 1024;
const RECORD_RESERVED_BYTES = 12 * 1024 * 1024;

const concurrency = ({ total, perUser }: typeof MAX_TAILS): string =>
  `At most ${total} may run concurrently, ${perUser} per user.`;

const TRUNCATION =
  `Keys, values and headers are truncated at ${LIST_LIMITS.maxPayloadBytes / 1024} KiB, and at most ` +
  `${LIST_LIMITS.maxHeaders} headers are listed. A field has at most ${MAX_FIELD_LENGTH} characters.`;
const FILTERING =
  '`q` matches the displayed text, and the bytes of data without a schema. `filter` and `field` always ' +
  'see logical types. ' +
  `A pattern has at most ${MAX_PATTERN_LENGTH} characters. A regex has at most ${MAX_REGEX_INSTRUCTIONS} ` +
  `instructions, and its instructions times the size of a field may not exceed ${MAX_REGEX_STEPS}.`;
const PAGING =
  'Following `next` or `previous` never skips or repeats a record. A backward page lists the records ' +
  `before its start. A page has at most ${MAX_PAGE_RECORDS} records from ${MAX_READ_PARTITIONS} ` +
  `partitions, and ends early at ${mebibytes(MAX_PAGE_RESPONSE_BYTES)} of JSON, ` +
  `${mebibytes(MAX_PAGE_RECORD_BYTES)} of records or ${mebibytes(MAX_PAGE_READ_BYTES)} read. A partition ` +
  `that is unavailable for ${PAGE_RETRY_MS / 1000} s is listed in \`errors\`. ${TRUNCATION}`;
const SEARCHING =
  'Scans up to the end offsets at the time of the request. The last line says why the search stopped and ' +
  `has a cursor to continue. Disconnecting cancels it. It stops after ${MAX_SEARCH_MATCHES} matches at ` +
  `most, ${MAX_SCAN_BYTES / 1024 ** 3} GiB or ${MAX_SCAN_MS / 60_000} minutes. ${FILTERING} ${TRUNCATION} ` +
  concurrency(MAX_SCANS);

const topicRoute = {
  tag: 'Records',
  params: TopicParams,
  // An expression can allocate any amount of memory.
  isBoundedByRecordSize({ query, body }: { readonly query: unknown; readonly body: unknown }): boolean {
    const { filter, field = [] } = (body ?? query) as Partial<ExportQuery>;
    return filter === undefined && field.length === 0;
  },
};
const searchRoute = {
  ...topicRoute,
  path: '/topics/{topic}/records/search',
  description: SEARCHING,
  produces: 'application/x-ndjson',
  isPausable: true,
  item: SearchEvent,
  maxConcurrent: MAX_SCANS,
} as const;
const tailRoute = {
  ...topicRoute,
  worker: 'read',
  path: '/topics/{topic}/records/tail',
  description:
    `Sends \`records\` events with up to ${MAX_EVENT_RECORDS} records, a \`status\` event every ` +
    `${HEARTBEAT_INTERVAL_MS / 1000} s, and an \`end\` event if the tail cannot continue. ` +
    '`Last-Event-ID` resumes without gaps or duplicates. A slow client falls behind, and misses ' +
    'only the records that are deleted before it reaches them. ' +
    `A tail follows at most ${MAX_TAIL_PARTITIONS} partitions, including those added later. ${FILTERING} ` +
    `${TRUNCATION} ` +
    concurrency(MAX_TAILS),
  produces: 'text/event-stream',
  isPausable: true,
  item: TailEvent,
  maxConcurrent: MAX_TAILS,
} as const;
const exportRoute = {
  ...topicRoute,
  worker: 'scan',
  path: '/topics/{topic}/records/export',
  description:
    'Records are complete. With `field`, only those fields are exported. If a partition or the schema ' +
    'registry fails during the response, or a record is larger than ' +
    `${mebibytes(MAX_EXPORT_RECORD_BYTES)}, the last line states the error and the response is ` +
    'aborted. The `Odradek-Omitted` header counts the offsets that were unreadable from the start, as in ' +
    `\`open-transaction=3, deleted=2\`. ${FILTERING} ${concurrency(MAX_SCANS)}`,
  produces: 'application/x-ndjson',
  alsoProduces: ['text/csv'],
  item: ExportedRecord,
  maxConcurrent: MAX_SCANS,
} as const;

export const RECORD_ROUTES: readonly Route[] = [
  FORMATS_ROUTE,
  jsonRoute({
    ...topicRoute,
    id: 'readRecords',
    worker: 'read',
    reservedBytes: PAGE_RESERVED_BYTES,
    method: 'GET',
    path: '/topics/{topic}/records',
    summary: 'Read a page of records',
    description: PAGING,
    query: PageQuery,
    response: RecordPage,
    handle: readPage,
  }),
  jsonRoute({
    ...topicRoute,
    id: 'queryRecords',
    worker: 'read',
    reservedBytes: PAGE_RESERVED_BYTES,
    method: 'POST',
    path: '/topics/{topic}/records/query',
    summary: 'Read a page of records, with a cursor that is too long for a URL',
    description: PAGING,
    isReadOnly: true,
    body: PageQuery,
    authorize: onTopic('READ'),
    response: RecordPage,
    handle: (context) => readPage({ ...context, query: context.body }),
  }),
  streamRoute({
    ...tailRoute,
    id: 'tailRecords',
    method: 'GET',
    summary: 'Stream new records as server-sent events',
    query: TailQuery,
    open: openTail,
  }),
  streamRoute({
    ...tailRoute,
    id: 'tailRecordsWithBody',
    method: 'POST',
    summary: 'Stream new records, with a query that is too long for a URL',
    isReadOnly: true,
    body: TailQuery,
    authorize: onTopic('READ'),
    open: (context) => openTail({ ...context, query: context.body }),
  }),
  streamRoute({
    ...searchRoute,
    id: 'searchRecords',
    worker: 'scan',
    method: 'GET',
    summary: 'Search keys, values and headers',
    query: SearchQuery,
    open: openSearch,
  }),
  streamRoute({
    ...searchRoute,
    id: 'searchRecordsWithBody',
    worker: 'scan',
    method: 'POST',
    summary: 'Search keys, values and headers, with a cursor that is too long for a URL',
    isReadOnly: true,
    body: SearchQuery,
    authorize: onTopic('READ'),
    open: (context) => openSearch({ ...context, query: context.body }),
  }),
  streamRoute({
    ...exportRoute,
    id: 'exportRecords',
    method: 'GET',
    summary: 'Export records as JSON Lines or CSV',
    query: ExportQuery,
    open: openExport,
  }),
  streamRoute({
    ...exportRoute,
    id: 'exportRecordsWithBody',
    method: 'POST',
    summary: 'Export records, with a query that is too long for a URL',
    isReadOnly: true,
    body: ExportQuery,
    authorize: onTopic('READ'),
    open: (context) => openExport({ ...context, query: context.body }),
  }),
  jsonRoute({
    ...topicRoute,
    id: 'getLatestRecord',
    worker: 'scan',
    reservedBytes: PAGE_RESERVED_BYTES,
    method: 'GET',
    path: '/topics/{topic}/records/latest',
    summary: 'Get the latest record for a key',
    description:
      "Reads the key's likely partition backward, and then the later records of the others. The highest " +
      'offset wins within a partition, and the highest timestamp among partitions. The lookup stops after ' +
      `${MAX_KEY_LOOKUP_MS / 1000} s; a newest-first search for the key can run longer. ${TRUNCATION}`,
    query: LatestQuery,
    response: LatestRecord,
    handle: readLatest,
  }),
  jsonRoute({
    ...topicRoute,
    id: 'getRecord',
    worker: 'read',
    reservedBytes: RECORD_RESERVED_BYTES,
    method: 'GET',
    path: '/topics/{topic}/records/{partition}/{offset}',
    summary: 'Get a complete record',
    description:
      `Only payloads above ${mebibytes(SINGLE_RECORD_LIMITS.maxPayloadBytes)} and headers beyond the first ` +
      `${SINGLE_RECORD_LIMITS.maxHeaders} are truncated.`,
    params: RecordParams,
    query: RecordQuery,
    response: TopicRecord,
    handle: async (context) => {
      const record = await readRecord(context, context.params.partition, context.params.offset);
      return await new RecordRenderer(
        codecOf(context, context.params.topic, context.query),
        SINGLE_RECORD_LIMITS,
      ).render(record);
    },
  }),
  streamRoute({
    ...topicRoute,
    id: 'downloadRecord',
    worker: 'read',
    reservedBytes: RECORD_RESERVED_BYTES,
    method: 'GET',
    path: '/topics/{topic}/records/{partition}/{offset}/raw',
    summary: "Download the bytes of a record's key or value",
    description: `A null key or value is a 404. ${concurrency(MAX_DOWNLOADS)}`,
    params: RecordParams,
    query: RawQuery,
    produces: 'application/octet-stream',
    maxConcurrent: MAX_DOWNLOADS,
    open: async (context) => {
      const { topic, partition, offset } = context.params;
      const { part } = context.query;
      const bytes = fieldsOf(await readRecord(context, partition, offset))[part]();
      if (bytes === null) throw new ApiError(404, 'NULL_PAYLOAD', `The record's ${part} is null`);
      return { chunks: singleChunk(bytes), fileName: `${topic}-${partition}-${offset}-${part}.bin` };
    },
  }),
  ...PRODUCE_ROUTES,
];

async function* singleChunk(bytes: Buffer): AsyncGenerator<Buffer, void, void> {
  yield bytes;
}
