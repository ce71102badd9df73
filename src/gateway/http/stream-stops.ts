/** Stops a stream from a second request. Disconnecting would stop it too, but lose its final report. */
import { z } from 'zod';
import { Empty } from '../api/common.ts';
import type { Caller } from '../auth/caller.ts';
import { ApiError } from './api-error.ts';
import { jsonRoute, type Route, type RouteContext } from './route.ts';

export const STOP_STREAM_ROUTE: Route = jsonRoute({
  id: 'stopStream',
  method: 'POST',
  path: '/streams/{id}/stop',
  tag: 'Records',
  summary: 'Stop a replay',
  description: 'Requires the credentials that started it. Its response stays open and ends with its report.',
  isReadOnly: true,
  params: z.object({ id: z.string().describe("From the stream's first line") }),
  response: Empty,
  handle({ caller, params }) {
    const controller = caller.shared(createStops).byId.get(params.id);
    if (controller === undefined) throw new ApiError(404, 'STREAM_NOT_FOUND', 'No such stream is running');
    controller.abort();
    return Promise.resolve({});
  },
});

/** @param ended aborted when the request ends */
export function openStop(route: Route, caller: Caller, ended: AbortSignal): RouteContext['stop'] {
  const controller = new AbortController();
  const { signal } = controller;
  if (!('open' in route) || route.isStoppable !== true || ended.aborted) return { id: '', signal };
  const id = caller.ports.secrets.random(16).toString('hex');
  const { byId } = caller.shared(createStops);
  byId.set(id, controller);
  ended.addEventListener('abort', () => byId.delete(id));
  return { id, signal };
}

function createStops(): { readonly byId: Map<string, AbortController>; close(): void } {
  const byId = new Map<string, AbortController>();
  return { byId, close: () => byId.clear() };
}
