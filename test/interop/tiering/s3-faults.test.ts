/** The S3 store behind a faulty proxy. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { MAX_LISTED_KEYS } from '../../../src/io/object-store.ts';
import { pattern } from '../../conformance/support/conformance-env.ts';
import { openStore, realFiles, type TestStore } from '../../conformance/support/object-store-env.ts';
import { type Exchange, S3Proxy } from '../../harness/tiering/s3-proxy.ts';
import { S3_CREDENTIALS, type S3Server, startS3Server } from '../../harness/tiering/s3-servers.ts';
import { eventually } from '../../harness/wait.ts';

type Fault = (exchange: Exchange) => void;

interface Fixture {
  readonly server: S3Server;
  readonly proxy: S3Proxy;
  readonly store: TestStore;
}

const SMALL = pattern(300_000);
const LARGE = pattern(11 << 20);
const RANGE = { position: 100_000, lengthBytes: 1000 };
const RANGE_BYTES = SMALL.subarray(100_000, 101_000);
const RANGE_HEADERS = { 'content-range': 'bytes 100000-100999/300000' };
const COMPLETION = /^POST .*uploadId/;
const WAIT = { timeoutMs: 10_000 };

const stall: Fault = () => undefined;
const reset: Fault = ({ response }) => response.destroy();
const always = (fault: Fault): Fault[] => Array.from({ length: 100 }, () => fault);

function respond(status: number, body: string | Buffer, headers: Record<string, string> = {}): Fault {
  return ({ request, response }) =>
    request.resume().on('end', () => response.writeHead(status, headers).end(body));
}

function s3Error(status: number, code: string, headers: Record<string, string> = {}): Fault {
  const message = `<Message>${S3_CREDENTIALS.secretAccessKey}</Message>`;
  return respond(status, `<Error><Code>${code}</Code>${message}</Error>`, headers);
}

function listing(isTruncated: boolean, contents: string): Fault {
  const paging = `<IsTruncated>${isTruncated}</IsTruncated><NextContinuationToken>t</NextContinuationToken>`;
  return respond(200, `<ListBucketResult>${paging}${contents}</ListBucketResult>`);
}

/** Applies one fault to each of the next matching requests. Returns a live list of all that match. */
function inject(proxy: S3Proxy, filter: RegExp, faults: readonly Fault[]): IncomingMessage[] {
  const requests: IncomingMessage[] = [];
  proxy.handle = (exchange) => {
    const { request } = exchange;
    const fault = filter.test(`${request.method} ${request.url}`)
      ? faults[requests.push(request) - 1]
      : undefined;
    if (fault === undefined) exchange.forward();
    else fault(exchange);
  };
  return requests;
}

test('S3 store behind a faulty proxy', async (t) => {
  const server = await startS3Server(t, 'rclone');
  if (server === null) return;
  const proxy = await S3Proxy.start(server.endpoint);
  t.after(() => proxy.close());
  const store = openStore(t, server.storeConfig(proxy.endpoint), { timeouts: { stallMs: 500 } });
  await store.put('small', SMALL);
  await testRequests(t, { server, proxy, store: openStore(t, server.storeConfig(proxy.endpoint)) });
  for (const run of [testReads, testUploads]) await run(t, { server, proxy, store });
});

async function testRequests(t: TestContext, { server, proxy, store }: Fixture): Promise<void> {
  await t.test('the environment configures the store, and requests share a connection', async () => {
    Object.assign(process.env, server.environment(proxy.endpoint), { AWS_REGION: 'eu-north-1' });
    const config = { ...server.storeConfig(), endpoint: null, region: null, credentials: null };
    const other = openStore(t, { ...config, storageClass: 'STANDARD_IA' });
    const requests = inject(proxy, /./, []);
    await other.put('small', SMALL);
    await other.get('small', RANGE);
    await assert.rejects(other.get('missing'), { message: new RegExp(proxy.endpoint) });
    assert.equal(new Set(requests.map(({ socket }) => socket)).size, 1);
    const headers = requests[0]?.headers ?? {};
    assert.match(headers.authorization ?? '', /eu-north-1.*content-md5/);
    assert.equal(headers['content-md5'], createHash('md5').update(SMALL).digest('base64'));
    assert.equal(headers['x-amz-storage-class'], 'STANDARD_IA');
    assert.doesNotMatch(requests.flatMap(({ rawHeaders }) => rawHeaders).join(), /checksum|aws-chunked/i);
  });

  await t.test(
    'only transient errors are retried, and messages contain no text from the server',
    async () => {
      for (const [fault, code, attempts] of [
        [s3Error(503, 'SlowDown'), 'unavailable', 4],
        [s3Error(403, 'AccessDenied'), 'denied', 1],
        [respond(404, '<html>testsecret</html>'), 'unavailable', 1],
      ] as const) {
        const requests = inject(proxy, /./, always(fault));
        await assert.rejects(store.get('small'), { code, message: /^(?!.*testsecret).*remote\/small/s });
        assert.equal(requests.length, attempts);
      }
    },
  );

  await t.test('a web page is neither an empty listing nor a successful upload', async () => {
    inject(proxy, /./, always(respond(200, '<html><body>Welcome</body></html>')));
    const calls = [store.list(''), store.put('page', SMALL)];
    await Promise.all(calls.map((call) => assert.rejects(call, /is this an S3 endpoint/)));
  });

  await t.test('a listing continues after an empty page', async () => {
    inject(proxy, /./, [listing(true, ''), listing(false, '<Contents><Key>key</Key></Contents>')]);
    assert.deepEqual(await store.list(''), ['key']);
  });

  await t.test('a server that lists in order skips keys itself', async () => {
    const keys = Array.from({ length: MAX_LISTED_KEYS }, (_, index) => String(10_000 + index));
    const contents = keys.map((key) => `<Contents><Key>${key}</Key></Contents>`).join('');
    const requests = inject(proxy, /./, [listing(true, contents), listing(false, '')]);
    assert.deepEqual(await store.list(''), keys);
    assert.deepEqual(await store.list('', keys.at(-1)), []);
    assert.match(requests[1]?.url ?? '', /start-after=10999/);
  });

  await t.test('a stalled request is retried on a new connection', async () => {
    const earlier = inject(proxy, /./, []);
    await Promise.all([1, 2, 3].map(() => store.get('small')));
    const requests = inject(proxy, /./, [stall]);
    assert.deepEqual(await store.get('small'), SMALL);
    assert.ok(earlier.every(({ socket }) => socket !== requests.at(-1)?.socket));
  });

  await t.test('requests to a frozen server time out', async (subtest) => {
    const other = openStore(t, server.storeConfig(), { timeouts: { stallMs: 10 } });
    server.freeze();
    subtest.after(() => server.thaw());
    const calls = [other.get('small'), other.put('frozen', LARGE.subarray(0, 5 << 20)), other.list('')];
    await Promise.all(
      calls.map((call) => assert.rejects(call, { code: 'unavailable', message: /timed out/ })),
    );
  });

  await t.test("the bucket's region is used after one redirect", async () => {
    const requests = inject(proxy, /./, [
      s3Error(301, 'PermanentRedirect', { 'x-amz-bucket-region': 'eu-west-3' }),
    ]);
    await store.put('redirected', LARGE.subarray(0, 1 << 20));
    await store.delete('redirected');
    const regions = requests.map(({ headers }) => headers.authorization?.split('/')[2]);
    assert.deepEqual([regions[0], ...new Set(regions.slice(1))], ['us-east-1', 'eu-west-3']);
  });
}

async function testReads(t: TestContext, { proxy, store }: Fixture): Promise<void> {
  const head = RANGE_BYTES.subarray(0, 400);
  const start = ({ response }: Exchange, then?: () => void): unknown =>
    response.writeHead(206, { ...RANGE_HEADERS, 'content-length': 1000 }).write(head, then);
  const faults: Record<string, Fault> = {
    stalls: (exchange) => start(exchange),
    'is interrupted': (exchange) => start(exchange, () => reset(exchange)),
    'is short': respond(206, head, RANGE_HEADERS),
    'ignores the range': respond(200, SMALL),
    'has another range': respond(206, Buffer.alloc(1000), { 'content-range': 'bytes 100001-101000/300000' }),
  };
  const files = realFiles(t);
  for (const [name, fault] of Object.entries(faults)) {
    await t.test(`a download is exact after a body that ${name}`, async () => {
      const expected = Buffer.alloc(SMALL.length);
      const { path } = files.createFile(expected);
      inject(proxy, /./, [fault]);
      await store.download('small', { path, ...RANGE });
      RANGE_BYTES.copy(expected, RANGE.position);
      assert.ok(expected.equals(files.readFile(path)));
    });
  }

  await t.test('the size of a short object is found even if the server omits it', async () => {
    inject(proxy, /./, [respond(206, SMALL.subarray(-1), { 'content-range': 'bytes 299999-299999/*' })]);
    const acrossEnd = store.get('small', { position: SMALL.length - 1, lengthBytes: 2 });
    await assert.rejects(acrossEnd, { code: 'truncated', objectBytes: SMALL.length });
  });

  await t.test('a body that trickles is abandoned', async () => {
    const trickle: Fault = ({ response }) => {
      response.writeHead(200, { 'content-length': 200 });
      const timer = setInterval(() => response.write('x'), 50);
      response.on('close', () => clearInterval(timer));
    };
    inject(proxy, /./, [trickle]);
    assert.ok(SMALL.equals(await store.get('small')));
  });

  await t.test('an interrupted body is not taken for the entire object', async () => {
    inject(proxy, /./, [
      ({ response }) =>
        response.writeHead(200, { 'content-length': 1000 }).write(head, () => response.destroy()),
    ]);
    assert.deepEqual(await store.get('small'), SMALL);
  });
}

async function testUploads(t: TestContext, { server, proxy, store }: Fixture): Promise<void> {
  const file = realFiles(t).createFile(LARGE);
  const loseResponse: Fault = (exchange) => exchange.forward(() => reset(exchange));
  const cases: [string, RegExp, Fault[]][] = [
    ['failed parts', /partNumber=2/, [s3Error(500, 'InternalError'), reset, s3Error(400, 'BadDigest')]],
    ['an early response', /partNumber=1/, [({ response }) => response.writeHead(503).end()]],
    ['a stalled part', /partNumber=1/, [stall]],
    ['an error inside HTTP 200', COMPLETION, [s3Error(200, 'InternalError')]],
    ['a lost completion response', COMPLETION, [loseResponse]],
  ];
  for (const [name, filter, faults] of cases) {
    await t.test(`a multipart upload survives ${name}`, async () => {
      const requests = inject(proxy, filter, faults);
      await store.put(name, file);
      assert.ok(requests.length > faults.length);
      assert.ok(LARGE.equals(await store.get(name)));
    });
  }

  await t.test('a failed upload is aborted', async () => {
    for (const [filter, status, code] of [
      [/partNumber=2/, 403, 'AccessDenied'],
      [COMPLETION, 200, 'InternalError'],
    ] as const) {
      inject(proxy, filter, always(s3Error(status, code)));
      await assert.rejects(store.put('aborted', file), new RegExp(code));
      assert.ok(!(await server.partialUploads()).includes('aborted'));
      assert.deepEqual(await store.list('aborted'), []);
    }
  });

  await t.test(
    'stalled uploads hold a bounded number of parts, delay no read and can be canceled',
    async () => {
      const other = openStore(t, server.storeConfig(proxy.endpoint), { timeouts: { stallMs: 60_000 } });
      const countUploads = async (): Promise<number> =>
        (await server.partialUploads()).filter((key) => key.startsWith('stalled')).length;
      const parts = inject(proxy, /partNumber/, always(stall));
      const cancelers = Array.from({ length: 10 }, (_, index) =>
        other.port.put(`stalled${index}`, file, () => undefined),
      );
      await eventually(
        'all uploads start',
        async () => parts.length >= 9 && (await countUploads()) === 10,
        WAIT,
      );
      assert.deepEqual(await other.get('small', RANGE), RANGE_BYTES);
      assert.equal(parts.length, 9);
      for (const cancel of cancelers) cancel();
      await eventually('all uploads are aborted', async () => (await countUploads()) === 0, WAIT);
    },
  );
}
