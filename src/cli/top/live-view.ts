/** The full-screen view of `odradek top`. */
import { pluralize } from '../../base/units.ts';
import { ClientError } from '../../client/client-error.ts';
import { type TrafficSample, TrafficUnavailableError } from '../../client/traffic/traffic-sample.ts';
import {
  summarizeTraffic,
  type TrafficDimension,
  type TrafficQuery,
} from '../../client/traffic/traffic-summary.ts';
import type { Clock } from '../../io/clock.ts';
import { INTERRUPT_KEY, openFullScreen, type ScreenSize } from '../../io/process/full-screen.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { formatTotal, formatTrafficTable, formatWarning, ORDERS } from './traffic-table.ts';
import { formatMachineCount, hasWorkers } from '../../client/machines.ts';

const GROUPINGS: readonly (readonly TrafficDimension[])[] = [
  ['principal', 'clientId'],
  ['principal'],
  ['topic'],
  ['clientId', 'topic'],
];
const MAX_WARNINGS = 3;
/** Two lines of status, a blank line, the table's header and the count of omitted rows. */
const FIXED_LINES = 5;

interface LiveViewOptions {
  readonly clock: Clock;
  readonly first: TrafficSample;
  readonly takeSample: () => Promise<TrafficSample>;
  readonly query: TrafficQuery;
  readonly intervalMs: number;
}

/** Resolves when the user quits. While the cluster is unreachable, its error replaces the table. */
export async function showLiveView({
  clock,
  first,
  takeSample,
  query,
  intervalMs,
}: LiveViewOptions): Promise<void> {
  const ended = Promise.withResolvers<void>();
  let isOpen = true;
  let latest: TrafficSample | Error = first;
  const screen = openFullScreen(
    (size) =>
      latest instanceof Error
        ? ['No data; retrying. Press q to quit.', formatWarning(latest)]
        : render(latest, query, size),
    (key) => {
      if (key === 'q' || key === INTERRUPT_KEY) return ended.resolve();
      query = applyKey(query, key);
      return screen.redraw();
    },
  );
  const show = (result: TrafficSample | Error): void => {
    if (!isOpen) return;
    latest = result;
    screen.redraw();
    clock.schedule(clock.monotonicMs() + intervalMs, () => {
      if (isOpen) takeSample().catch(expectedError).then(show).catch(ended.reject);
    });
  };
  new ShutdownSignal().abortSignal.addEventListener('abort', () => ended.resolve());
  try {
    show(first);
    await ended.promise;
  } finally {
    isOpen = false;
    screen.close();
  }
}

function expectedError(error: unknown): Error {
  if (error instanceof ClientError || error instanceof TrafficUnavailableError) return error;
  throw error;
}

function applyKey(query: TrafficQuery, key: string): TrafficQuery {
  if (key === 's') return { ...query, sort: nextOf(Object.values(ORDERS), query.sort) };
  if (key === 'g') return { ...query, groupBy: nextOf(GROUPINGS, query.groupBy) };
  return key === 'r' ? { ...query, includeReplication: !query.includeReplication } : query;
}

function nextOf<T extends string | readonly string[]>(choices: readonly T[], current: T): T {
  return choices[(choices.map(String).indexOf(String(current)) + 1) % choices.length] as T;
}

function render(sample: TrafficSample, query: TrafficQuery, size: ScreenSize): string[] {
  const warnings = sample.warnings.slice(0, MAX_WARNINGS).map(formatWarning);
  if (sample.warnings.length > MAX_WARNINGS)
    warnings.push(
      `${pluralize(sample.warnings.length - MAX_WARNINGS, 'more warning')}; use --once to list them.`,
    );
  const limit = Math.max(1, Math.min(query.limit, size.rows - FIXED_LINES - warnings.length));
  const { rows, omittedRows, total, brokers } = summarizeTraffic(sample, { ...query, limit });
  const sort = Object.keys(ORDERS).find((name) => ORDERS[name] === query.sort);
  const machines = hasWorkers(sample.registered) ? ` on ${formatMachineCount(sample.registered)}` : '';
  return [
    `${sample.reports.size} of ${pluralize(brokers.length, 'broker')}${machines}: ${formatTotal(total.perSecond)}`,
    `[s] sort: ${sort}  [g] group  [r] ${query.includeReplication ? 'hide' : 'show'} replication  [q] quit`,
    ...warnings,
    '',
    ...formatTrafficTable(rows, query.groupBy, Math.ceil(size.columns / 4)),
    omittedRows > 0 ? pluralize(omittedRows, 'more row') : '',
  ];
}
