/** What the records tab shows. All of it is stored in the URL. */
import type { TopicRecord } from '../../../src/gateway/api/records/model.ts';
import type { Format } from '../../../src/gateway/api/records/payload-model.ts';
import type { QueryParams } from '../../shell/paths.ts';
import { navigate, useLocation } from '../../shell/router.ts';
import { TIME_RANGES, type TimeBounds, type TimeRange } from './query/time-range.ts';
import { literalPattern } from './text/highlight.ts';

export const FORMATS = [
  'auto',
  'schema',
  'json',
  'text',
  'hex',
  'base64',
  'int32',
  'int64',
  'double',
  'uuid',
] as const;
const STARTS = ['end', 'beginning', 'offset', 'timestamp'] as const;
const MATCHES = ['case-insensitive', 'substring', 'regex'] as const;
const SCOPES = ['all', 'key', 'value', 'headers'] as const;
export const PAGE_SIZES = ['50', '20', '100', '500'] as const;
/** A longer cursor goes in the fragment, which is not subject to the server's limit on URL length. */
const MAX_QUERY_CURSOR_LENGTH = 4_000;

const DEFAULT_VIEW = parseView(new URLSearchParams(), '');

export interface Decoding {
  readonly keyFormat: Format;
  readonly valueFormat: Format;
  readonly logicalTypes: boolean;
  /** Empty lets the gateway choose. */
  readonly schemaContext: string;
}

export interface RecordView extends Decoding, TimeBounds {
  readonly from: (typeof STARTS)[number];
  readonly offset: string;
  readonly timestamp: string;
  /** Empty for all partitions. */
  readonly partition: string;
  readonly cursor: string;
  readonly limit: (typeof PAGE_SIZES)[number];
  readonly q: string;
  readonly match: (typeof MATCHES)[number];
  readonly in: (typeof SCOPES)[number];
  /** A CEL condition. */
  readonly filter: string;
  /** An exact key, or empty for any. */
  readonly key: string;
  /** Shows only the latest record for `key`. */
  readonly latest: boolean;
  /** The URL has `since` and `until` only for a custom range. */
  readonly range: TimeRange;
  /** CEL expressions that replace the value column. */
  readonly column: readonly string[];
  readonly uncommitted: boolean;
  readonly live: boolean;
}

export function useRecordView(): RecordView {
  return parseView(useLocation().query, location.hash.slice(1));
}

/** Adds a history entry. Any change other than paging returns to the first page. */
export function changeView(changes: Partial<RecordView>): void {
  const url = new URL(location.href);
  const { cursor = '' } = changes;
  const isLong = cursor.length > MAX_QUERY_CURSOR_LENGTH;
  url.hash = isLong ? cursor : '';
  for (const [name, value] of Object.entries({ ...changes, cursor: isLong ? '' : cursor })) {
    url.searchParams.delete(name);
    if (value === DEFAULT_VIEW[name as keyof RecordView]) continue;
    for (const each of [value].flat()) url.searchParams.append(name, String(each));
  }
  navigate(url.href);
}

function parseView(query: URLSearchParams, fragment: string): RecordView {
  const choice = <T extends string>(name: string, choices: readonly [T, ...T[]]): T =>
    choices.find((each) => each === query.get(name)) ?? choices[0];
  const digits = (name: string): string => /^\d{1,19}$/.exec(query.get(name) ?? '')?.[0] ?? '';
  return {
    from: choice('from', STARTS),
    offset: digits('offset') || '0',
    timestamp: digits('timestamp') || '0',
    partition: digits('partition'),
    cursor: query.get('cursor') ?? fragment,
    limit: choice('limit', PAGE_SIZES),
    q: query.get('q') ?? '',
    match: choice('match', MATCHES),
    in: choice('in', SCOPES),
    filter: query.get('filter') ?? '',
    key: query.get('key') ?? '',
    latest: query.get('latest') === 'true' && Boolean(query.get('key')),
    range: choice('range', TIME_RANGES),
    since: digits('since'),
    until: digits('until'),
    column: query.getAll('column'),
    logicalTypes: query.get('logicalTypes') !== 'false',
    schemaContext: query.get('schemaContext') ?? '',
    keyFormat: choice('keyFormat', FORMATS),
    valueFormat: choice('valueFormat', FORMATS),
    uncommitted: query.get('uncommitted') === 'true',
    live: query.get('live') === 'true',
  };
}

export function sourceParams(view: RecordView): QueryParams {
  return {
    partition: view.partition === '' ? undefined : [view.partition],
    isolation: view.uncommitted ? 'read_uncommitted' : undefined,
  };
}

export function modeOf(view: RecordView): 'tail' | 'latest' | 'search' | 'browse' {
  if (view.live) return 'tail';
  if (view.latest) return 'latest';
  return hasConditions(view) || view.range !== 'any' ? 'search' : 'browse';
}

export function hasConditions({ q, filter, key }: RecordView): boolean {
  return q !== '' || filter !== '' || key !== '';
}

export function startParams(view: RecordView): QueryParams {
  if (view.from === 'offset') return { offset: view.offset };
  if (view.from === 'timestamp') return { timestamp: timeParam(view.timestamp) };
  return { from: view.from };
}

export function filterParams({ q, match, in: scope, filter, key }: RecordView): QueryParams {
  const text = q === '' ? {} : { q, match, in: scope === 'all' ? undefined : [scope] };
  return { ...text, filter: filter || undefined, key: key || undefined };
}

export function formatParams({ keyFormat, valueFormat, logicalTypes, schemaContext }: Decoding): QueryParams {
  return { keyFormat, valueFormat, logicalTypes, schemaContext: schemaContext || undefined };
}

export function columnParams({ column }: RecordView): QueryParams {
  return column.length === 0 ? {} : { field: column };
}

/** The records that a search, an export or a copy covers, regardless of their order. */
export function selectionParams(view: RecordView): QueryParams {
  return {
    ...sourceParams(view),
    ...(view.from === 'end' ? { from: 'beginning' } : startParams(view)),
    since: timeParam(view.since),
    until: timeParam(view.until),
    ...filterParams(view),
    ...formatParams(view),
  };
}

/** The API takes milliseconds only from 2001 on. A time that is out of range is left for it to reject. */
function timeParam(epochMs: string): string | undefined {
  return epochMs === '' ? undefined : (new Date(Number(epochMs)).toJSON() ?? epochMs);
}

/** The decoding options that differ from their defaults. */
export function changedDecoding(view: Decoding): QueryParams {
  const defaults = formatParams(DEFAULT_VIEW);
  return Object.fromEntries(
    Object.entries(formatParams(view)).filter(([name, value]) => value !== defaults[name]),
  );
}

/** Makes a linked record look as it does in this view. */
export function recordLinkParams(view: RecordView): QueryParams {
  return { ...changedDecoding(view), uncommitted: view.uncommitted || null };
}

/** Matches of a regex are not marked, because the browser's engine can take exponential time. */
export function highlightOf({ q, match }: RecordView): RegExp | null {
  return match === 'regex' ? null : literalPattern(q, match === 'case-insensitive');
}

/** Identifies a record of a topic, also in the `record` query parameter. */
export function recordId({ partition, offset }: Pick<TopicRecord, 'partition' | 'offset'>): string {
  return `${partition}-${offset}`;
}
