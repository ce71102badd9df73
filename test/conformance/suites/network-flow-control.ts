import assert from 'node:assert/strict';
import test from 'node:test';
import type { ConnectionId } from '../../../src/io/network.ts';
import {
  connectPair,
  framed,
  limits,
  type NetworkFactory,
  type Recorder,
  withNetwork,
} from '../support/network-helpers.ts';
import { pattern } from '../support/conformance-env.ts';

/** Conformance tests for receive flow control: credits, memory budgets and stalled frames. */
export function networkFlowSuite(name: string, factory: NetworkFactory): void {
  creditSuite(name, factory);
  progressSuite(name, factory);
  budgetSuite(name, factory);
  manyConnectionsSuite(name, factory);
}

function creditSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: exactly one frame is delivered per credit`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, serverId, clientId } = await connectPair(env, { serverCredits: 0 });
      const frames = Array.from({ length: 10 }, (_, i) => pattern(50, i));
      env.client.send(clientId, [framed(...frames)]);
      await env.advance(5);
      assert.equal(server.frames.length, 0);
      let expected = 0;
      for (const credits of [3, 0, 1, 2, 0]) {
        server.setCredits(serverId, credits);
        expected += credits;
        await env.waitUntil(() => server.frames.length === expected, `${expected} frames`);
        await env.advance(2);
        assert.equal(server.frames.length, expected);
      }
      server.setCredits(serverId, 100);
      await env.waitUntil(() => server.frames.length === 10, 'the remaining frames');
      assert.deepEqual(server.received, frames);
    }));

  test(`${name} network: credits granted inside onFrames apply to subsequent frames`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, serverId, clientId } = await connectPair(env, { serverCredits: 1 });
      server.onTable = (table) => {
        assert.equal(table.count, 1);
        if (server.frames.length < 5) server.setCredits(serverId, 1);
      };
      env.client.send(clientId, [framed(...Array.from({ length: 10 }, (_, i) => pattern(9, i)))]);
      await env.waitUntil(() => server.frames.length === 6, 'six frames');
      await env.advance(3);
      assert.equal(server.frames.length, 6);
    }));

  test(`${name} network: a muted connection does not block other connections`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, serverId, clientId, listener } = await connectPair(env, { serverCredits: 0 });
      env.client.send(clientId, [framed(pattern(1_000_000))]);
      const other = await connectAnother(env, server, client, listener.port);
      server.setCredits(other.serverId, 1);
      env.client.send(other.clientId, [framed(pattern(5))]);
      await env.waitUntil(() => server.frames.length === 1, 'the other frame');
      assert.equal(server.frames[0]?.connection, other.serverId);
      server.setCredits(serverId, 1);
      await env.waitUntil(() => server.frames.length === 2, 'the muted frame');
    }));

  test(`${name} network: frames sent before the peer closed are still delivered as credits allow`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, serverId, clientId } = await connectPair(env, { serverCredits: 0 });
      const frames = Array.from({ length: 20 }, (_, i) => pattern(5000, i));
      env.client.send(clientId, [framed(...frames)]);
      env.client.close(clientId, 'drain');
      await env.advance(5);
      while (server.frames.length < 20) {
        assert.equal(server.closed.size, 0);
        const next = server.frames.length + 4;
        server.setCredits(serverId, 4);
        await env.waitUntil(() => server.frames.length === next, `${next} frames`);
      }
      server.setCredits(serverId, 1);
      await env.waitUntil(() => server.closed.size === 1, 'the connection to close');
      assert.equal(server.closed.get(serverId)?.reason, 'peer');
      assert.deepEqual(server.received, frames);
    }));
}

function progressSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: a frame that arrives slowly does not time out, and every byte resets the idle time`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, serverId, clientId } = await connectPair(env);
      const stream = framed(pattern(60));
      for (const byte of stream) {
        env.client.send(clientId, [Buffer.of(byte)]);
        await env.advance(10);
        assert.ok(env.server.idleMs(serverId) < 300);
      }
      await env.waitUntil(() => server.frames.length === 1, 'the frame');
      await env.advance(350);
      assert.ok(
        env.server.idleMs(serverId) >= 300,
        `the connection was idle for ${env.server.idleMs(serverId)} ms`,
      );
      assert.equal(server.closed.size, 0);
    }));

  test(`${name} network: a stalled large frame closes its connection only when others are waiting for memory`, (context) =>
    withNetwork(context, factory, async (env) => {
      const budget = { maxBytes: 500_000, usedBytes: 0, stallMs: 300 };
      const { server, client, serverId, clientId, listener } = await connectPair(env, {
        serverLimits: limits({ budget }),
      });
      const frame = framed(pattern(1_000_000));
      env.client.send(clientId, [frame.subarray(0, 600_000)]);
      await env.waitUntil(() => budget.usedBytes > budget.maxBytes, 'the budget to be exhausted');
      await env.advance(600);
      assert.equal(server.closed.size, 0, 'no other connection is waiting');
      const others = [
        await connectAnother(env, server, client, listener.port),
        await connectAnother(env, server, client, listener.port),
      ] as const;
      for (const part of [frame.subarray(0, 200_000), frame.subarray(200_000, 300_000)])
        for (const { clientId: id } of others) {
          env.client.send(id, [part]);
          await env.advance(30);
        }
      await env.waitUntil(() => server.closed.has(serverId), 'the stalled connection to be closed');
      assert.equal(server.closed.get(serverId)?.reason, 'frame-timeout');
      // Whichever was read first may exceed the budget, and then stalls too. A waiting one is never closed.
      const waiter = others.findLast((other) => !server.closed.has(other.serverId));
      assert.ok(waiter !== undefined);
      env.client.send(waiter.clientId, [frame.subarray(300_000)]);
      await env.waitUntil(() => server.frames.length === 1, 'the frame from the connection that waited');
      assert.equal(server.frames[0]?.connection, waiter.serverId);
      assert.ok(!server.closed.has(waiter.serverId));
    }));
}

function budgetSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: connections that exceed the shared budget take turns, and all frames are delivered`, (context) =>
    withNetwork(context, factory, async (env) => {
      const budget = { maxBytes: 1024 * 1024, usedBytes: 0 };
      const first = await connectPair(env, { serverLimits: limits({ budget }) });
      const { server, client, listener } = first;
      const ids = [first.clientId];
      while (ids.length < 8) ids.push((await connectAnother(env, server, client, listener.port)).clientId);
      let peakBytes = 0;
      server.onTable = () => (peakBytes = Math.max(peakBytes, budget.usedBytes));
      const frame = framed(pattern(700_000));
      for (const id of ids) env.client.send(id, [frame.subarray(0, 300_000)]);
      for (let i = 0; i < 20; i++) {
        await env.advance(1);
        peakBytes = Math.max(peakBytes, budget.usedBytes);
      }
      for (const id of ids) env.client.send(id, [frame.subarray(300_000)]);
      await env.waitUntil(() => server.frames.length === 8, 'all frames');
      // One connection may exceed the budget by a frame, and every connection may have one more read in
      // flight when the budget is exhausted.
      assert.ok(peakBytes <= budget.maxBytes + 1_500_000 + 8 * 128 * 1024, `${peakBytes} bytes were held`);
      await env.waitUntil(() => budget.usedBytes === 0, 'the budget to be released');
      for (const bytes of server.received) assert.ok(bytes.equals(pattern(700_000)));
    }));

  test(`${name} network: a frame larger than the budget is delivered, and closed connections release their memory`, (context) =>
    withNetwork(context, factory, async (env) => {
      const budget = { maxBytes: 100_000, usedBytes: 0 };
      const { server, client, clientId, listener } = await connectPair(env, {
        serverLimits: limits({ budget }),
      });
      const second = await connectAnother(env, server, client, listener.port);
      const frame = framed(pattern(900_000));
      env.client.send(clientId, [frame.subarray(0, 500_000)]);
      await env.advance(5);
      env.client.send(second.clientId, [frame]);
      await env.advance(5);
      env.client.close(clientId, 'now');
      await env.waitUntil(() => server.frames.length === 1, 'the other frame');
      assert.equal(server.frames[0]?.connection, second.serverId);
      await env.waitUntil(() => budget.usedBytes === 0, 'the budget to be released');
    }));
}

function manyConnectionsSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: hundreds of slow connections deliver large frames without starving a fast connection`, (context) =>
    withNetwork(context, factory, async (env) => {
      const budget = { maxBytes: 12 << 20, usedBytes: 0 };
      const { server, client, clientId, serverId, listener } = await connectPair(env, {
        serverLimits: limits({ budget }),
      });
      const count = 300;
      const large = { frameCount: 0, peakBytes: 0 };
      const connectOptions = { host: env.host, port: listener.port, limits: limits(), handler: client };
      const slow: ConnectionId[] = [];
      // Connect in groups. If all TLS handshakes share this thread at once, they can exceed their timeout.
      while (slow.length < count) {
        slow.push(...Array.from({ length: 20 }, () => env.client.connect(connectOptions)));
        await env.waitUntil(
          () => server.opened.size === slow.length + 1 && client.opened.size === slow.length + 1,
          `${slow.length} connections`,
        );
      }
      server.onTable = (table) => {
        for (let i = 0; i < table.count; i++) if (table.end(i) - table.start(i) > 10) large.frameCount++;
      };
      const frame = framed(pattern(200_000));
      const chunkBytes = 20_000;
      for (
        let position = 0, smallFrames = 1;
        position < frame.length;
        position += chunkBytes, smallFrames++
      ) {
        for (const id of slow) env.client.send(id, [frame.subarray(position, position + chunkBytes)]);
        await env.advance(5);
        env.client.send(clientId, [framed(pattern(10))]);
        const seen = () => server.frames.filter(({ connection }) => connection === serverId).length;
        await env.waitUntil(() => seen() === smallFrames, 'a small frame');
        large.peakBytes = Math.max(large.peakBytes, budget.usedBytes);
      }
      await env.waitUntil(() => large.frameCount === count, 'all large frames');
      assert.equal(server.closed.size, 0);
      // The bound exceeds the budget because the first bytes of each connection's frame are received
      // regardless of it.
      const boundBytes = budget.maxBytes + count * 2 * (64 << 10) + (2 << 20);
      assert.ok(large.peakBytes <= boundBytes, `${large.peakBytes} bytes were held`);
      await env.waitUntil(() => budget.usedBytes === 0, 'the budget to be released');
    }));
}

async function connectAnother(
  env: Parameters<typeof connectPair>[0],
  server: Recorder,
  client: Recorder,
  port: number,
): Promise<{ clientId: ConnectionId; serverId: ConnectionId }> {
  const before = new Set(server.opened.keys());
  const clientId = env.client.connect({ host: env.host, port, limits: limits(), handler: client });
  await env.waitUntil(() => server.opened.size > before.size && client.opened.has(clientId), 'a connection');
  const serverId = [...server.opened.keys()].find((id) => !before.has(id));
  assert.ok(serverId !== undefined);
  return { clientId, serverId };
}
