import assert from 'node:assert/strict';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { certificateFor, tlsClient } from '../../../test/harness/security/tls.ts';
import { TlsConnector } from './tls/connector.ts';
import { nodeResources } from './resources.ts';

test('an HTTPS request to the default port has no port in its Host header', async (t) => {
  const { key, certificate } = certificateFor('provider');
  const server = createServer({ key, cert: certificate }, ({ headers }, response) =>
    response.end(headers.host),
  );
  await new Promise<void>((listening) => server.listen(0, '127.0.0.1', listening));
  t.after(() => server.close());
  // A test cannot bind port 443, so the connection is redirected.
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const socket = new TlsConnector().connect(tlsClient(), address);
  t.mock.method(TlsConnector.prototype, 'connect', () => socket);
  const timeouts = { connectTimeoutMs: 30_000, readTimeoutMs: 30_000, retryBackoffMs: 0, maxRetryMs: 0 };
  const request = { url: 'https://localhost/keys', form: null, authorization: null, tls: null, ...timeouts };
  const response = await new Promise((done) => nodeResources.read(request, done));
  assert.deepEqual(response, { status: 200, text: 'localhost' });
});
