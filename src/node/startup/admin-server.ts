import { assert } from '../../base/assert.ts';
import { HttpListenError } from '../../base/broker-error.ts';
import type { HttpHandler, HttpListener, HttpServer } from '../../io/http.ts';
import { adminHandler } from '../admin-http.ts';
import { MetricsPage } from '../metrics/metrics-page.ts';
import { ScrapeSampler } from '../metrics/scrape-sampler.ts';
import type { NodeContext } from '../node-context.ts';
import { notReadyReason, unhealthyReason } from '../node-health.ts';
import type { NodeParts } from '../node-parts.ts';
import { ReplicaCatchUp } from '../replica-catch-up.ts';
import { seriesLimit } from '../metrics/series-limit.ts';

/** Binds the HTTP server for metrics and health checks. Resolves to null if none is configured. */
export async function openAdminServer(
  context: NodeContext,
  parts: NodeParts,
  isOwnerReady: () => boolean = () => true,
): Promise<HttpListener | null> {
  const { config, logger, ports } = context;
  const { admin } = config;
  if (admin === null) return null;
  const sampler = new ScrapeSampler(context, parts);
  const catchUp = new ReplicaCatchUp(parts, context.metadataCache);
  const startingReason = (): string | null => (isOwnerReady() ? null : 'starting');
  const workerLabel = config.workerCount > 1 ? `worker="${config.workerIndex}"` : '';
  const handler = adminHandler({
    metrics: new MetricsPage(sampler, ports.clock, seriesLimit(context), workerLabel),
    unhealthyReason: () => unhealthyReason(parts) ?? startingReason(),
    notReadyReason: () => notReadyReason(parts) ?? startingReason(),
    notInSyncReason: () => catchUp.problem() ?? startingReason(),
    logger,
  });
  const listener = await listenForAdmin(ports.http, admin, handler);
  const close = (done: () => void): void => {
    sampler.close();
    listener.close(done);
  };
  return { host: listener.host, port: listener.port, close };
}

/** @throws HttpListenError */
export function listenForAdmin(
  http: HttpServer,
  address: { readonly host: string; readonly port: number },
  handler: HttpHandler,
): Promise<HttpListener> {
  return new Promise((resolve, reject) => {
    http.listen({ ...address, handler }, (error, listener) => {
      if (error !== null) {
        const hint = 'use --admin-port or odradek.admin.port to choose a different port';
        return reject(new HttpListenError(error.message, { cause: error.cause, hint }));
      }
      assert(listener !== null, 'listen must yield a listener or an error');
      return resolve(listener);
    });
  });
}
