import type { Logger } from '../base/logger.ts';
import type { HttpHandler, HttpResponse } from '../io/http.ts';
import type { MetricsPage } from './metrics/metrics-page.ts';

/** What the admin port tells. */
export interface AdminSources {
  readonly metrics: MetricsPage;
  /** Null when the broker serves, else why not. */
  readonly unhealthy: () => string | null;
  /** Null when the node also has a quorum and a session with the controller, else why not. */
  readonly notReady: () => string | null;
  readonly logger: Logger;
}

const TEXT = 'text/plain; charset=utf-8';

/**
 * The admin port's pages: `/metrics` for Prometheus, `/healthz` and `/readyz` (200, or 503 with the reason).
 * They hold nothing that a client's records say, and change nothing.
 */
export function adminHandler(sources: AdminSources): HttpHandler {
  return ({ method, path }, respond) => {
    if (method !== 'GET' && method !== 'HEAD') return respond(text(405, 'only GET and HEAD are answered\n'));
    if (path === '/healthz') return respond(probe(sources.unhealthy()));
    if (path === '/readyz') return respond(probe(sources.notReady()));
    if (path === '/metrics') return metrics(sources, respond);
    return respond(text(404, 'there are /metrics, /healthz and /readyz\n'));
  };
}

function probe(reason: string | null): HttpResponse {
  return reason === null ? text(200, 'ok\n') : text(503, `${reason}\n`);
}

function metrics({ metrics: page, logger }: AdminSources, respond: (response: HttpResponse) => void): void {
  page.render().then(
    ({ contentType, body }) => respond({ status: 200, contentType, body }),
    (error: unknown) => {
      logger.error('Failed to render metrics', { event: 'metrics.render_failed', error });
      respond(text(500, 'the metrics could not be read\n'));
    },
  );
}

function text(status: number, body: string): HttpResponse {
  return { status, contentType: TEXT, body };
}
