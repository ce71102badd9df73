// Sends malformed input over raw sockets. The broker must close the offending connection without affecting
// others.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { Random } from '../../../src/base/random.ts';
import { ZERO_UUID } from '../../../src/base/uuid.ts';
import { FETCH, METADATA, PRODUCE } from '../../../src/client/apis.ts';
import type { Call } from '../../../src/client/call.ts';
import { PortableCompute } from '../../../src/io/node/portable/compute.ts';
import { buildBatch } from '../../../src/records/builder.ts';
import { ApiKey } from '../../../src/protocol/api-keys.ts';
import { apiVersionsRequest, frame, RawConnection, request } from '../../harness/clients/raw-connection.ts';
import { startTarget, type Target, TARGET_IS_KAFKA } from '../../harness/brokers/interop-target.ts';
import { freePort } from '../../harness/temporary.ts';
import { eventually, sleep } from '../../harness/wait.ts';

const MAX_FRAME_BYTES = 1_048_576;
const RESPONSE_TIMEOUT_MS = 60_000;

function int32(value: number): Buffer {
  const out = Buffer.alloc(4);
  out.writeInt32BE(value);
  return out;
}

/** Inputs that must cause the broker to close the connection. */
const MALFORMED_INPUTS: readonly (readonly [string, Buffer])[] = [
  ['a negative frame size', int32(-1)],
  ['a frame one byte over the limit', int32(MAX_FRAME_BYTES + 1)],
  ['the maximum int32 frame size', int32(0x7fffffff)],
  ['an empty frame', int32(0)],
  ['a frame shorter than a header', frame(Buffer.from([0, 18, 0]))],
  ['HTTP', Buffer.from('GET /metrics HTTP/1.1\r\nHost: broker\r\n\r\n')],
  ['TLS', Buffer.from('16030100c8010000c40303', 'hex')],
  ['an unknown API key', frame(request(9_999, 0, 1, Buffer.alloc(0)))],
  ['a removed API', frame(request(4, 0, 1, Buffer.alloc(0)))],
  ['a negative API key', frame(request(-1, 0, 1, Buffer.alloc(0)))],
  ['a version above the maximum', frame(request(METADATA.key, METADATA.maxVersion + 1, 1, Buffer.alloc(8)))],
  ['a negative version', frame(request(METADATA.key, -1, 1, Buffer.alloc(8)))],
  ['a truncated body', frame(request(METADATA.key, 1, 1, Buffer.from([0, 0, 0, 2, 0, 1, 0x61])))],
  ['an array length that exceeds the frame', frame(request(METADATA.key, 1, 1, int32(0x7fffffff)))],
  ['a negative string length', frame(request(METADATA.key, 1, 1, Buffer.from([0, 0, 0, 1, 0xff, 0xf0])))],
  ['a client ID length that exceeds the frame', frame(Buffer.from([0, 18, 0, 0, 0, 0, 0, 1, 0x7f, 0xff]))],
];

/** Opens an unrelated connection and returns a function that asserts it is still served. */
async function openControlConnection(t: TestContext, target: Target): Promise<() => Promise<void>> {
  const connection = await RawConnection.open(target.process.port);
  t.after(() => connection.close());
  let correlationId = 0;
  return async () => {
    connection.writeFrame(apiVersionsRequest(++correlationId));
    const response = await connection.readFrame(RESPONSE_TIMEOUT_MS);
    assert.equal(response.readInt32BE(0), correlationId);
    assert.equal(response.readInt16BE(4), 0);
  };
}

test('a malformed frame closes only the connection that sent it', async (t) => {
  const adminPort = await freePort();
  const target = await startTarget(t, {
    'socket.request.max.bytes': String(MAX_FRAME_BYTES),
    ...(TARGET_IS_KAFKA ? {} : { 'odradek.admin.port': String(adminPort) }),
  });
  const assertUnaffected = await openControlConnection(t, target);

  const linesBefore = target.process.lines.length;
  for (const [name, bytes] of MALFORMED_INPUTS) {
    await t.test(name, async () => {
      const connection = await RawConnection.open(target.process.port);
      connection.write(bytes);
      assert.ok(await connection.waitForClose(RESPONSE_TIMEOUT_MS), 'the connection must be closed');
      await assertUnaffected();
    });
  }
  // Each input may log at most one line. The exact count cannot be checked, because a line may arrive after
  // its connection has closed.
  const logged = target.process.lines.slice(linesBefore);
  if (!TARGET_IS_KAFKA) assert.ok(logged.length <= MALFORMED_INPUTS.length, logged.join('\n'));
  await t.test('an unsupported ApiVersions version gets a response with the supported range', () =>
    checkUnsupportedApiVersions(target),
  );
  await t.test('trailing bytes after a request are ignored and counted', async () => {
    await checkTrailingBytes(target);
    // Three requests with ten trailing bytes each.
    if (!TARGET_IS_KAFKA) assert.equal(await metric(adminPort, 'trailing_bytes_total'), 30);
  });
  await t.test('a frame that arrives one byte at a time is handled normally', async () => {
    await checkByteByByteFrame(target);
    await assertUnaffected();
  });
  await t.test('a size prefix alone does not allocate the frame buffer', () =>
    checkSizePrefixMemory(target, assertUnaffected),
  );
  await t.test('randomly corrupted requests never cause a handler failure', async () => {
    await sendCorruptRequests(target);
    await assertUnaffected();
    if (!TARGET_IS_KAFKA) assert.equal(await metric(adminPort, 'handler_failures_total'), 0);
  });
});

async function checkUnsupportedApiVersions(target: Target): Promise<void> {
  const connection = await RawConnection.open(target.process.port);
  connection.writeFrame(request(ApiKey.API_VERSIONS, 99, 5, Buffer.from([0])));
  const response = await connection.readFrame(RESPONSE_TIMEOUT_MS);
  // Correlation ID 5, UNSUPPORTED_VERSION, and one entry: the versions of ApiVersions.
  const maxVersion = TARGET_IS_KAFKA ? '0004' : '0005';
  assert.equal(response.toString('hex'), '00000005' + '0023' + '00000001' + '0012' + '0000' + maxVersion);
  connection.writeFrame(apiVersionsRequest(6));
  assert.equal((await connection.readFrame(RESPONSE_TIMEOUT_MS)).readInt32BE(0), 6);
  connection.close();
}

async function checkTrailingBytes(target: Target): Promise<void> {
  const connection = await RawConnection.open(target.process.port);
  for (let i = 1; i <= 3; i++) {
    connection.writeFrame(request(ApiKey.API_VERSIONS, 0, i, Buffer.alloc(10, 0xab)));
    assert.equal((await connection.readFrame(RESPONSE_TIMEOUT_MS)).readInt32BE(0), i);
  }
  connection.close();
}

async function checkByteByByteFrame(target: Target): Promise<void> {
  const connection = await RawConnection.open(target.process.port);
  for (const byte of frame(apiVersionsRequest(77))) {
    connection.write(Buffer.from([byte]));
    await sleep(5);
  }
  assert.equal((await connection.readFrame(RESPONSE_TIMEOUT_MS)).readInt32BE(0), 77);
  connection.close();
}

async function checkSizePrefixMemory(target: Target, assertUnaffected: () => Promise<void>): Promise<void> {
  const before = residentBytes(target.process.pid);
  const connections = await Promise.all(
    Array.from({ length: 200 }, () => RawConnection.open(target.process.port)),
  );
  for (const connection of connections)
    connection.write(Buffer.concat([int32(MAX_FRAME_BYTES), Buffer.alloc(64)]));
  await sleep(500);
  await assertUnaffected();
  const growthBytes = residentBytes(target.process.pid) - before;
  // The announced frame sizes add up to 200 MiB.
  if (!TARGET_IS_KAFKA) assert.ok(growthBytes < 40 * 1024 * 1024, `${growthBytes} bytes`);
  for (const connection of connections) connection.close();
}

/** Sends randomly corrupted copies of valid requests, each on a separate connection. */
async function sendCorruptRequests(target: Target): Promise<void> {
  const random = new Random(20_260_101);
  const encoded = <Q>(call: Call<Q, unknown>, version: number, body: Q) =>
    Buffer.concat(call.encode(version, 1, 'raw', body) as Buffer[]);
  const batch = buildBatch(
    { records: [{ key: null, value: Buffer.from('v'), timestampMs: 1 }] },
    new PortableCompute(),
  );
  const valid = [
    encoded(METADATA, 1, { topics: [{ name: 'a' }, { name: 'b' }] }),
    encoded(METADATA, 12, { topics: [{ name: 'a' }] }),
    encoded(PRODUCE, 12, {
      acks: -1,
      timeoutMs: 10,
      topicData: [{ name: 'a', partitionData: [{ index: 0, records: batch }] }],
    }),
    encoded(FETCH, 16, {
      maxWaitMs: 1,
      minBytes: 0,
      topics: [{ topicId: ZERO_UUID, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }],
    }),
  ];
  for (let round = 0; round < 40; round++) {
    await Promise.all(
      valid.map(async (bytes) => {
        const corrupted = Buffer.from(bytes);
        // Leave the size, API key and version intact so that the corruption reaches a decoder or handler.
        for (let i = random.between(1, 4); i > 0; i--)
          corrupted[random.between(8, corrupted.length - 1)] = random.below(256);
        const connection = await RawConnection.open(target.process.port);
        connection.write(corrupted);
        await Promise.race([connection.readFrame(300).catch(() => null), connection.waitForClose(300)]);
        connection.close();
      }),
    );
  }
}

function residentBytes(pid: number): number {
  const match = /^VmRSS:\s+(\d+) kB$/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'));
  return Number(match?.[1]) * 1024;
}

/** Returns the sum over all labels of the metric whose name ends with `name`. */
async function metric(adminPort: number, name: string): Promise<number> {
  return await eventually(
    `/metrics has ${name}`,
    async () => {
      const response = await fetch(`http://127.0.0.1:${adminPort}/metrics`);
      const lines = (await response.text()).split('\n').filter((line) => !line.startsWith('#'));
      const found = lines.filter((line) => new RegExp(`^\\w*${name}[ {]`).test(line));
      return found.length === 0 ? null : found.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
    },
    { timeoutMs: 5_000 },
  );
}
