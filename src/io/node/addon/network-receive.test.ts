import assert from 'node:assert/strict';
import type net from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Random } from '../../../base/random.ts';
import {
  addonOrSkip,
  connectClient,
  framed,
  hasStrace,
  runUnderStrace,
  limits as testLimits,
  startServer,
  Recorder,
  waitUntil,
} from '../../testing/network-fixture.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';

const { binding, skip } = addonOrSkip();

test('frames arrive intact and in order wherever the stream is split', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1000);
  const client = await connectClient(t, port);
  const stream = Buffer.concat([framed('first'), framed(''), framed('the third')]);
  for (let split = 1; split < stream.length; split++) {
    client.socket.write(stream.subarray(0, split));
    await waitUntil(() => client.socket.writableLength === 0, 'the write');
    await sleep(1);
    client.socket.write(stream.subarray(split));
    await waitUntil(() => recorder.frames.length >= 3 * split, 'the frames');
    const last = recorder.frames.slice(-3).map((frame) => frame.bytes.toString());
    assert.deepEqual(last, ['first', '', 'the third'], `split at ${split}`);
  }
});

test('frames of all sizes arrive intact under random chunking', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port, limits } = startServer(t, binding);
  const random = new Random(7);
  const sizes = [0, 1, 65_535, 65_536, 65_537, 131_072, 1 << 20, 3_000_001, 100, 5, 70_000];
  const credits = [1, 3, 1000];
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1);
  recorder.onFrameHook = (connection) => network.setCredits(connection, random.pick(credits));
  const client = await connectClient(t, port);
  const sent: Buffer[] = [];
  for (let i = 0; i < 60; i++)
    sent.push(pattern(i < sizes.length ? (sizes[i] as number) : random.below(20_000), i));
  const stream = Buffer.concat(sent.map(framed));
  for (let position = 0; position < stream.length;) {
    const length = random.chance(0.3) ? random.between(1, 3000) : random.between(1, 400_000);
    client.socket.write(stream.subarray(position, position + length));
    position += length;
    if (random.chance(0.3)) await sleep(1);
  }
  await waitUntil(() => recorder.frames.length === sent.length, 'all frames');
  sent.forEach((bytes, i) => assert.ok(bytes.equals(recorder.frames[i]?.bytes as Buffer), `frame ${i}`));
  assert.equal(limits.budget.usedBytes, 0, 'all memory is released');
});

test('large-frame memory is released when idle, and its buffer is reused', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1000);
  const buffers: Buffer[] = [];
  recorder.onFrameHook = (_, frames, i) => buffers.push(frames.buffer(i));
  const client = await connectClient(t, port);
  const sent = pattern(1_000_000, 3);
  for (let round = 1; round <= 2; round++) {
    client.socket.write(framed(sent));
    await waitUntil(() => recorder.frames.length === round, 'the frame');
    assert.ok(recorder.frames.at(-1)?.bytes.equals(sent));
    const buffer = buffers.at(-1) as Buffer;
    const middle = buffer.subarray(400_000, 600_000);
    assert.ok(!middle.includes(0), 'the memory is retained at first');
    await waitUntil(() => middle.every((byte) => byte === 0), 'the memory to be released');
  }
  assert.equal(buffers[0]?.buffer, buffers[1]?.buffer);
});

test('delivers the frames of one wakeup in a single call', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1000);
  const client = await connectClient(t, port);
  client.socket.write(Buffer.concat(Array.from({ length: 200 }, (_, i) => framed(`frame ${i}`))));
  await waitUntil(() => recorder.frames.length === 200, 'the frames');
  assert.ok(recorder.framesPerCall.length <= 2, `took ${recorder.framesPerCall.length} calls`);
});

test('delivers at most maxFrames per call and the rest in later calls', {
  skip,
}, async (t) => {
  assert.ok(binding);
  for (const maxFrames of [1, 7, 199, 200]) {
    const budget = { maxBytes: 1 << 20, usedBytes: 0, maxFrames };
    const { network, recorder, port } = startServer(t, binding, { budget });
    recorder.onOpenHook = (connection) => network.setCredits(connection, 1000);
    const clients = [await connectClient(t, port), await connectClient(t, port)];
    const sent = Buffer.concat(Array.from({ length: 100 }, (_, i) => framed(`frame ${i}`)));
    for (const { socket } of clients) socket.write(sent);
    await waitUntil(() => recorder.frames.length === 200, 'the frames');
    assert.ok(Math.max(...recorder.framesPerCall) <= maxFrames, recorder.framesPerCall.join(' '));
    assert.equal(budget.usedBytes, 0);
  }
});

test('delivers no more frames than there are credits', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const client = await connectClient(t, port);
  client.socket.write(Buffer.concat(Array.from({ length: 20 }, (_, i) => framed(`frame ${i}`))));
  await waitUntil(() => recorder.opened.length === 1, 'the connection to open');
  await sleep(20);
  assert.equal(recorder.frames.length, 0, 'a connection starts with no credits');
  const [connection] = recorder.opened as [number];
  for (let delivered = 0; delivered < 20; delivered += 4) {
    network.setCredits(connection, 4);
    await waitUntil(() => recorder.frames.length >= delivered + 4, 'four frames');
    await sleep(5);
    assert.equal(recorder.frames.length, delivered + 4);
  }
  assert.deepEqual(
    recorder.frames.map((frame) => frame.bytes.toString()),
    Array.from({ length: 20 }, (_, i) => `frame ${i}`),
  );
});

test('high-priority connections are served before connections that became ready earlier', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const budget = { maxBytes: 1 << 20, usedBytes: 0, highPriority: true };
  const first = new Recorder();
  const listener = network.listen({
    host: '127.0.0.1',
    port: 0,
    limits: testLimits({ budget }),
    handler: first,
  });
  const order: string[] = [];
  recorder.onOpenHook = first.onOpenHook = (connection) => network.setCredits(connection, 1000);
  recorder.onFrameHook = () => order.push('other');
  first.onFrameHook = () => order.push('first');
  const others = [await connectClient(t, port), await connectClient(t, port)];
  const priorityClient = await connectClient(t, listener.port);
  await waitUntil(() => recorder.opened.length === 2 && first.opened.length === 1, 'the connections');
  for (let round = 0; round < 5; round++) {
    order.length = 0;
    // Write within one event loop iteration, so that all frames arrive in the same wakeup.
    for (const client of [...others, priorityClient]) client.socket.write(framed('x'));
    await waitUntil(() => order.length === 3, 'the frames');
    assert.deepEqual(order, ['first', 'other', 'other']);
  }
});

test('retained frames of all sizes stay valid after the callback', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const retained: Buffer[] = [];
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1000);
  recorder.onFrameHook = (_, frames, i) => {
    const buffer = frames.retain(i);
    assert.equal(frames.retain(i), buffer, 'a second retain returns the same buffer');
    assert.equal(frames.buffer(i), buffer);
    assert.equal(frames.end(i) - frames.start(i), buffer.length);
    retained.push(buffer);
  };
  const client = await connectClient(t, port);
  const sent = [10, 300_000, 20, 300_000, 300_000, 2_000_000, 64, 300_000].map((size, i) => pattern(size, i));
  for (const bytes of sent) {
    client.socket.write(framed(bytes));
    await sleep(1);
  }
  await waitUntil(() => retained.length === sent.length, 'the frames');
  sent.forEach((bytes, i) => assert.ok(bytes.equals(retained[i] as Buffer), `frame ${i}`));
});

test('memory grows with the bytes received, not with the size prefix', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port, limits } = startServer(t, binding);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 10);
  const client = await connectClient(t, port);
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(90 << 20);
  client.socket.write(Buffer.concat([prefix, Buffer.alloc(100)]));
  await waitUntil(() => limits.budget.usedBytes > 0, 'the first bytes');
  assert.ok(limits.budget.usedBytes <= 1024, `${limits.budget.usedBytes} bytes allocated for 100 received`);
  for (let receivedBytes = 100; receivedBytes < 4 << 20;) {
    client.socket.write(Buffer.alloc(300_000));
    receivedBytes += 300_000;
    await waitUntil(() => limits.budget.usedBytes >= receivedBytes, 'the next bytes');
    await sleep(1);
    const { usedBytes } = limits.budget;
    assert.ok(
      usedBytes <= 2 * receivedBytes + (1 << 20),
      `${usedBytes} bytes allocated for ${receivedBytes} received`,
    );
  }
  client.socket.destroy();
  await waitUntil(() => recorder.closed.length === 1, 'the connection to close');
  assert.equal(limits.budget.usedBytes, 0);
});

for (const size of [-1, -2147483648, 1_000_001, 2147483647]) {
  test(`a size prefix of ${size} closes the connection after earlier frames are delivered`, {
    skip,
  }, async (t) => {
    assert.ok(binding);
    const { network, recorder, port } = startServer(t, binding, { maxFrameBytes: 1_000_000 });
    recorder.onOpenHook = (connection) => network.setCredits(connection, 10);
    const client = await connectClient(t, port);
    const prefix = Buffer.alloc(4);
    prefix.writeInt32BE(size);
    client.socket.write(Buffer.concat([framed('good'), prefix, Buffer.from('more')]));
    await waitUntil(() => recorder.closed.length === 1, 'the connection to close');
    assert.equal(recorder.frames.length, 1);
    assert.equal(recorder.closed[0]?.reason, 'frame-size');
    assert.match(
      recorder.closed[0]?.detail ?? '',
      new RegExp(`size ${size} is outside the allowed range of 0 to 1000000 bytes`),
    );
    await waitUntil(() => client.ended, 'the end of the stream');
  });
}

test('when the budget is exhausted, memory stays bounded and all frames arrive', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const budget = { maxBytes: 3 << 20, usedBytes: 0 };
  const { network, recorder, port } = startServer(t, binding, { budget });
  let peakBytes = 0;
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1000);
  const sampler = setInterval(() => (peakBytes = Math.max(peakBytes, budget.usedBytes)), 1);
  t.after(() => clearInterval(sampler));
  const frame = framed(pattern(2_000_000));
  const clients = await Promise.all(Array.from({ length: 12 }, () => connectClient(t, port)));
  // Send in chunks, so that waiting connections repeatedly become readable.
  for (let position = 0; position < frame.length; position += 200_000) {
    for (const { socket } of clients) socket.write(frame.subarray(position, position + 200_000));
    await sleep(2);
  }
  await waitUntil(() => recorder.frames.length === clients.length, 'all frames');
  for (const { bytes } of recorder.frames) assert.ok(bytes.equals(frame.subarray(4)));
  assert.ok(peakBytes <= budget.maxBytes + 2 * (2 << 20), `${peakBytes} bytes were held`);
  assert.equal(budget.usedBytes, 0);
});

test('a connection waiting for the budget proceeds when the one ahead of it runs out of credits', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const budget = { maxBytes: 40_000, usedBytes: 0 };
  const { network, recorder, port } = startServer(t, binding, { budget });
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1);
  const frame = framed(pattern(120_000));
  const clients = await Promise.all(Array.from({ length: 20 }, () => connectClient(t, port)));
  await waitUntil(() => recorder.opened.length === 20, 'the connections');
  for (const { socket } of clients) socket.write(frame.subarray(0, 80_000));
  await waitUntil(() => budget.usedBytes > 40_000, 'the budget to be exhausted');
  for (let round = 0; round < 5; round++) {
    for (const connection of recorder.opened) network.setCredits(connection, (connection + round) % 2);
    for (const { socket } of clients)
      socket.write(frame.subarray(80_000 + round * 4000, 84_000 + round * 4000));
    await sleep(2);
  }
  for (const { socket } of clients) socket.write(frame.subarray(100_000));
  for (const connection of recorder.opened) network.setCredits(connection, 1);
  await waitUntil(() => recorder.frames.length === 20, 'all frames');
  assert.equal(budget.usedBytes, 0);
});

test('a connection that is woken by its socket while waiting for the budget leaves the wait queue', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const budget = { maxBytes: 1000, usedBytes: 0, stallMs: 1000 };
  const { network, recorder, port } = startServer(t, binding, { budget });
  recorder.onOpenHook = (connection) => network.setCredits(connection, recorder.opened.length === 1 ? 1 : 10);
  const clients = [];
  for (let i = 0; i < 4; i++) clients.push((await connectClient(t, port)).socket);
  const [muted, first, second, third] = clients as [net.Socket, net.Socket, net.Socket, net.Socket];
  const small = framed(pattern(3000));
  muted.write(Buffer.concat([small, small]));
  await waitUntil(() => budget.usedBytes > 1000, 'the muted connection to exhaust the budget');
  const frame = framed(pattern(100_000));
  for (const socket of [first, second, third]) {
    socket.write(frame.subarray(0, 100));
    await sleep(5); // the start of a frame is always read
    socket.write(frame.subarray(100, 200));
    await sleep(5); // the first connection keeps reading; the others now wait
  }
  first.write(frame.subarray(200));
  // It takes the exemption and stalls, which would go unnoticed if it still counted as waiting.
  third.write(frame.subarray(200, 300));
  await waitUntil(() => recorder.closed.length === 1, 'the third connection to close');
  second.write(frame.subarray(200));
  await waitUntil(() => recorder.frames.length === 3, "the second connection's frame");
});

test('frames up to 64 KiB are not delayed when partial frames exhaust the budget', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const budget = { maxBytes: 2 << 20, usedBytes: 0 };
  const { network, recorder, port } = startServer(t, binding, { budget });
  recorder.onOpenHook = (connection) => network.setCredits(connection, 10);
  const large = framed(pattern(1 << 20));
  const slow = await Promise.all(Array.from({ length: 40 }, () => connectClient(t, port)));
  for (const { socket } of slow) socket.write(large.subarray(0, 20_000));
  await sleep(10);
  for (const { socket } of slow) socket.write(large.subarray(20_000, 200_000));
  await waitUntil(() => budget.usedBytes >= budget.maxBytes, 'the budget to be exhausted');
  const fastClient = await connectClient(t, port);
  for (const [i, size] of [0, 1, 512, 65_535, 65_536].entries()) {
    const startMs = performance.now();
    const frame = framed(pattern(size));
    fastClient.socket.write(frame.subarray(0, 3 + size / 2));
    await sleep(2);
    fastClient.socket.write(frame.subarray(3 + size / 2));
    await waitUntil(() => recorder.frames.length === i + 1, `a frame of ${size} bytes`);
    assert.ok(performance.now() - startMs < 1000, `a frame of ${size} bytes was delayed`);
  }
  for (const { socket } of slow) socket.write(large.subarray(200_000));
  await waitUntil(() => recorder.frames.length === 45, 'the large frames');
  assert.equal(budget.usedBytes, 0);
});

test('closes a connection with a partial frame only if it stalls while others are waiting for memory', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const budget = { maxBytes: 1 << 20, usedBytes: 0, stallMs: 400 };
  const { network, recorder, port } = startServer(t, binding, { budget });
  recorder.onOpenHook = (connection) => network.setCredits(connection, 10);
  const frame = framed(pattern(1 << 20));
  const [idle, steady, waiting] = [
    await connectClient(t, port),
    await connectClient(t, port),
    await connectClient(t, port),
  ];
  idle.socket.write(frame.subarray(0, 300_000));
  await sleep(1500);
  assert.equal(recorder.closed.length, 0, 'no connection is waiting for memory');
  waiting.socket.write(frame.subarray(0, 100));
  for (let position = 0; position < frame.length; position += 40_000) {
    steady.socket.write(frame.subarray(position, position + 40_000));
    if (position === 400_000) waiting.socket.write(frame.subarray(100));
    await sleep(100);
  }
  await waitUntil(() => recorder.frames.length === 2, 'both frames');
  assert.deepEqual(
    recorder.closed.map(({ connection, reason }) => [connection, reason]),
    [[recorder.opened[0], 'frame-timeout']],
  );
  assert.equal(budget.usedBytes, 0);
});

test('while congested, a connection can be muted before it uses all its credits', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port, limits } = startServer(t, binding);
  network.setCongested(limits.budget, true);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 8);
  recorder.onFrameHook = (connection) => network.setCredits(connection, 0);
  const frame = framed(pattern(40_000));
  (await connectClient(t, port)).socket.write(Buffer.concat(Array.from({ length: 8 }, () => frame)));
  await waitUntil(() => recorder.frames.length > 0, 'a frame');
  assert.ok(recorder.frames.length <= 2, `${recorder.frames.length} frames were delivered`);
});

test('a frame that is resumed but has to wait again keeps its place', { skip }, async (t) => {
  assert.ok(binding);
  const budget = { maxBytes: 1000, usedBytes: 1000 };
  const { network, recorder, port } = startServer(t, binding, { budget });
  network.setCongested(budget, true);
  recorder.onOpenHook = (connection) => network.setCredits(connection, 8);
  const sizes = [70_000, 70_001, 70_002];
  for (const size of sizes) {
    const { usedBytes } = budget;
    (await connectClient(t, port)).socket.write(framed(pattern(size)));
    await waitUntil(() => budget.usedBytes > usedBytes, 'the frame to wait');
  }
  network.setCongested(budget, false);
  network.setCongested(budget, true);
  await sleep(20);
  network.setCongested(budget, false);
  await waitUntil(() => recorder.frames.length === sizes.length, 'the frames');
  assert.deepEqual(
    recorder.frames.map(({ bytes }) => bytes.length),
    sizes,
  );
});

test('a large frame that waits for the budget holds at most 8 KiB', { skip }, async (t) => {
  assert.ok(binding);
  const budget = { maxBytes: 1 << 20, usedBytes: 0 };
  const { network, recorder, port } = startServer(t, binding, { budget });
  recorder.onOpenHook = (connection) => network.setCredits(connection, 10);
  let peakBytes = 0;
  recorder.onFrameHook = () => (peakBytes = Math.max(peakBytes, budget.usedBytes));
  const clients = await Promise.all(Array.from({ length: 100 }, () => connectClient(t, port)));
  await waitUntil(() => recorder.opened.length === clients.length, 'the connections');
  const frame = framed(pattern(300_000));
  for (const { socket } of clients) socket.write(frame);
  await waitUntil(() => recorder.frames.length === clients.length, 'all frames');
  // The last admitted frame and the exempt one may exceed the budget.
  const maxBytes = budget.maxBytes + 2 * frame.length + clients.length * 8192;
  assert.ok(peakBytes <= maxBytes, `${peakBytes} bytes were held`);
});

test('closes a connection that stalls with a small buffer while it is exempt from the budget', {
  skip,
}, async (t) => {
  assert.ok(binding);
  const budget = { maxBytes: 100, usedBytes: 0, stallMs: 200 };
  const { network, recorder, port } = startServer(t, binding, { budget });
  recorder.onOpenHook = (connection) => network.setCredits(connection, 10);
  const frame = framed(pattern(100_000));
  const stalled = await connectClient(t, port);
  for (const start of [0, 1000]) {
    const { usedBytes } = budget;
    stalled.socket.write(frame.subarray(start, 1000 + 2 * start));
    await waitUntil(() => budget.usedBytes > usedBytes, 'the partial frame');
  }
  (await connectClient(t, port)).socket.write(frame);
  await waitUntil(() => recorder.frames.length === 1, 'the waiting frame');
  assert.deepEqual(
    recorder.closed.map(({ reason }) => reason),
    ['frame-timeout'],
  );
});

test('a muted connection that holds budget memory does not block other connections', { skip }, async (t) => {
  assert.ok(binding);
  const budget = { maxBytes: 50_000, usedBytes: 0 };
  const { network, recorder, port } = startServer(t, binding, { budget });
  recorder.onOpenHook = (connection) => network.setCredits(connection, 1);
  const muted = await connectClient(t, port);
  muted.socket.write(Buffer.concat(Array.from({ length: 10 }, (_, i) => framed(pattern(6000, i)))));
  await waitUntil(() => recorder.frames.length === 1 && budget.usedBytes >= 50_000, 'a backlog');
  const other = await connectClient(t, port);
  other.socket.write(framed(pattern(200_000)));
  await waitUntil(() => recorder.frames.length === 2, "the other connection's frame");
  network.setCredits(recorder.opened[0] as number, 100);
  await waitUntil(() => recorder.frames.length === 11, 'the backlog');
  assert.equal(budget.usedBytes, 0);
});

test('a large frame sent in many chunks takes few reads', {
  skip,
}, (t) => {
  if (!hasStrace(t)) return;
  const trace = runUnderStrace('network-chunks.strace.ts', '-e', 'trace=recvfrom,readv');
  const calls = trace.split('\n').filter((line) => /(recvfrom|readv)\(.*= [1-9]/.test(line)).length;
  assert.ok(calls > 0 && calls <= 24, `${calls} reads returned data`);
});

test('supports hundreds of receive budgets', { skip }, async (t) => {
  assert.ok(binding);
  const { network, recorder, port } = startServer(t, binding);
  const connections = 300;
  const frame = framed(pattern(70_000, 1));
  recorder.onOpenHook = (connection) => network.send(connection, [frame]);
  const outgoing = new Recorder();
  outgoing.onOpenHook = (connection) => network.setCredits(connection, 1);
  for (let i = 0; i < connections; i++)
    network.connect({ host: '127.0.0.1', port, limits: testLimits(), handler: outgoing });
  await waitUntil(() => outgoing.frames.length === connections, 'a frame on each connection');
  assert.deepEqual(outgoing.closed, []);
});
