import type { Steps } from '../../base/steps.ts';
import { type ExportedClient, RESOURCE_LABELS } from '../../broker/api/telemetry/client-series.ts';
import { CLIENT_LABELS } from '../../broker/api/telemetry/series-names.ts';
import type { Series } from './exposition.ts';
import { type ScrapeFamily, seriesByKey, single } from './scrape.ts';

const PREFIX = 'odradek_client_telemetry_';

export const TELEMETRY_FAMILIES: readonly ScrapeFamily[] = [
  single(
    'gauge',
    `${PREFIX}subscriptions`,
    'Client metrics subscriptions.',
    ({ telemetry }) => telemetry?.subscriptions,
  ),
  {
    kind: 'gauge',
    name: `${PREFIX}unusable_subscription`,
    help: '1 for a subscription that matches no client because one of its patterns is not supported.',
    labels: ['subscription'],
    overflow: 'sum',
    series: ({ telemetry }) =>
      telemetry?.unusableSubscriptions.map((name) => ({ labels: [name], value: 1 })) ?? [],
  },
  single(
    'gauge',
    `${PREFIX}instances`,
    'Cached client instances, including those that match no subscription.',
    ({ telemetry }) => telemetry?.instances,
  ),
  {
    kind: 'counter',
    name: `${PREFIX}pushes_total`,
    help: 'PushTelemetry requests, by the error code of the response.',
    labels: ['error'],
    series: ({ telemetry }) => (telemetry === null ? [] : seriesByKey(telemetry.pushes)),
  },
  single(
    'gauge',
    `${PREFIX}series`,
    'Exported series of pushed metrics.',
    ({ telemetry }) => telemetry?.series,
  ),
  {
    kind: 'counter',
    name: `${PREFIX}dropped_points_total`,
    help: 'Pushed data points that were not exported: broker_limit, client_limit, invalid or unsupported_type.',
    labels: ['reason'],
    series: ({ telemetry }) => (telemetry === null ? [] : seriesByKey(telemetry.dropped)),
  },
  {
    kind: 'gauge',
    name: `${PREFIX}client_info`,
    help: '1 for each client whose metrics are exported.',
    labels: [...CLIENT_LABELS, 'client_software_name', 'client_software_version', ...RESOURCE_LABELS],
    *series({ telemetry }) {
      for (const { clientId, instanceId, softwareName, softwareVersion, resource } of telemetry?.clients ??
        [])
        yield { labels: [clientId, instanceId, softwareName, softwareVersion, ...resource], value: 1 };
    },
  },
];

/** Groups the series of all clients by name, because a family must be contiguous on the page. */
export function* pushedFamilies(clients: readonly ExportedClient[]): Steps<ScrapeFamily[]> {
  const families = new Map<string, ScrapeFamily & { readonly rows: Series[] }>();
  for (const { clientId, instanceId, series } of clients) {
    for (const { name, kind, labels, value } of series.values()) {
      let family = families.get(name);
      if (family === undefined) {
        const rows: Series[] = [];
        family = { kind, name, help: 'Pushed by clients.', labels: CLIENT_LABELS, rows, series: () => rows };
        families.set(name, family);
      }
      family.rows.push({ labels: [clientId, instanceId], extraLabels: labels, value });
    }
    yield;
  }
  return [...families.values()];
}
