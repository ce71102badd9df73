/** What the records tab shows. All of it is stored in the URL. */
import type { TopicRecord } from '../../../src/gateway/api/records/model.ts';
import type { Format } from '../../../src/gateway/api/records/payload-model.ts';
import type { QueryParams } from '../../shell/paths.ts';
import { navigate, useLocation } from '../../shell/router.ts';
import { literalPattern } from './text/highlight.ts';

export const FORMATS = ['auto', 'json', 'text', 'hex', 'base64', 'schema'] as const;
const STARTS = ['end', 'beginning', 'offset', 'timestamp'] as const;
const MATCHES = ['case-insensitive', 'substring', 'regex'] as const;
const SCOPES = ['all', 'key', 'value', 'headers'] as const;
export const PAGE_SIZES = ['50', '20', '100', '500'] as const;
/** A longer cursor goes in the fragment, which is not subject to the server's limit on URL length. */
export const MAX_QUERY_CURSOR_LENGTH = 4_000;

export interface RecordView {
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
  readonly keyFormat: Format;
  readonly valueFormat: Format;
  readonly uncommitted: boolean;
  readonly live: boolean;
}

export function useRecordView(): RecordView {
  return parseView(useLocation().query, location.hash.slice(1));
}

/** Adds a history entry. Any change other than paging returns to the first page. */
export function changeView(changes: Partial<RecordView>): void {
  const url = new URL(location.href);
  const defaults = parseView(new URLSearchParams(), '');
  const { cursor = '' } = changes;
  const isLong = cursor.length > MAX_QUERY_CURSOR_LENGTH;
  url.hash = isLong ? cursor : '';
  for (const [name, value] of Object.entries({ ...changes, cursor: isLong ? '' : cursor })) {
    if (value === defaults[name as keyof RecordView]) url.searchParams.delete(name);
    else url.searchParams.set(name, String(value));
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

/** Searches and exports only read forward, so they replace `end` with `beginning`. */
export function startParams(view: RecordView, isScan: boolean): QueryParams {
  if (view.from === 'offset') return { offset: view.offset };
  if (view.from === 'timestamp') return { timestamp: view.timestamp };
  return { from: isScan ? 'beginning' : view.from };
}

export function filterParams({ q, match, in: scope }: RecordView): QueryParams {
  return q === '' ? {} : { q, match, in: scope === 'all' ? undefined : [scope] };
}

export function formatParams({ keyFormat, valueFormat }: RecordView): QueryParams {
  return { keyFormat, valueFormat };
}

/** Matches of a regex are not marked, because the browser's engine can take exponential time. */
export function highlightOf({ q, match }: RecordView): RegExp | null {
  return match === 'regex' ? null : literalPattern(q, match === 'case-insensitive');
}

export function recordsPath(topic: string): string {
  return `topics/${encodeURIComponent(topic)}/records`;
}

/** Identifies a record of a topic, also in the `record` query parameter. */
export function recordId({ partition, offset }: Pick<TopicRecord, 'partition' | 'offset'>): string {
  return `${partition}-${offset}`;
}
