import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs, { readdirSync, readlinkSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '../../../base/random.ts';
import type { FileRange } from '../../disk.ts';
import type { SendPart } from '../../network.ts';
import {
  addonOrSkip,
  connectClient,
  createFile,
  framed,
  hasStrace,
  runUnderStrace,
  startServer,
  Recorder,
  waitUntil,
} from '../../testing/network-fixture.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';

const { binding, skip } = addonOrSkip();

/** Wraps a range to count its `release` calls. */
function countReleases(range: FileRange, released: { count: number }): FileRange {
  const release = range.release.bind(range);
  range.release = () => {
    released.count++;
    release();
  };
  return range;
}

/** Creates a range without a descriptor, like those of other disk implementations. */
function rangeWithoutDescriptor(bytes: Buffer, released: { count: number }, failAt = Infinity): FileRange {
  return {
    path: '/elsewhere',
    position: 0,
    lengthBytes: bytes.length,
    trailingZeroBytes: 0,
    revoked: false,
    retain: () => {},
    release: () => {
      released.count++;
    },
    released: false,
    onRevoked: () => {},
    read: (target, targetStart, offset, lengthBytes) => {
      if (offset + lengthBytes > failAt) throw new Error('EIO');
      bytes.copy(target, targetStart, offset, offset + lengthBytes);
    },
  };
}

test('sends buffers and file ranges of all sizes in order', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const content = pattern(3_000_000, 5);
  const file = await createFile(t, content);
  const random = new Random(21);
  const client = await connectClient(t, port);
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  const [connection] = recorder.opened as [number];
  const released = { count: 0 };
  const expected: Buffer[] = [];
  let ranges = 0;
  for (let i = 0; i < 40; i++) {
    const parts: SendPart[] = [];
    for (let part = random.between(1, 6); part > 0; part--) {
      const length = random.pick([1, 10, 4096, 4097, 8192, 8193, 50_000, 300_000, 1_500_000]);
      const start = random.below(content.length - length);
      expected.push(content.subarray(start, start + length));
      if (random.chance(0.5)) {
        parts.push(Buffer.from(content.subarray(start, start + length)));
      } else {
        parts.push(countReleases(file.lease(start, length), released));
        ranges++;
      }
    }
    parts.push(Buffer.alloc(0));
    network.send(connection, parts);
    if (random.chance(0.3)) await sleep(1);
  }
  const expectedBytes = Buffer.concat(expected);
  await waitUntil(() => client.receivedBytes === expectedBytes.length, 'all bytes');
  assert.ok(client.received.equals(expectedBytes));
  await waitUntil(() => released.count === ranges, 'all ranges to be released');
  assert.equal(network.unsentBytes(connection), 0);
});

test('a slow reader receives everything, with unsent bytes reported and onDrain called once', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const content = pattern(8 << 20, 1);
  const file = await createFile(t, content);
  const client = await connectClient(t, port);
  client.socket.pause();
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  const [connection] = recorder.opened as [number];
  const released = { count: 0 };
  const header = Buffer.from('header');
  const large = pattern(200_000, 9);
  let unsent = 0;
  for (let i = 0; i < 4; i++)
    unsent = network.send(connection, [
      header,
      countReleases(file.lease(0, content.length), released),
      large,
    ]);
  assert.ok(unsent > 8 << 20, `only ${unsent} bytes were reported as unsent`);
  await sleep(30);
  assert.ok(network.unsentBytes(connection) > 8 << 20);
  assert.equal(recorder.drained.length, 0);
  client.socket.resume();
  const expected = Buffer.concat(Array.from({ length: 4 }, () => [header, content, large]).flat());
  await waitUntil(() => client.receivedBytes === expected.length, 'all bytes');
  assert.ok(client.received.equals(expected));
  await waitUntil(() => recorder.drained.length === 1, 'onDrain');
  assert.equal(released.count, 4);
  assert.equal(network.unsentBytes(connection), 0);
  network.send(connection, [Buffer.from('small')]);
  await waitUntil(() => client.receivedBytes === expected.length + 5, 'the last bytes');
  await sleep(5);
  assert.equal(recorder.drained.length, 1, 'a send that completes immediately does not trigger onDrain');
});

test('a progress event does not override a newer result from a handler in the same wakeup', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port, limits } = startServer(t, binding);
  const [range, trailer] = [pattern(200_000), pattern(70_000)];
  const file = await createFile(t, range);
  const client = await connectClient(t, port);
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  const [connection] = recorder.opened as [number];
  network.prioritize(connection);
  network.setCredits(connection, 1);
  // The range takes three chunks. The second is sent in the wakeup that accepts the new connection, whose
  // handler then flushes the rest.
  recorder.onFrameHook = () => {
    network.send(connection, [file.lease(0, range.length)]);
    network.connect({ host: '127.0.0.1', port, limits, handler: new Recorder() });
  };
  recorder.onOpenHook = () => network.send(connection, [trailer]);
  client.socket.write(framed('request'));
  await waitUntil(() => client.receivedBytes === range.length + trailer.length, 'all bytes');
  assert.equal(network.unsentBytes(connection), 0);
});

test('sending a long range does not delay responses on other connections', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const file = await createFile(t, pattern(16 << 20));
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1000);
  const bulkClient = await connectClient(t, port);
  const smallClient = await connectClient(t, port);
  await waitUntil(() => recorder.opened.length === 2, 'both connections');
  recorder.onFrameHook = (connection) => network.send(connection, [framed('response')]);
  for (let i = 0; i < 8; i++) network.send(recorder.opened[0] as number, [file.lease(0, 16 << 20)]);
  let responses = 0;
  while (bulkClient.receivedBytes < 8 * (16 << 20)) {
    smallClient.socket.write(framed('request'));
    responses++;
    await waitUntil(() => smallClient.receivedBytes === responses * framed('response').length, 'a response');
    await sleep(0);
  }
  assert.ok(responses >= 10, `only ${responses} responses were sent during the transfer`);
});

test('limits the bytes sent per event loop iteration, but does not defer the start of a small response', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const file = await createFile(t, pattern(1_000_000));
  const clients = await Promise.all(Array.from({ length: 31 }, () => connectClient(t, port)));
  await waitUntil(() => recorder.opened.length === 31, 'the connections');
  const readers = recorder.opened.slice(0, 30);
  for (const connection of readers) network.send(connection, [file.lease(0, 1_000_000)]);
  const unsent = readers.reduce((bytes, connection) => bytes + network.unsentBytes(connection), 0);
  assert.ok(unsent >= 20_000_000, `only ${unsent} bytes were deferred to later iterations`);
  const small = recorder.opened[30] as number;
  network.send(small, [pattern(60_000), pattern(10_000)]);
  assert.ok(
    network.unsentBytes(small) <= 10_000,
    'at least the first part of the small response is sent immediately',
  );
  await waitUntil(
    () => clients.reduce((bytes, client) => bytes + client.receivedBytes, 0) === 30_070_000,
    'all bytes',
  );
});

test('a range that extends past the end of its file closes the connection with reason range', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const file = await createFile(t, pattern(1 << 20));
  await connectClient(t, port);
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  const released = { count: 0 };
  const range = countReleases(file.lease(0, 1 << 20), released);
  fs.truncateSync(file.path, 500_000); // bypasses NodeDisk
  network.send(recorder.opened[0] as number, [Buffer.from('header'), range]);
  await waitUntil(() => recorder.closed.length === 1, 'the connection to close');
  assert.equal(recorder.closed[0]?.reason, 'range');
  assert.equal(released.count, 1);
});

test('truncating a range that is being sent resets the connection before the file shrinks', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const file = await createFile(t, pattern(16 << 20));
  const client = await connectClient(t, port);
  client.socket.pause();
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  const [connection] = recorder.opened as [number];
  const released = { count: 0 };
  network.send(connection, [countReleases(file.lease(0, 16 << 20), released), Buffer.from('trailer')]);
  await sleep(10);
  file.truncate(100);
  assert.equal(network.send(connection, [Buffer.from('more')]), 0, 'further sends are dropped');
  await waitUntil(() => recorder.closed.length === 1, 'the connection to close');
  assert.equal(recorder.closed[0]?.reason, 'range');
  assert.equal(released.count, 1);
  client.socket.resume();
  await waitUntil(() => client.ended, 'the reset');
  assert.equal(client.error, 'ECONNRESET');
});

test('does not send a range that is already revoked', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const file = await createFile(t, pattern(1000));
  const client = await connectClient(t, port);
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  const released = { count: 0 };
  const [revoked, good] = [
    countReleases(file.lease(500, 500), released),
    countReleases(file.lease(0, 100), released),
  ];
  file.truncate(600);
  network.send(recorder.opened[0] as number, [Buffer.from('header'), revoked, good]);
  await waitUntil(() => recorder.closed.length === 1, 'the connection to close');
  assert.equal(recorder.closed[0]?.reason, 'range');
  assert.equal(released.count, 2);
  assert.equal(client.receivedBytes, 0);
});

test('ranges without a descriptor are read in chunks, and later parts stay in order', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const content = pattern(5_000_000, 3);
  const file = await createFile(t, content);
  const client = await connectClient(t, port);
  client.socket.pause();
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  const [connection] = recorder.opened as [number];
  const released = { count: 0 };
  const parts = [
    Buffer.from('one'),
    rangeWithoutDescriptor(content, released),
    countReleases(file.lease(0, 2_000_000), released),
    Buffer.from('two'),
  ];
  assert.ok(network.send(connection, parts) >= 7_000_000 - 300_000);
  network.send(connection, [rangeWithoutDescriptor(content, released), Buffer.from('end')]);
  network.close(connection, 'drain');
  await sleep(10);
  client.socket.resume();
  const expected = Buffer.concat([
    Buffer.from('one'),
    content,
    content.subarray(0, 2_000_000),
    Buffer.from('two'),
    content,
    Buffer.from('end'),
  ]);
  await waitUntil(() => client.ended, 'the end of the stream');
  assert.ok(client.received.equals(expected));
  assert.equal(released.count, 3);
  assert.equal(recorder.closed[0]?.reason, 'local');
});

test('an unreadable range without a descriptor closes the connection', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  await connectClient(t, port);
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  const released = { count: 0 };
  network.send(recorder.opened[0] as number, [rangeWithoutDescriptor(pattern(1_000_000), released, 400_000)]);
  await waitUntil(() => recorder.closed.length === 1, 'the connection to close');
  assert.equal(recorder.closed[0]?.reason, 'range');
  assert.equal(released.count, 1);
});

test('releases ranges when their connection closes or is already closed', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const file = await createFile(t, pattern(16 << 20));
  const client = await connectClient(t, port);
  client.socket.pause();
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  const [connection] = recorder.opened as [number];
  const released = { count: 0 };
  for (let i = 0; i < 3; i++) network.send(connection, [countReleases(file.lease(0, 16 << 20), released)]);
  await sleep(5);
  client.socket.resetAndDestroy();
  await waitUntil(() => recorder.closed.length === 1, 'the connection to close');
  assert.equal(recorder.closed[0]?.reason, 'reset');
  assert.equal(released.count, 3);
  assert.equal(network.send(connection, [countReleases(file.lease(0, 10), released)]), 0);
  assert.equal(released.count, 4);
});

test('a file that is not in the page cache is loaded by a thread and sent in full', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const content = pattern(6_000_000, 2);
  const file = await createFile(t, content);
  await new Promise<void>((done) => file.flush(() => done()));
  const dropped = spawnSync('dd', [`if=${file.path}`, 'iflag=nocache', 'count=0', 'status=none']);
  const range = file.lease(0, content.length);
  const residency = binding.pageCacheState(range.acquireDescriptor(), 0, content.length, false);
  if (dropped.status !== 0 || residency !== 0) t.diagnostic('could not drop the file from the page cache');
  const client = await connectClient(t, port);
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  network.send(recorder.opened[0] as number, [Buffer.from('header'), range]);
  await waitUntil(() => client.receivedBytes === content.length + 6, 'all bytes');
  assert.ok(client.received.subarray(6).equals(content));
  assert.equal(binding.pageCacheState(file.lease(0, 1).acquireDescriptor(), 0, content.length, false), 1);
});

test('descriptors opened for read-ahead are closed promptly, so that they do not pin deleted files', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const file = await createFile(t, pattern(6_000_000, 2));
  await new Promise<void>((done) => file.flush(() => done()));
  spawnSync('dd', [`if=${file.path}`, 'iflag=nocache', 'count=0', 'status=none']);
  const client = await connectClient(t, port);
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  network.send(recorder.opened[0] as number, [file.lease(0, 6_000_000)]);
  await waitUntil(() => client.receivedBytes === 6_000_000, 'all bytes');
  // The file's own descriptor stays open.
  await waitUntil(() => descriptorsOf(file.path).length <= 1, 'the read-ahead descriptors to close');
});

test('a connection can close while a thread is reading ahead for it', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const file = await createFile(t, pattern(6_000_000, 2));
  await new Promise<void>((done) => file.flush(() => done()));
  for (let i = 0; i < 5; i++) {
    spawnSync('dd', [`if=${file.path}`, 'iflag=nocache', 'count=0', 'status=none']);
    const client = await connectClient(t, port);
    await waitUntil(() => recorder.opened.length === i + 1, 'the connection to open');
    network.send(recorder.opened[i] as number, [file.lease(0, 6_000_000)]);
    if (i % 2 === 0) network.close(recorder.opened[i] as number, 'now');
    else client.socket.destroy();
    await waitUntil(() => recorder.closed.length === i + 1, 'the connection to close');
  }
  await sleep(20);
});

test('a small response overtakes a large one queued earlier, and kernel read-ahead is disabled before sendfile', {
  skip,
}, (t) => {
  if (!hasStrace(t)) return;
  const trace = runUnderStrace('network-order.strace.ts', '-e', 'trace=sendfile,sendto,fadvise64');
  const calls = trace.split('\n');
  const small = calls.findIndex((line) => line.includes('sendto') && line.includes('done'));
  const large = calls.findIndex((line) => line.includes('sendfile'));
  assert.ok(
    small >= 0 && small < large,
    `the small response is call ${small}, the large one is call ${large}`,
  );
  const fadviseIndex = calls.findIndex((line) => line.includes('POSIX_FADV_RANDOM'));
  assert.ok(fadviseIndex >= 0 && fadviseIndex < large, `fadvise is call ${fadviseIndex}`);
});

test('while other clients are active, a large range is sent in small chunks interleaved with their responses', {
  skip,
}, (t) => {
  if (!hasStrace(t)) return;
  const trace = runUnderStrace('network-fairness.strace.ts', '-e', 'trace=sendfile,sendto');
  const calls = trace.split('\n');
  // Extracts `bytes` from `sendfile(to, from, [position] => [position], bytes) = sent`.
  const chunks = calls.flatMap((line) => /sendfile\(.*, (\d+)\)/.exec(line)?.[1] ?? []).map(Number);
  // A chunk is 64 KiB, and the last one may be up to 50% longer.
  assert.ok(Math.max(...chunks) <= 96 * 1024, `a single call sent ${Math.max(...chunks)} bytes`);
  const isLarge = (line: string): boolean => line.includes('sendfile(');
  const between = calls.slice(calls.findIndex(isLarge), calls.findLastIndex(isLarge));
  const responses = between.filter((line) => line.includes('sendto') && line.includes('done')).length;
  assert.ok(responses >= 4, `only ${responses} responses were sent between ${chunks.length} chunks`);
});

test('each response with a file range is flushed immediately from a corked socket, and a later small response uncorks it', {
  skip,
}, (t) => {
  if (!hasStrace(t)) return;
  const trace = runUnderStrace('network-push.strace.ts', '-e', 'trace=sendfile,sendto,setsockopt');
  // Setting TCP_NODELAY flushes a corked socket. "end" ends each large response, and "done" the small one.
  const patterns = [/sendfile/, /"end"/, /done"/, /TCP_CORK, \[1\]/, /TCP_CORK, \[0\]/, /TCP_NODELAY/];
  const calls = trace.split('\n').flatMap((line) => patterns.find((regex) => regex.test(line))?.source ?? []);
  const responseCalls = ['sendfile', '"end"', 'TCP_NODELAY'];
  const first = calls.indexOf('TCP_CORK, \\[1\\]');
  assert.deepEqual(calls.slice(first + 1), [
    ...responseCalls,
    ...responseCalls,
    ...responseCalls,
    'done"',
    'TCP_CORK, \\[0\\]',
  ]);
});

test('granting credits along with a response causes no further iteration', { skip }, (t) => {
  if (!hasStrace(t)) return;
  const trace = runUnderStrace('network-credits.strace.ts', '-e', 'trace=sendto,epoll_wait');
  // The reactor wakes itself with an event whose tag has all bits set. It does so once after connecting.
  const wakeup = /=(18446744073709551615|0xffffffffffffffff)/;
  assert.match(trace.slice(0, trace.indexOf('pong')), wakeup);
  assert.doesNotMatch(trace.slice(trace.indexOf('pong'), trace.lastIndexOf('pong')), wakeup);
});

test('sends large ranges with sendfile and copies small ones', { skip }, async (t) => {
  assert.ok(binding);
  if (!hasStrace(t)) return;
  const trace = runUnderStrace('network-send.strace.ts', '-c', '-e', 'trace=sendfile,sendmsg,sendto,preadv2');
  // Columns: % time, seconds, µs per call, calls, errors (if any), name.
  const rows = trace.split('\n').map((line) => line.trim().split(/ +/));
  const calls = (name: string): number => Number(rows.find((row) => row.at(-1) === name)?.[3] ?? 0);
  assert.ok(calls('sendfile') >= 4, `sendfile was called ${calls('sendfile')} times`);
  assert.ok(calls('preadv2') >= 10, `preadv2 was called ${calls('preadv2')} times`);
  const sends = calls('sendmsg') + calls('sendto');
  assert.ok(sends <= 40, `${sends} send calls were made`);
});

test('sends recently appended ranges without reading the file', { skip }, (t) => {
  if (!hasStrace(t)) return;
  const trace = runUnderStrace('network-tail.strace.ts', '-e', 'trace=sendfile,preadv2,sendto');
  assert.match(trace, /sendto\(/);
  assert.doesNotMatch(trace, /sendfile\(|preadv2\(/);
});

/** Returns this process's open descriptors for a file. */
function descriptorsOf(path: string): string[] {
  return readdirSync('/proc/self/fd').filter((descriptor) => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`) === path;
    } catch {
      return false; // closed after the listing
    }
  });
}
