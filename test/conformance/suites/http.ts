import assert from 'node:assert/strict';
import test from 'node:test';
import type { BrokerError } from '../../../src/base/broker-error.ts';
import type { HttpHandler, HttpListener, HttpResponse, HttpServer } from '../../../src/io/http.ts';
import type { ConformanceEnv } from '../support/conformance-env.ts';

/** An `HttpServer` implementation under test, with a matching client. */
export interface HttpEnv extends ConformanceEnv {
  readonly http: HttpServer;
  readonly host: string;
  /** Returns null if the server is unreachable. */
  request(port: number, method: string, path: string): Promise<HttpResponse | null>;
}

/** Conformance tests for `HttpServer` implementations. */
export function httpSuite(name: string, createEnv: () => HttpEnv): void {
  test(`${name} http: a request reaches the handler, and the client receives its response`, async () => {
    const env = createEnv();
    const seen: unknown[] = [];
    const listener = await listen(env, 0, (request, respond) => {
      seen.push(request);
      const okResponse = { status: 200, contentType: 'text/plain; charset=utf-8', body: 'grüße\n' };
      if (request.path === '/later')
        env.clock.schedule(env.clock.monotonicMs() + 5, () => respond(okResponse));
      else respond(okResponse);
    });
    assert.ok(listener.port > 0);
    for (const path of ['/metrics', '/later']) {
      const response = await env.request(listener.port, 'GET', path);
      assert.equal(response?.status, 200);
      assert.equal(response?.contentType, 'text/plain; charset=utf-8');
      assert.equal(response?.body, 'grüße\n');
    }
    assert.deepEqual(seen, [
      { method: 'GET', path: '/metrics' },
      { method: 'GET', path: '/later' },
    ]);
    await close(env, listener);
    assert.equal(await env.request(listener.port, 'GET', '/'), null);
  });

  test(`${name} http: listening on a port in use fails`, async () => {
    const env = createEnv();
    const listener = await listen(env, 0, () => {});
    await assert.rejects(
      listen(env, listener.port, () => {}),
      { name: 'BrokerError', code: 'LISTEN_FAILED' },
    );
    await close(env, listener);
  });
}

async function listen(env: HttpEnv, port: number, handler: HttpHandler): Promise<HttpListener> {
  const results: [BrokerError | null, HttpListener | null][] = [];
  env.http.listen({ host: env.host, port, handler }, (error, listener) => results.push([error, listener]));
  assert.equal(results.length, 0, 'the callback is asynchronous');
  await env.waitUntil(() => results.length > 0, 'the listener');
  const [error, listener] = results[0] as [BrokerError | null, HttpListener | null];
  if (error !== null) throw error;
  return listener as HttpListener;
}

async function close(env: HttpEnv, listener: HttpListener): Promise<void> {
  let closed = false;
  listener.close(() => (closed = true));
  await env.waitUntil(() => closed, 'the listener to close');
}
