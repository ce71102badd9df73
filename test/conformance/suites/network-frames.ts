import assert from 'node:assert/strict';
import test from 'node:test';
import { Random } from '../../../src/base/random.ts';
import {
  connectPair,
  framed,
  limits,
  type NetworkFactory,
  sizePrefix,
  withNetwork,
} from '../support/network-helpers.ts';
import { pattern } from '../support/conformance-env.ts';

/**
 * Conformance tests for framing. However the bytes arrive, frames are delivered complete, in order and within
 * the size limit.
 */
export function networkFramesSuite(name: string, factory: NetworkFactory): void {
  splitSuite(name, factory);
  viewSuite(name, factory);
  recycleSuite(name, factory);
  frameSizeSuite(name, factory);
}

function splitSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: frames split at any byte are reassembled`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, clientId } = await connectPair(env);
      const frames = [pattern(9), Buffer.alloc(0), pattern(1, 1), pattern(13, 2)];
      const stream = framed(...frames);
      let expected = 0;
      for (let split = 0; split <= stream.length; split++) {
        env.client.send(clientId, [stream.subarray(0, split)]);
        await env.advance(0.5);
        env.client.send(clientId, [stream.subarray(split)]);
        expected += frames.length;
        await env.waitUntil(() => server.frames.length === expected, `frames split at ${split}`);
      }
      server.received.forEach((bytes, i) => assert.deepEqual(bytes, frames[i % frames.length]));
    }));

  test(`${name} network: frames sent one byte at a time are reassembled`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, clientId } = await connectPair(env);
      const frames = [pattern(3), Buffer.alloc(0), pattern(20, 1)];
      for (const byte of framed(...frames)) {
        env.client.send(clientId, [Buffer.from([byte])]);
        await env.advance(0.2);
      }
      await env.waitUntil(() => server.frames.length === 3, 'three frames');
      assert.deepEqual(server.received, frames);
    }));

  test(`${name} network: frames of all sizes arrive intact and in order with random chunking and credits`, (context) =>
    withNetwork(context, factory, async (env) => {
      const random = new Random(4);
      const { server, client, serverId, clientId } = await connectPair(env, { serverCredits: 0 });
      const sizes = [0, 1, 100, 4096, 70_000, 65_532, 65_536, 300_000, 3_000_000];
      const frames = Array.from({ length: 120 }, (_, i) => pattern(random.below(random.pick(sizes) + 1), i));
      const stream = framed(...frames);
      for (let position = 0; position < stream.length;) {
        const end = Math.min(stream.length, position + random.between(1, 200_000));
        const chunk = stream.subarray(position, end);
        client.withoutCallbacks(() => env.client.send(clientId, [chunk]));
        position = end;
        if (random.chance(0.5)) server.setCredits(serverId, random.below(9));
        if (random.chance(0.3)) await env.advance(random.chance(0.2) ? 1 : 0.1);
      }
      server.setCredits(serverId, 1000);
      await env.waitUntil(() => server.frames.length === frames.length, 'all frames');
      server.received.forEach((bytes, i) => assert.ok(bytes.equals(frames[i] as Buffer), `frame ${i}`));
    }));

  test(`${name} network: a burst of small frames is delivered in order in few callbacks`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, clientId } = await connectPair(env);
      let tables = 0;
      server.onTable = () => tables++;
      const frames = Array.from({ length: 2000 }, (_, i) => pattern(20 + (i % 7), i));
      env.client.send(clientId, [framed(...frames)]);
      await env.waitUntil(() => server.frames.length === 2000, 'all frames');
      assert.deepEqual(server.received, frames);
      assert.ok(tables < 1000, `${tables} calls for 2000 frames`);
    }));
}

function viewSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: retained frames stay valid after the callback, but views do not`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, clientId } = await connectPair(env);
      const frames = [pattern(50, 1), pattern(60, 2), pattern(400_000, 3), pattern(70, 4), pattern(80, 5)];
      const retained: Buffer[] = [];
      const views: Buffer[] = [];
      let seen = 0;
      server.onTable = (table) => {
        for (let i = 0; i < table.count; i++, seen++) {
          if (seen % 2 === 1) {
            views.push(table.buffer(i).subarray(table.start(i), table.end(i)));
            continue;
          }
          const retainedFrame = table.retain(i);
          retained.push(retainedFrame);
          assert.deepEqual(
            table.buffer(i).subarray(table.start(i), table.end(i)),
            retainedFrame,
            'the table is still readable after retain',
          );
        }
      };
      for (const frame of frames) env.client.send(clientId, [framed(frame)]);
      await env.waitUntil(() => server.frames.length === 5, 'five frames');
      env.client.send(clientId, [framed(...Array.from({ length: 3000 }, () => Buffer.alloc(100, 0xaa)))]);
      await env.waitUntil(() => server.frames.length === 3005, 'more frames');
      assert.deepEqual(retained.slice(0, 3), [frames[0], frames[2], frames[4]]);
      // Views point into the receive buffer, which has since been poisoned or reused.
      assert.notDeepEqual(views[0], frames[1]);
      assert.notDeepEqual(views[1], frames[3]);
      assert.deepEqual(server.received.slice(0, 5), frames);
    }));

  test(`${name} network: the caller owns a retained large frame and may modify it`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, clientId } = await connectPair(env);
      const retained: Buffer[] = [];
      server.onTable = (table) => {
        for (let i = 0; i < table.count; i++) retained.push(table.retain(i));
      };
      for (let round = 0; round < 4; round++) {
        env.client.send(clientId, [framed(pattern(1_500_000, round))]);
        await env.waitUntil(() => retained.length === round + 1, 'a frame');
        retained[round]?.fill(round, 0, 10);
      }
      retained.forEach((bytes, round) => {
        assert.equal(bytes.length, 1_500_000);
        assert.ok(bytes.subarray(10).equals(pattern(1_500_000, round).subarray(10)));
        assert.ok(bytes.subarray(0, 10).every((byte) => byte === round));
      });
    }));
}

function recycleSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: recycling buffers does not affect frames that are still retained`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, clientId } = await connectPair(env);
      const retained: { readonly bytes: Buffer; readonly expected: Buffer }[] = [];
      const sizes = [100, 3000, 20_000, 70_000, 400_000, 1_500_000];
      let seen = 0;
      server.onTable = (table) => {
        for (let i = 0; i < table.count; i++, seen++) {
          const expected = pattern(sizes[seen % sizes.length] as number, seen);
          const bytes = table.retain(i);
          assert.ok(bytes.equals(expected), `frame ${seen} is intact`);
          if (seen % 5 === 0) retained.push({ bytes, expected });
          else env.server.recycle(bytes);
        }
      };
      for (let round = 0; round < 60; round++) {
        env.client.send(clientId, [framed(pattern(sizes[round % sizes.length] as number, round))]);
        await env.waitUntil(() => seen === round + 1, 'a frame');
      }
      for (const { bytes, expected } of retained)
        assert.ok(bytes.equals(expected), 'the memory of a retained frame was not reused');
    }));
}

function frameSizeSuite(name: string, factory: NetworkFactory): void {
  for (const sizeBytes of [-1, -(2 ** 31), 1001, 2 ** 31 - 1]) {
    test(`${name} network: a frame size of ${sizeBytes} closes only the offending connection`, (context) =>
      withNetwork(context, factory, async (env) => {
        const serverLimits = limits({ maxFrameBytes: 1000 });
        const { server, client, serverId, clientId, listener } = await connectPair(env, { serverLimits });
        const other = env.client.connect({
          host: env.host,
          port: listener.port,
          limits: limits(),
          handler: client,
        });
        await env.waitUntil(() => server.opened.size === 2, 'the other connection');
        env.client.send(clientId, [framed(pattern(1000)), sizePrefix(sizeBytes), framed(pattern(5))]);
        await env.waitUntil(
          () => server.closed.size === 1 && client.closed.size === 1,
          'the connection to close',
        );
        assert.equal(server.closed.get(serverId)?.reason, 'frame-size');
        assert.match(server.closed.get(serverId)?.detail ?? '', new RegExp(String(sizeBytes)));
        assert.ok(client.closed.has(clientId));
        env.client.send(other, [framed(pattern(7))]);
        await env.waitUntil(() => server.frames.length >= 2, 'a frame on the other connection');
        assert.deepEqual(
          server.received,
          [pattern(1000), pattern(7)],
          'the preceding valid frame was delivered',
        );
      }));
  }

  test(`${name} network: an invalid size prefix is detected when it arrives byte by byte`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, serverId, clientId } = await connectPair(env);
      for (const byte of [0xff, 0xff, 0xff, 0xfe]) {
        env.client.send(clientId, [Buffer.from([byte])]);
        await env.advance(0.5);
      }
      await env.waitUntil(() => server.closed.size === 1, 'the connection to close');
      assert.equal(server.closed.get(serverId)?.reason, 'frame-size');
    }));

  test(`${name} network: a large size prefix allocates only the received bytes plus a constant`, (context) =>
    withNetwork(context, factory, async (env) => {
      const serverLimits = limits({ maxFrameBytes: 2 ** 30, budget: { maxBytes: 2 ** 31, usedBytes: 0 } });
      const { server, clientId } = await connectPair(env, { serverLimits });
      const before = process.memoryUsage().arrayBuffers;
      env.client.send(clientId, [sizePrefix(2 ** 30), pattern(100_000)]);
      await env.waitUntil(() => serverLimits.budget.usedBytes >= 100_000, 'the bytes to arrive');
      await env.advance(5);
      const { usedBytes } = serverLimits.budget;
      assert.ok(usedBytes <= 100_000 + 2 * 1024 * 1024, `${usedBytes} bytes are charged to the budget`);
      const allocatedBytes = process.memoryUsage().arrayBuffers - before;
      assert.ok(allocatedBytes < 8 * 1024 * 1024, `${allocatedBytes} bytes were allocated`);
      assert.equal(server.frames.length, 0);
    }));
}
