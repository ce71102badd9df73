import { formatBytes } from '../../base/units.ts';
import type { TrafficDimension, TrafficOrder, TrafficRow } from '../../client/traffic/traffic-summary.ts';
import type { TrafficCounts } from '../../protocol/extensions/client-traffic.ts';
import { formatTable } from '../output/table.ts';

/** The values of `--sort`. */
export const ORDERS: Readonly<Record<string, TrafficOrder>> = {
  bytes: 'bytes',
  in: 'bytesIn',
  out: 'bytesOut',
  requests: 'requests',
  errors: 'errors',
  throttle: 'throttleMs',
};

const HEADERS: Readonly<Record<TrafficDimension, string>> = {
  principal: 'PRINCIPAL',
  clientId: 'CLIENT-ID',
  topic: 'TOPIC',
};
const RATE_HEADERS = ['IN/S', 'OUT/S', 'REQ/S', 'ERR/S', 'THROTTLE'];
/** Fixed, so that the columns of the live view do not move. */
const RATE_WIDTHS = [8, 8, 6, 5, 8];

/** The names come last, so that a long one cannot push the rates off the screen. */
export function formatTrafficTable(
  rows: readonly TrafficRow[],
  groupBy: readonly TrafficDimension[],
  maxNameLength: number = Number.POSITIVE_INFINITY,
): string[] {
  const listsTopics = !groupBy.includes('topic');
  const shorten = (name: string): string =>
    name.length > maxNameLength ? `${name.slice(0, maxNameLength - 1)}…` : name;
  return formatTable(
    [
      ...alignRight(RATE_HEADERS),
      ...groupBy.map((dimension) => HEADERS[dimension]),
      'KIND',
      ...(listsTopics ? ['TOPICS'] : []),
    ],
    rows.map((row) => [
      ...alignRight(formatRates(row.perSecond)),
      ...groupBy.map((dimension) => shorten(row[dimension] ?? '(evicted)')),
      row.kind,
      ...(listsTopics ? [formatTopics(row)] : []),
    ]),
  );
}

export function formatTotal(perSecond: TrafficCounts): string {
  const [bytesIn, bytesOut, requests, errors] = formatRates(perSecond);
  return `${bytesIn}/s in, ${bytesOut}/s out, ${requests} requests/s, ${errors} errors/s`;
}

export function formatWarning({ message }: { readonly message: string }): string {
  return `warning: ${message}`;
}

function formatRates({ bytesIn, bytesOut, requests, errors, throttleMs }: TrafficCounts): string[] {
  return [
    formatBytes(Math.ceil(bytesIn)),
    formatBytes(Math.ceil(bytesOut)),
    formatRate(requests),
    formatRate(errors),
    `${Math.ceil(throttleMs)} ms/s`,
  ];
}

/** One event in the longest window does not round to zero. */
function formatRate(perSecond: number): string {
  return String(perSecond >= 10 ? Math.round(perSecond) : Number(perSecond.toPrecision(2)));
}

function formatTopics({ busiestTopics, topicCount }: TrafficRow): string {
  const more = topicCount - busiestTopics.length;
  return [...busiestTopics, ...(more > 0 ? [`+${more}`] : [])].join(',');
}

function alignRight(cells: readonly string[]): string[] {
  return cells.map((cell, i) => cell.padStart(RATE_WIDTHS[i] ?? 0));
}
