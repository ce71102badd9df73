import type { Logger } from '../base/logger.ts';
import type { HttpHandler, HttpResponse } from '../io/http.ts';
import type { MetricsPage } from './metrics/metrics-page.ts';

/** Data sources of the admin HTTP server. */
export interface AdminSources {
  readonly metrics: MetricsPage;
  /** Returns null if the node is serving, otherwise the reason. */
  readonly unhealthy: () => string | null;
  /**
   * Returns null if the node is serving and also has a quorum and a session with the controller, otherwise
   * the reason.
   */
  readonly notReady: () => string | null;
  readonly logger: Logger;
}

const TEXT = 'text/plain; charset=utf-8';

/**
 * Serves `/metrics` for Prometheus, and the `/healthz` and `/readyz` probes (200, or 503 with the reason).
 * All endpoints are read-only and expose no record data.
 */
export function adminHandler(sources: AdminSources): HttpHandler {
  return ({ method, path }, respond) => {
    if (method !== 'GET' && method !== 'HEAD')
      return respond(text(405, 'method not allowed; use GET or HEAD\n'));
    if (path === '/healthz') return respond(probe(sources.unhealthy()));
    if (path === '/readyz') return respond(probe(sources.notReady()));
    if (path === '/metrics') return metrics(sources, respond);
    return respond(text(404, 'not found; use /metrics, /healthz or /readyz\n'));
  };
}

function probe(reason: string | null): HttpResponse {
  return reason === null ? text(200, 'ok\n') : text(503, `${reason}\n`);
}

function metrics({ metrics: page, logger }: AdminSources, respond: (response: HttpResponse) => void): void {
  page.render().then(
    ({ contentType, body }) => respond({ status: 200, contentType, body }),
    (error: unknown) => {
      logger.error('Failed to render metrics; the scrape failed', { event: 'metrics.render_failed', error });
      respond(text(500, 'failed to collect metrics\n'));
    },
  );
}

function text(status: number, body: string): HttpResponse {
  return { status, contentType: TEXT, body };
}
