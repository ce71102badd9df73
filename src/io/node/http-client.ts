/** A minimal HTTP client with a deadline and a size limit. It does not follow redirects. */
import type { IncomingMessage } from 'node:http';

export interface HttpRequest {
  readonly url: URL;
  /** Sent as is, in place of the path of `url`. */
  readonly path: string;
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | undefined;
  /** PEM certificates to trust in place of Node's defaults. */
  readonly ca: string | readonly string[] | undefined;
  readonly timeoutMs: number;
  readonly maxResponseBytes: number;
}

/** @throws Error if there is no complete response within the limits */
export async function sendHttpRequest(
  options: HttpRequest,
): Promise<{ readonly status: number; readonly body: string }> {
  const { url, path, method, headers, body, ca, timeoutMs, maxResponseBytes } = options;
  const { request } =
    url.protocol === 'https:'
      ? process.getBuiltinModule('node:https')
      : process.getBuiltinModule('node:http');
  const trust = ca === undefined ? {} : { ca: [ca].flat() };
  const signal = AbortSignal.timeout(timeoutMs);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, { path, method, headers, signal, ...trust }, resolve)
      .on('error', (error) => reject(signal.aborted ? new Error(`no response in ${timeoutMs} ms`) : error))
      .end(body);
  });
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    sizeBytes += chunk.length;
    if (sizeBytes > maxResponseBytes) throw new Error(`the response exceeds ${maxResponseBytes} bytes`);
    chunks.push(chunk);
  }
  return { status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString() };
}
