import assert from 'node:assert/strict';
import fs from 'node:fs';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { networkThreadCount, threadsOf } from '../../../../test/harness/system/threads.ts';
import type { ConnectionId, ConnectionLimits } from '../../network.ts';
import {
  addonOrSkip,
  connectClient,
  createFile,
  framed,
  startServer,
  waitUntil,
} from '../../testing/network-fixture.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';

const { binding, skip } = addonOrSkip();
const LARGE = pattern(1_000_000);
/** Exceeds the combined capacity of all buffers between two sockets. */
const FLOOD_FRAMES = 24;

/** Starts a server with threads. Its connections have one credit each. */
function startThreaded(t: TestContext, threads = 2, limits: Partial<ConnectionLimits> = {}) {
  assert.ok(binding);
  const server = startServer(t, binding, limits);
  const { network, recorder, port } = server;
  network.setThreads(threads);
  recorder.onOpenHook = (id) => network.setCredits(id, 1);
  const connect = async () => {
    const index = recorder.opened.length;
    const client = await connectClient(t, port);
    await waitUntil(() => recorder.opened.length > index, 'the connection');
    return { client, id: recorder.opened[index] as ConnectionId };
  };
  return { ...server, connect };
}

test('threads transfer large frames, and small frames start no thread', { skip }, async (t) => {
  const { network, recorder, connect } = startThreaded(t);
  const { client, id } = await connect();
  const small = LARGE.subarray(0, 100_000);
  const echo = async (bytes: Buffer): Promise<void> => {
    const { receivedBytes } = client;
    network.setCredits(id, 1);
    client.socket.write(framed(bytes));
    await waitUntil(() => recorder.frames.length > 0, 'the request');
    network.send(id, [recorder.frames.pop()?.bytes as Buffer]);
    await waitUntil(() => client.receivedBytes === receivedBytes + bytes.length, 'the response');
    await waitUntil(() => network.unsentBytes(id) === 0, 'the send to complete');
    assert.ok(client.received.subarray(receivedBytes).equals(bytes));
  };
  await echo(small);
  assert.equal(networkThreadCount(), 0);
  await echo(LARGE);
  assert.equal(networkThreadCount(), 1);
  assert.ok(network.threadBytes('received') > 0.9 * LARGE.length);
  assert.equal(network.threadBytes('sent'), LARGE.length);
});

test('a thread reads no further than the frame that was admitted', { skip }, async (t) => {
  const { network, recorder, limits, connect } = startThreaded(t);
  const { client, id } = await connect();
  client.socket.write(Buffer.concat([framed(LARGE), framed(LARGE)]));
  await waitUntil(() => recorder.frames.length === 1, 'the first frame');
  assert.ok(network.threadBytes('received') < LARGE.length);
  assert.equal(limits.budget.usedBytes, 0);
  network.setLimits(id, { ...limits, maxFrameBytes: 1000 });
  network.setCredits(id, 1);
  await waitUntil(() => recorder.closed.length === 1, 'the close');
  assert.equal(recorder.closed[0]?.reason, 'frame-size');
  assert.equal(recorder.frames.length, 1);
});

test('stalled peers do not delay the other transfers of their thread', { skip }, async (t) => {
  const { network, recorder, limits, connect } = startThreaded(t, 1);
  const [writer, reader, other] = [await connect(), await connect(), await connect()];
  writer.client.socket.write(framed(LARGE).subarray(0, 300_000));
  await waitUntil(() => limits.budget.usedBytes >= LARGE.length, 'the partial frame');
  reader.client.socket.pause();
  for (let i = 0; i < FLOOD_FRAMES; i++) network.send(reader.id, [LARGE]);
  network.send(other.id, [LARGE]);
  other.client.socket.write(framed(LARGE));
  // A connection also responds while a thread waits for the rest of its next request.
  network.send(writer.id, [Buffer.from('response')]);
  await waitUntil(() => other.client.receivedBytes === LARGE.length, 'the response');
  await waitUntil(() => recorder.frames.length === 1 && writer.client.receivedBytes === 8, 'the request');
  assert.equal(networkThreadCount(), 1);
});

test('prioritized connections do not starve the other transfers of their thread', { skip }, async (t) => {
  const { network, recorder, connect } = startThreaded(t, 1);
  const ids: ConnectionId[] = [];
  for (let i = 0; i < 24; i++) ids.push((await connect()).id);
  const prioritized = ids.slice(8);
  for (const id of prioritized) network.prioritize(id);
  // This fits in a socket's buffer, so each transfer takes one turn.
  const response = LARGE.subarray(0, 600_000);
  for (const id of ids) network.send(id, [response]);
  await waitUntil(() => recorder.drained.length === ids.length, 'the responses');
  assert.ok(prioritized.includes(recorder.drained.at(-1) as ConnectionId), recorder.drained.join(' '));
});

test('transfers continue on the main thread when the threads are disabled', { skip }, async (t) => {
  const { network, recorder, limits, connect } = startThreaded(t);
  const [writer, reader] = [await connect(), await connect()];
  writer.client.socket.write(framed(LARGE).subarray(0, 300_000));
  await waitUntil(() => limits.budget.usedBytes >= LARGE.length, 'the partial frame');
  reader.client.socket.pause();
  for (let i = 0; i < FLOOD_FRAMES; i++) network.send(reader.id, [LARGE]);
  await waitUntil(() => networkThreadCount() === 2, 'a thread for each transfer');
  network.setThreads(0);
  await waitUntil(() => networkThreadCount() === 0, 'the threads to exit');
  writer.client.socket.write(framed(LARGE).subarray(300_000));
  reader.client.socket.resume();
  await waitUntil(() => recorder.frames.length === 1, 'the request');
  await waitUntil(() => reader.client.receivedBytes === FLOOD_FRAMES * LARGE.length, 'the responses');
  assert.ok(recorder.frames[0]?.bytes.equals(LARGE));
  assert.ok(reader.client.received.equals(Buffer.concat(Array.from({ length: FLOOD_FRAMES }, () => LARGE))));
  assert.equal(networkThreadCount(), 0);
});

test('a frame that stalls on a thread times out while another waits for memory', { skip }, async (t) => {
  const budget = { maxBytes: 700_000, usedBytes: 0, stallMs: 50 };
  const { recorder, connect } = startThreaded(t, 2, { budget });
  // The second stalled frame takes the exemption from the limit.
  for (const { client } of [await connect(), await connect()]) {
    const { usedBytes } = budget;
    client.socket.write(framed(LARGE).subarray(0, 600_000));
    await waitUntil(() => budget.usedBytes >= usedBytes + 600_000, 'the partial frame');
  }
  (await connect()).client.socket.write(framed(LARGE));
  await waitUntil(() => recorder.frames.length === 1, 'the waiting frame');
  assert.equal(recorder.closed[0]?.reason, 'frame-timeout');
  assert.ok(networkThreadCount() > 0);
});

test('a thread leaves a range that is not in the page cache to a prefetch thread', { skip }, async (t) => {
  const { network, connect } = startThreaded(t);
  const { client, id } = await connect();
  const cached = await createFile(t, LARGE);
  const cold = await createFile(t, LARGE);
  // The pages of a hole are not cached until they are read.
  fs.truncateSync(cold.path, 0);
  fs.truncateSync(cold.path, LARGE.length);
  const prefetchThreads = (): number =>
    threadsOf(process.pid).filter(({ name }) => name === 'odradek-preload').length;
  const before = prefetchThreads();
  network.send(id, [cached.lease(0, LARGE.length), cold.lease(0, LARGE.length)]);
  await waitUntil(() => client.receivedBytes === 2 * LARGE.length, 'both ranges');
  await waitUntil(() => network.unsentBytes(id) === 0, 'the send to complete');
  assert.ok(client.received.equals(Buffer.concat([LARGE, Buffer.alloc(LARGE.length)])));
  assert.equal(prefetchThreads(), before + 1);
  assert.equal(network.threadBytes('sent'), 2 * LARGE.length);
});

for (const threads of [0, 2]) {
  for (const isEofLate of [false, true])
    test(`with ${threads} threads, ${isEofLate ? 'a late' : 'an early'} EOF inside a large frame waits until the connection is unmuted`, {
      skip,
    }, async (t) => {
      const { network, recorder, connect } = startThreaded(t, threads);
      const { client, id } = await connect();
      network.setCredits(id, 8);
      recorder.onFrameHook = () => network.setCredits(id, 0);
      client.socket.write(Buffer.concat([framed('complete'), framed(LARGE).subarray(0, 40_000)]));
      // Without a turn of the event loop, the server sees the data and EOF together.
      if (isEofLate) await waitUntil(() => recorder.frames.length === 1, 'the complete frame');
      client.socket.end();
      await waitUntil(() => client.socket.writableFinished, 'the EOF to be sent');
      await sleep(100);
      assert.deepEqual([recorder.frames.length, recorder.closed.length], [1, 0]);
      network.setCredits(id, 1);
      await waitUntil(() => recorder.closed.length === 1, 'the close');
      assert.equal(recorder.closed[0]?.reason, 'peer');
    });

  test(`with ${threads} threads, input below the low-water mark counts as activity`, { skip }, async (t) => {
    const { network, limits, connect } = startThreaded(t, threads);
    const { client, id } = await connect();
    client.socket.write(framed(LARGE).subarray(0, 40_000));
    await waitUntil(() => limits.budget.usedBytes >= LARGE.length, 'the partial frame');
    await waitUntil(() => network.idleMs(id) >= 1000, 'the connection to be idle');
    client.socket.write(LARGE.subarray(0, 100));
    await waitUntil(() => network.idleMs(id) < 1000, 'the activity');
  });
}
