import type { Logger } from '../base/logger.ts';
import type { HttpHandler, HttpResponder, HttpResponse } from '../io/http.ts';
import { METRICS_CONTENT_TYPE } from './metrics/exposition.ts';
import type { MetricsPage } from './metrics/metrics-page.ts';

/** Data sources of the admin HTTP server. */
export interface AdminSources {
  readonly metrics: MetricsPage;
  /** Returns null if the node is serving, otherwise the reason. */
  readonly unhealthyReason: () => string | null;
  /**
   * Returns null if the node is serving and also has a quorum and a session with the controller, otherwise
   * the reason.
   */
  readonly notReadyReason: () => string | null;
  /**
   * Returns null if the node is serving and its replicas have caught up since startup, otherwise the reason.
   */
  readonly notInSyncReason: () => string | null;
  readonly logger: Logger;
}

const TEXT_CONTENT_TYPE = 'text/plain; charset=utf-8';

export interface AdminRoutes {
  readonly probe: (path: '/healthz' | '/readyz' | '/insyncz', respond: HttpResponder) => void;
  readonly metrics: (respond: HttpResponder) => void;
}

export function adminHandler(sources: AdminSources): HttpHandler {
  const reasons = {
    '/healthz': sources.unhealthyReason,
    '/readyz': sources.notReadyReason,
    '/insyncz': sources.notInSyncReason,
  };
  return adminRouter({
    probe: (path, respond) => respond(probeResponse(reasons[path]())),
    metrics: (respond) => metrics(sources, respond),
  });
}

/**
 * Serves `/metrics` for Prometheus, and the probes (200, or 503 with the
 * reason). All endpoints are read-only and expose no record data.
 */
export function adminRouter(routes: AdminRoutes): HttpHandler {
  return ({ method, path }, respond) => {
    if (method !== 'GET' && method !== 'HEAD')
      return respond(textResponse(405, 'method not allowed; use GET or HEAD\n'));
    // A response shows that the event loop runs. A restart would not help a node that is recovering its logs
    // or has lost the quorum, so those states must not fail this probe.
    if (path === '/livez') return respond(probeResponse(null));
    if (path === '/healthz' || path === '/readyz' || path === '/insyncz') return routes.probe(path, respond);
    if (path === '/metrics') return routes.metrics(respond);
    return respond(textResponse(404, 'not found; use /metrics, /livez, /healthz, /readyz or /insyncz\n'));
  };
}

export function probeResponse(reason: string | null): HttpResponse {
  return reason === null ? textResponse(200, 'ok\n') : textResponse(503, `${reason}\n`);
}

function metrics({ metrics: page, logger }: AdminSources, respond: HttpResponder): void {
  page.render((error, body) => {
    if (body !== undefined) return respond({ status: 200, contentType: METRICS_CONTENT_TYPE, body });
    logger.error('Failed to render metrics', { event: 'metrics.render_failed', error });
    return respond(textResponse(500, 'failed to collect metrics\n'));
  });
}

function textResponse(status: number, body: string): HttpResponse {
  return { status, contentType: TEXT_CONTENT_TYPE, body };
}
