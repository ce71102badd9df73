/** Implements `odradek top`. */
import { parseDurationMs } from '../../base/time.ts';
import { BrokerError } from '../../base/broker-error.ts';
import { pluralize } from '../../base/units.ts';
import { BestEffortAdmin } from '../../client/admin/best-effort-admin.ts';
import { sampleTraffic, type TrafficSample } from '../../client/traffic/traffic-sample.ts';
import {
  summarizeTraffic,
  type TrafficDimension,
  type TrafficQuery,
} from '../../client/traffic/traffic-summary.ts';
import { supportsFullScreen } from '../../io/process/full-screen.ts';
import { MAX_TRAFFIC_WINDOW_MS } from '../../protocol/extensions/client-traffic.ts';
import { type ConnectionFlags, parseChoice, parseInteger, UsageError } from '../command-options.ts';
import { type Session, withSession } from '../session.ts';
import { showLiveView } from './live-view.ts';
import { formatTrafficTable, formatWarning, ORDERS } from './traffic-table.ts';

/** Brokers label this client ID, so that it is not taken for an application. */
const CLIENT_ID = 'odradek-top';
const DIMENSIONS: Readonly<Record<string, TrafficDimension>> = {
  principal: 'principal',
  client: 'clientId',
  topic: 'topic',
};

interface TopFlags extends ConnectionFlags {
  readonly by?: string;
  readonly sort: string;
  readonly principal?: string;
  readonly client?: string;
  readonly topic?: string;
  readonly replication?: boolean;
  readonly limit?: string;
  readonly window: string;
  readonly interval: string;
  readonly once?: boolean;
}

export async function top(flags: TopFlags): Promise<void> {
  const query = parseQuery(flags);
  const windowMs = parsePeriodMs('--window', flags.window);
  const intervalMs = parsePeriodMs('--interval', flags.interval);
  await withSession({ clientId: CLIENT_ID, ...flags, toleratesUnreachableBrokers: true }, async (session) => {
    const admin = new BestEffortAdmin(session.ports, session.clientOptions);
    const takeSample = (): Promise<TrafficSample> => sampleTraffic(admin, windowMs);
    try {
      const first = await takeSample();
      if (session.json || flags.once === true || !supportsFullScreen()) printSample(session, first, query);
      else await showLiveView({ clock: session.ports.clock, first, takeSample, query, intervalMs });
    } finally {
      admin.close();
    }
  });
}

function printSample(session: Session, sample: TrafficSample, query: TrafficQuery): void {
  const summary = summarizeTraffic(sample, query);
  if (session.json) session.out(JSON.stringify(summary, null, 2));
  else {
    for (const line of formatTrafficTable(summary.rows, query.groupBy)) session.out(line);
    if (summary.omittedRows > 0) session.note(`${pluralize(summary.omittedRows, 'more row')} not shown.`);
  }
  for (const warning of summary.warnings) session.note(`odradek: ${formatWarning(warning)}`);
  const missing = sample.missingBrokers.length;
  if (missing > 0)
    session.fail(
      new BrokerError(
        'UNHEALTHY',
        `the sample is incomplete: ${pluralize(missing, 'broker')} did not report`,
      ),
    );
}

function parseQuery({ by = 'principal,client', sort, limit, principal, ...flags }: TopFlags): TrafficQuery {
  return {
    groupBy: [...new Set(by.split(',').map((name) => parseChoice('--by', name.trim(), DIMENSIONS)))],
    sort: parseChoice('--sort', sort, ORDERS),
    limit: limit === undefined ? Number.POSITIVE_INFINITY : parseInteger('--limit', limit, 1),
    includeReplication: flags.replication ?? false,
    principal: principal === undefined || principal.includes(':') ? principal : `User:${principal}`,
    clientId: flags.client,
    topic: flags.topic,
  };
}

function parsePeriodMs(option: string, text: string): number {
  const periodMs = parseDurationMs(option, text);
  if (periodMs >= 1000 && periodMs <= MAX_TRAFFIC_WINDOW_MS) return periodMs;
  throw new UsageError(`invalid ${option} "${text}": must be between 1s and 1m`);
}
