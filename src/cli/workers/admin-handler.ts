/** The supervisor's admin endpoints, which combine those of the workers. */
import { finishSteps } from '../../base/steps.ts';
import type { HttpHandler } from '../../io/http.ts';
import { adminRouter, probeResponse } from '../../node/admin-http.ts';
import { METRICS_CONTENT_TYPE, renderFamilies } from '../../node/metrics/exposition.ts';
import { mergePages } from '../../node/metrics/merge-pages.ts';
import { WORKER_FAMILIES } from '../../node/metrics/worker-families.ts';
import type { SupervisedWorker } from './supervisor.ts';

const PROBE_TIMEOUT_MS = 2000;
/** Below Prometheus's default of 10 s, so that one frozen worker does not fail the scrape. */
const SCRAPE_TIMEOUT_MS = 8000;

export function workersAdminHandler(
  workers: readonly SupervisedWorker[],
  isReady: () => boolean,
): HttpHandler {
  return adminRouter({
    probe: (path, respond) =>
      void probe(workers, path).then((problem) =>
        respond(probeResponse(problem ?? (isReady() ? null : 'starting'))),
      ),
    metrics: (respond) =>
      void scrape(workers).then((body) => respond({ status: 200, contentType: METRICS_CONTENT_TYPE, body })),
  });
}

/** Returns a line for each worker that fails the probe, or null if all pass. */
async function probe(workers: readonly SupervisedWorker[], path: string): Promise<string | null> {
  const problems = await Promise.all(
    workers.map(async ({ child }, index) => {
      const response = await child?.request(path, PROBE_TIMEOUT_MS);
      if (response?.status === 200) return [];
      const silence = { starting: 'starting', ready: 'not responding', exited: 'not running' }[
        child?.state ?? 'starting'
      ];
      return [`worker ${index}: ${response?.body.toString().trim() ?? silence}`];
    }),
  );
  return problems.flat().join('\n') || null;
}

async function scrape(workers: readonly SupervisedWorker[]): Promise<Buffer[]> {
  const samples = await Promise.all(
    workers.map(async ({ child, restarts }) => {
      const body = (await child?.request('/metrics', SCRAPE_TIMEOUT_MS))?.body ?? '';
      // Only errors have a string body.
      const page = typeof body === 'string' ? [] : body;
      return { page, restarts, isUp: page.length > 0 && child?.state === 'ready' };
    }),
  );
  const own = finishSteps(renderFamilies(WORKER_FAMILIES, samples, workers.length));
  return mergePages([own, ...samples.map(({ page }) => page)]);
}
