import assert from 'node:assert/strict';
import test from 'node:test';
import { Random } from '../../../src/base/random.ts';
import type { SendPart } from '../../../src/io/network.ts';
import {
  connectPair,
  createFile,
  framed,
  isReleased,
  type NetworkFactory,
  sizePrefix,
  withNetwork,
} from '../support/network-helpers.ts';
import { pattern } from '../support/conformance-env.ts';

/** Conformance tests for sending: ordering, backpressure and file ranges. */
export function networkSendSuite(name: string, factory: NetworkFactory): void {
  backpressureSuite(name, factory);
  orderSuite(name, factory);
  trailingZerosSuite(name, factory);
  rangeSuite(name, factory);
  revocationSuite(name, factory);
  releaseOrderSuite(name, factory);
}

/** Exceeds the combined capacity of all buffers between two sockets. */
const FLOOD_BYTES = 24 * 1024 * 1024;

function backpressureSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: a slow reader causes backpressure, and onDrain fires once it catches up`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, serverId, clientId } = await connectPair(env, { clientCredits: 0 });
      const frame = pattern(1024 * 1024 - 4);
      const count = FLOOD_BYTES / (1024 * 1024);
      let unsent = 0;
      for (let i = 0; i < count; i++) {
        unsent = server.withoutCallbacks(() => env.server.send(serverId, [framed(frame)]));
        assert.equal(unsent, env.server.unsentBytes(serverId));
      }
      assert.ok(unsent > 0);
      await env.advance(10);
      assert.ok(
        env.server.unsentBytes(serverId) > 1024 * 1024,
        'a reader without credits buffers only a limited amount',
      );
      assert.equal(server.drained.length, 0);
      client.setCredits(clientId, count);
      await env.waitUntil(() => client.frames.length === count, 'all frames');
      await env.waitUntil(() => server.drained.length === 1, 'the drain');
      assert.equal(env.server.unsentBytes(serverId), 0);
      for (const bytes of client.received) assert.ok(bytes.equals(frame));
    }));

  test(`${name} network: buffers and file ranges of all sizes are sent in order`, (context) =>
    withNetwork(context, factory, async (env) => {
      const random = new Random(9);
      const { client, serverId } = await connectPair(env);
      const file = await createFile(env, 'f', 400_000);
      const frames: Buffer[] = [];
      for (let i = 0; i < 60; i++) {
        const parts: SendPart[] = [];
        const chunks: Buffer[] = [];
        for (let p = random.between(0, 5); p > 0; p--) {
          const lengthBytes = random.between(1, random.chance(0.2) ? 300_000 : 500);
          const position = random.below(400_000 - lengthBytes);
          chunks.push(random.chance(0.4) ? Buffer.alloc(0) : pattern(random.below(2000), i));
          parts.push(chunks.at(-1) as Buffer);
          chunks.push(pattern(400_000).subarray(position, position + lengthBytes));
          parts.push(file.lease(position, lengthBytes));
        }
        const frame = Buffer.concat(chunks);
        frames.push(frame);
        env.server.send(serverId, [sizePrefix(frame.length), ...parts]);
        if (random.chance(0.1)) await env.advance(0.5);
      }
      await env.waitUntil(() => client.frames.length === frames.length, 'all frames');
      client.received.forEach((bytes, i) => assert.ok(bytes.equals(frames[i] as Buffer), `frame ${i}`));
    }));
}

function orderSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: both ends can send concurrently without deadlock`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, serverId, clientId } = await connectPair(env);
      for (let i = 0; i < 6; i++) {
        env.server.send(serverId, [framed(pattern(2_000_000, i))]);
        env.client.send(clientId, [framed(pattern(2_000_000, i + 50))]);
      }
      await env.waitUntil(() => server.frames.length === 6 && client.frames.length === 6, 'all frames');
      client.received.forEach((bytes, i) => assert.ok(bytes.equals(pattern(2_000_000, i))));
      server.received.forEach((bytes, i) => assert.ok(bytes.equals(pattern(2_000_000, i + 50))));
    }));

  test(`${name} network: data queued before the connection is established is sent first`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, listener } = await connectPair(env);
      const early = env.client.connect({
        host: env.host,
        port: listener.port,
        limits: { maxFrameBytes: 100, budget: { maxBytes: 1000, usedBytes: 0 } },
        handler: client,
      });
      env.client.send(early, [framed(pattern(10, 1))]);
      await env.waitUntil(() => client.opened.has(early), 'the connection');
      env.client.send(early, [framed(pattern(10, 2))]);
      await env.waitUntil(() => server.frames.length === 2, 'both frames');
      assert.deepEqual(server.received, [pattern(10, 1), pattern(10, 2)]);
    }));
}

function trailingZerosSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: zero bytes after a range are sent exactly once, whether or not the file contains them`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { client, serverId } = await connectPair(env);
      const file = await createFile(env, 'f', 40_000);
      await new Promise<void>((done) => file.append([Buffer.from([0, 0, 0, 7, 7, 7])], () => done()));
      const trailers = [[0, 0, 0], [0], [0, 0, 1], [0, 0, 0, 0], [], [0, 0]].map((trailer) =>
        Buffer.from(trailer),
      );
      const ranges = trailers.map((_, i) => file.lease(i * 100, 40_000 - i * 100));
      ranges.forEach((range, i) => {
        // Declares that the file has three zero bytes after the range. The network may then send an all-zero
        // trailer from the file together with the range.
        range.trailingZeroBytes = 3;
        const trailer = trailers[i] as Buffer;
        env.server.send(serverId, [sizePrefix(range.lengthBytes + trailer.length), range, trailer]);
      });
      await env.waitUntil(() => client.frames.length === trailers.length, 'all frames');
      await env.waitUntil(() => ranges.every(isReleased), 'the ranges to be released');
      client.received.forEach((bytes, i) => {
        const expected = Buffer.concat([pattern(40_000).subarray(i * 100), trailers[i] as Buffer]);
        assert.ok(bytes.equals(expected), `frame ${i}`);
      });
    }));
}

function rangeSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: each range is released after it has been sent`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { client, serverId } = await connectPair(env);
      const file = await createFile(env, 'f', 2_500_000);
      const ranges = [file.lease(0, 2_500_000), file.lease(7, 100), file.lease(2_499_999, 1)];
      for (const range of ranges) env.server.send(serverId, [sizePrefix(range.lengthBytes), range]);
      await env.waitUntil(() => client.frames.length === 3, 'three frames');
      await env.waitUntil(() => ranges.every(isReleased), 'the ranges to be released');
      client.received.forEach((bytes, i) => {
        const { position, lengthBytes } = ranges[i] as { position: number; lengthBytes: number };
        assert.ok(bytes.equals(pattern(2_500_000).subarray(position, position + lengthBytes)));
      });
    }));

  test(`${name} network: ranges queued for a slow reader survive the deletion of their files`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { client, serverId, clientId } = await connectPair(env, { clientCredits: 0 });
      const lengthBytes = 2_000_000;
      for (let i = 0; i < 10; i++) {
        const file = await createFile(env, `segment-${i}`, lengthBytes);
        env.server.send(serverId, [sizePrefix(lengthBytes), file.lease(0, lengthBytes)]);
        if (i % 2 === 0) file.unlink();
        else file.close();
      }
      env.disk.removeTree(env.root);
      assert.ok(env.server.unsentBytes(serverId) > 0);
      client.setCredits(clientId, 100);
      await env.waitUntil(() => client.frames.length === 10, 'all frames');
      for (const bytes of client.received) assert.ok(bytes.equals(pattern(lengthBytes)));
    }));

  test(`${name} network: unsent ranges are released if the connection closes or is already closed`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, serverId, clientId } = await connectPair(env, { clientCredits: 0 });
      const file = await createFile(env, 'f', 2_000_000);
      const queued = Array.from({ length: 12 }, () => file.lease(0, 2_000_000));
      for (const range of queued) env.server.send(serverId, [sizePrefix(2_000_000), range]);
      assert.ok(!isReleased(queued[11] as (typeof queued)[0]));
      env.client.close(clientId, 'now');
      await env.waitUntil(() => server.closed.size === 1, 'the connection to close');
      await env.waitUntil(() => queued.every(isReleased), 'the ranges to be released');
      const late = file.lease(0, 10);
      assert.equal(env.server.send(serverId, [sizePrefix(10), late]), 0);
      assert.ok(isReleased(late));
      assert.equal(env.server.unsentBytes(serverId), 0);
    }));
}

function releaseOrderSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: a queued range stays leased when small ranges are queued behind it`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { client, serverId, clientId } = await connectPair(env, { clientCredits: 0 });
      const file = await createFile(env, 'f', 2_000_000);
      const large = Array.from({ length: 12 }, () => file.lease(0, 2_000_000));
      const ranges = [...large, ...large.map(() => file.lease(0, 100))];
      for (const range of ranges) env.server.send(serverId, [sizePrefix(range.lengthBytes), range]);
      await env.advance(10);
      assert.ok(!large.every(isReleased));
      client.setCredits(clientId, 100);
      await env.waitUntil(() => client.frames.length === ranges.length, 'all frames');
      await env.waitUntil(() => ranges.every(isReleased), 'the ranges to be released');
    }));
}

function revocationSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: truncating a queued range closes the connection without sending wrong bytes`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, serverId, clientId } = await connectPair(env, { clientCredits: 0 });
      const lengthBytes = 3_000_000;
      const file = await createFile(env, 'f', lengthBytes);
      const ranges = Array.from({ length: 8 }, () => file.lease(0, lengthBytes));
      for (const range of ranges) env.server.send(serverId, [sizePrefix(lengthBytes), range]);
      // Wait for all buffers to fill, so that only the revocation callback can make the sender notice the
      // truncation.
      await env.advance(40);
      assert.ok(env.server.unsentBytes(serverId) > 0);
      server.withoutCallbacks(() => file.truncate(1000));
      let appended = false;
      file.append([Buffer.alloc(lengthBytes, 0xee)], () => (appended = true));
      await env.waitUntil(() => appended && server.closed.size === 1, 'the connection to close');
      assert.equal(server.closed.get(serverId)?.reason, 'range');
      await env.waitUntil(() => ranges.every(isReleased), 'the ranges to be released');
      client.setCredits(clientId, 100);
      await env.waitUntil(() => client.closed.size === 1, 'the peer to close');
      for (const bytes of client.received) assert.ok(bytes.equals(pattern(lengthBytes)));
    }));

  test(`${name} network: sending a revoked range closes the connection`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, serverId } = await connectPair(env);
      const file = await createFile(env, 'f', 1000);
      const [good, revoked, following] = [file.lease(0, 10), file.lease(500, 100), file.lease(0, 5)];
      file.truncate(100);
      const parts = [sizePrefix(10), good, sizePrefix(100), revoked, sizePrefix(5), following];
      server.withoutCallbacks(() => env.server.send(serverId, parts));
      await env.waitUntil(() => server.closed.size === 1 && client.closed.size === 1, 'both ends to close');
      assert.equal(server.closed.get(serverId)?.reason, 'range');
      assert.ok([good, revoked, following].every(isReleased));
      assert.ok(client.frames.length <= 1);
    }));

  test(`${name} network: truncating a file at the end of a queued range does not affect the range`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, serverId, clientId } = await connectPair(env, { clientCredits: 0 });
      const file = await createFile(env, 'f', 3_000_000);
      for (let i = 0; i < 8; i++) {
        env.server.send(serverId, [sizePrefix(2_000_000), file.lease(0, 2_000_000)]);
      }
      file.truncate(2_000_000);
      client.setCredits(clientId, 100);
      await env.waitUntil(() => client.frames.length === 8, 'all frames');
      assert.equal(server.closed.size, 0);
    }));
}
