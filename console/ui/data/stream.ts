/**
 * Streaming responses. Unlike `EventSource`, these report errors, can send a body and never reconnect
 * silently. Aborting the signal makes the iteration throw its reason; leaving the loop ends the request.
 */
import type { ErrorBody } from '../../../src/gateway/api/common.ts';
import { ApiError, type ApiRequest, apiFetch, throwNetworkError } from './api.ts';
import { EventParser, LineSplitter, type ServerEvent } from './stream-parser.ts';

/** Yields each line of an NDJSON response, parsed. A line that holds only an error is thrown. */
export async function* streamJsonLines<T>(path: string, request: ApiRequest = {}): AsyncGenerator<T> {
  for await (const line of streamLines(path, request)) {
    if (line === '') continue;
    const item = JSON.parse(line) as T & Partial<ErrorBody>;
    if (item.error && Object.keys(item).length === 1)
      throw new ApiError(0, item.error.code, item.error.message);
    yield item as T;
  }
}

/** Yields each server-sent event. */
export async function* streamEvents(path: string, request: ApiRequest = {}): AsyncGenerator<ServerEvent> {
  const parser = new EventParser();
  for await (const line of streamLines(path, request)) {
    const event = parser.push(line);
    if (event !== null) yield event;
  }
}

async function* streamLines(path: string, request: ApiRequest): AsyncGenerator<string> {
  const { body } = await apiFetch(path, request);
  if (body === null) return;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  const splitter = new LineSplitter();
  try {
    for (;;) {
      const { done, value } = await reader.read().catch(() => throwNetworkError(request.signal));
      if (done) break;
      for (const line of splitter.push(value)) {
        request.signal?.throwIfAborted();
        yield line;
      }
    }
    if (splitter.partial !== '') yield splitter.partial;
  } finally {
    // Cancelling rejects if the stream has already failed, which the read has reported.
    reader.cancel().catch(() => {});
  }
}
