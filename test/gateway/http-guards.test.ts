import assert from 'node:assert/strict';
import { type IncomingHttpHeaders, request } from 'node:http';
import { after, before, test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { startTestGateway, type TestGateway } from '../harness/gateway/in-process.ts';

let broker: Broker;
let gateway: TestGateway;

before(async () => {
  broker = await Broker.start();
  gateway = await startTestGateway({
    bootstrap: broker.bootstrapServers,
    schemaRegistry: true,
    pathPrefix: '/kafka',
    overrides: { allowedHosts: ['Console.Example'] },
  });
});
after(async () => {
  await gateway.close();
  await broker.close();
});

/** Unlike `fetch`, this can set Host and the headers that browsers reserve. */
function send(
  url: string,
  options: { method?: string; headers?: Record<string, string>; body?: string | Buffer } = {},
): Promise<{ status: number; headers: IncomingHttpHeaders; text: string }> {
  return new Promise((resolve, reject) => {
    request(
      url,
      { method: options.method ?? 'GET', headers: options.headers ?? {}, agent: false },
      (response) => {
        void response
          .toArray()
          .then(
            (chunks) =>
              resolve({ status: response.statusCode ?? 0, headers: response.headers, text: chunks.join('') }),
            reject,
          );
      },
    )
      .on('error', reject)
      .end(options.body);
  });
}

const JSON_TYPE = { 'content-type': 'application/json' };

test('both servers reject a Host that could come from DNS rebinding', async () => {
  for (const url of [gateway.url, `${gateway.url}api/v1/session`, `${gateway.registryUrl}/subjects`]) {
    for (const host of ['localhost:1', 'app.localhost', '192.0.2.1:80', '[::1]:80', 'console.example:443'])
      assert.equal((await send(url, { headers: { host } })).status, 200, host);
    for (const host of ['other.example', 'localhost.other.example', '127.0.0.1.other.example'])
      assert.equal((await send(url, { headers: { host } })).status, 403, host);
  }
});

test('both servers reject requests that another site makes through a browser', async () => {
  for (const url of [`${gateway.url}api/v1/session`, `${gateway.registryUrl}/subjects`]) {
    const { origin } = new URL(url);
    const statusWith = async (headers: Record<string, string>) => (await send(url, { headers })).status;
    assert.equal(await statusWith({ origin }), 200);
    // A proxy may rewrite Host, but the browser's own verdict still holds.
    assert.equal(await statusWith({ origin: 'https://proxy.example', 'sec-fetch-site': 'same-origin' }), 200);
    for (const other of ['http://other.example', 'http://127.0.0.1:1', 'null'])
      assert.equal(await statusWith({ origin: other }), 403, other);
    for (const site of ['cross-site', 'same-site'])
      assert.equal(await statusWith({ 'sec-fetch-site': site }), 403);
  }
});

test('a doubled slash after the console URL reaches the API and its guards', async () => {
  const url = `${gateway.url}/api/v1/session`;
  assert.match((await send(url)).text, /^\{.*"signedIn"/);
  assert.equal((await send(url, { headers: { host: 'other.example' } })).status, 403);
  assert.equal(
    (await send(url, { method: 'DELETE', headers: { origin: 'http://other.example' } })).status,
    403,
  );
});

test('a percent-encoded path does not bypass the origin check', async () => {
  const response = await send(`${gateway.url}%61pi/v1/session`, {
    headers: { origin: 'http://other.example' },
  });
  assert.equal(response.status, 403);
});

test('other sites can link to a page, which has a strict policy and a base for the path prefix', async () => {
  const page = await send(`${gateway.url}topics/orders`, { headers: { 'sec-fetch-site': 'cross-site' } });
  assert.equal(page.status, 200);
  assert.match(page.text, /<base href="\/kafka\/">/);
  const policy = String(page.headers['content-security-policy']);
  assert.match(policy, /default-src 'none'.*frame-ancestors 'none'/);
  assert.doesNotMatch(policy, /unsafe|\*/);
});

test('the root redirects to the path prefix, and nothing is served outside it', async () => {
  const { origin } = new URL(gateway.url);
  for (const path of ['/', '/kafka']) assert.equal((await send(origin + path)).headers.location, '/kafka/');
  for (const path of ['/api/v1/session', '/kafkaesque', '/kafka/api/v1/unknown'])
    assert.equal((await send(origin + path)).status, 404, path);
});

test('a browser can revalidate its copy of the application', async () => {
  const { headers } = await send(`${gateway.url}app.js`);
  assert.match(String(headers['content-type']), /javascript/);
  const revalidated = await send(`${gateway.url}app.js`, {
    headers: { 'if-none-match': String(headers.etag) },
  });
  assert.equal(revalidated.status, 304);
});

test('bad input gets a 4xx that names the problem', async () => {
  const url = `${gateway.url}api/v1/topics`;
  const post = (body: string | Buffer, headers: Record<string, string> = JSON_TYPE) =>
    send(url, { method: 'POST', headers, body });
  const large = JSON.stringify({ name: 'x'.repeat(1_100_000) });
  const keepAlive = { ...JSON_TYPE, connection: 'keep-alive' };
  for (const [response, status, message] of [
    [await post('{}', { 'content-type': 'text/plain' }), 415, /application\/json/],
    [await post('{"name":'), 400, /not valid JSON/],
    [await post(Buffer.from('"\xff"', 'latin1')), 400, /UTF-8/],
    [await post('{"name":7}'), 400, /name: .*string/],
    [await post(large, keepAlive), 413, /1048576 bytes/],
    [await post(large, { ...keepAlive, 'transfer-encoding': 'chunked' }), 413, /1048576 bytes/],
    [await send(`${url}?misspelled=1`), 400, /Unknown query parameter "misspelled"/],
    [await send(url, { method: 'PUT' }), 405, /GET/],
  ] as const) {
    assert.equal(response.status, status, response.text);
    assert.match(JSON.parse(response.text).error.message, message);
  }
});

test('read-only mode rejects every route that is not declared read-only', async (t) => {
  const readOnly = await startTestGateway({ bootstrap: broker.bootstrapServers, readOnly: true });
  t.after(() => readOnly.close());
  const { body: description } = await readOnly.api('GET', '/openapi.json');
  const allowed: string[] = [];
  for (const [path, operations] of Object.entries<Record<string, { operationId: string }>>(description.paths))
    for (const [method, { operationId }] of Object.entries(operations)) {
      if (method === 'get') continue;
      const { body } = await readOnly.api(method.toUpperCase(), path.replace(/\{\w+\}/g, '0'), {});
      if (body.error?.code !== 'READ_ONLY') allowed.push(operationId);
    }
  assert.deepEqual(allowed.sort(), [
    'checkPlacement',
    'checkSchemaCompatibility',
    'checkTopicChange',
    'exportRecordsWithBody',
    'listCompatibilityLevels',
    'planReassignment',
    'previewCutover',
    'previewDrain',
    'previewOffsetReset',
    'previewReplay',
    'previewSkip',
    'queryRecords',
    'searchRecordsWithBody',
    'signIn',
    'signOut',
    'stopStream',
    'tailRecordsWithBody',
  ]);
});
