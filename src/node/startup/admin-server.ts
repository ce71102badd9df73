import { assert } from '../../base/assert.ts';
import { HttpListenError } from '../../base/broker-error.ts';
import type { HttpListener } from '../../io/http.ts';
import { adminHandler } from '../admin-http.ts';
import { MetricsPage } from '../metrics/metrics-page.ts';
import { ScrapeSampler } from '../metrics/scrape-sampler.ts';
import type { NodeContext } from '../node-context.ts';
import { notReadyReason, unhealthyReason } from '../node-health.ts';
import type { NodeParts } from '../node-parts.ts';
import { ReplicaCatchUp } from '../replica-catch-up.ts';
import { seriesLimit } from '../metrics/series-limit.ts';

/** Binds the HTTP server for metrics and health checks. Resolves to null if none is configured. */
export function openAdminServer(
  context: NodeContext,
  parts: NodeParts,
  isOwnerReady: () => boolean = () => true,
): Promise<HttpListener | null> {
  const { config, logger, ports } = context;
  const { admin } = config;
  if (admin === null) return Promise.resolve(null);
  const sampler = new ScrapeSampler(context, parts);
  const catchUp = new ReplicaCatchUp(parts, context.metadataCache);
  const startingReason = (): string | null => (isOwnerReady() ? null : 'starting');
  const handler = adminHandler({
    metrics: new MetricsPage(sampler, ports.clock, seriesLimit(context)),
    unhealthyReason: () => unhealthyReason(parts) ?? startingReason(),
    notReadyReason: () => notReadyReason(parts) ?? startingReason(),
    notInSyncReason: () => catchUp.problem() ?? startingReason(),
    logger,
  });
  return new Promise((resolve, reject) => {
    ports.http.listen({ ...admin, handler }, (error, listener) => {
      if (error !== null) {
        const hint = 'use --admin-port or odradek.admin.port to choose a different port';
        return reject(new HttpListenError(error.message, { cause: error.cause, hint }));
      }
      assert(listener !== null, 'listen must yield a listener or an error');
      const close = (done: () => void): void => {
        sampler.close();
        listener.close(done);
      };
      return resolve({ host: listener.host, port: listener.port, close });
    });
  });
}
