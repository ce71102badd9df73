import assert from 'node:assert/strict';
import test from 'node:test';
import type { BrokerError } from '../../../src/base/broker-error.ts';
import type { HttpHandler, HttpListener, HttpResponse, HttpServer } from '../../../src/io/http.ts';
import type { World } from '../support/world.ts';

/** An `HttpServer` implementation under test, with a matching client. */
export interface HttpWorld extends World {
  readonly http: HttpServer;
  readonly host: string;
  /** Returns null if the server is unreachable. */
  request(port: number, method: string, path: string): Promise<HttpResponse | null>;
}

/** Conformance tests for `HttpServer` implementations. */
export function httpSuite(name: string, makeWorld: () => HttpWorld): void {
  test(`${name} http: a request reaches the handler, and the client receives its response`, async () => {
    const world = makeWorld();
    const seen: unknown[] = [];
    const listener = await listen(world, 0, (request, respond) => {
      seen.push(request);
      const okResponse = { status: 200, contentType: 'text/plain; charset=utf-8', body: 'grüße\n' };
      if (request.path === '/later')
        world.clock.schedule(world.clock.monotonicMs() + 5, () => respond(okResponse));
      else respond(okResponse);
    });
    assert.ok(listener.port > 0);
    for (const path of ['/metrics', '/later']) {
      const response = await world.request(listener.port, 'GET', path);
      assert.equal(response?.status, 200);
      assert.equal(response?.contentType, 'text/plain; charset=utf-8');
      assert.equal(response?.body, 'grüße\n');
    }
    assert.deepEqual(seen, [
      { method: 'GET', path: '/metrics' },
      { method: 'GET', path: '/later' },
    ]);
    await close(world, listener);
    assert.equal(await world.request(listener.port, 'GET', '/'), null);
  });

  test(`${name} http: listening on a port in use fails`, async () => {
    const world = makeWorld();
    const listener = await listen(world, 0, () => {});
    await assert.rejects(
      listen(world, listener.port, () => {}),
      { name: 'BrokerError', code: 'LISTEN_FAILED' },
    );
    await close(world, listener);
  });
}

async function listen(world: HttpWorld, port: number, handler: HttpHandler): Promise<HttpListener> {
  const results: [BrokerError | null, HttpListener | null][] = [];
  world.http.listen({ host: world.host, port, handler }, (error, listener) =>
    results.push([error, listener]),
  );
  assert.equal(results.length, 0, 'the callback is asynchronous');
  await world.until(() => results.length > 0, 'the listener');
  const [error, listener] = results[0] as [BrokerError | null, HttpListener | null];
  if (error !== null) throw error;
  return listener as HttpListener;
}

async function close(world: HttpWorld, listener: HttpListener): Promise<void> {
  let closed = false;
  listener.close(() => (closed = true));
  await world.until(() => closed, 'the listener to close');
}
