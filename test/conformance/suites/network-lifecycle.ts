import assert from 'node:assert/strict';
import test from 'node:test';
import {
  connectPair,
  framed,
  limits,
  type NetworkFactory,
  Recorder,
  withNetwork,
} from '../support/network-helpers.ts';
import { awaitCallback, pattern } from '../support/conformance-env.ts';
import { listenOn } from '../../../src/io/testing/network-fixture.ts';

/** Conformance tests for listening, connecting and closing. */
export function networkLifecycleSuite(name: string, factory: NetworkFactory): void {
  listenSuite(name, factory);
  connectSuite(name, factory);
  malformedAddressSuite(name, factory);
  closeSuite(name, factory);
  idleSuite(name, factory);
}

function listenSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: listening on a port in use throws an error that names the address`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { listener } = await connectPair(env);
      assert.ok(listener.port > 0);
      await assert.rejects(
        listenOn(env.server, {
          host: env.host,
          port: listener.port,
          limits: limits(),
          handler: new Recorder(env.server),
        }),
        (error: Error & { code?: string }) =>
          error.name === 'BrokerError' &&
          error.code === 'LISTEN_FAILED' &&
          error.message.includes(String(listener.port)) &&
          error.message.includes(env.host),
      );
    }));

  test(`${name} network: a closed listener refuses new connections and keeps existing connections open`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { listener, server, client, clientId } = await connectPair(env);
      listener.close();
      // Closing twice is a no-op.
      listener.close();
      await env.advance(1);
      const refused = env.client.connect({
        host: env.host,
        port: listener.port,
        limits: limits(),
        handler: client,
      });
      await env.waitUntil(() => client.closed.has(refused), 'the connection to be refused');
      assert.equal(client.closed.get(refused)?.reason, 'connect');
      env.client.send(clientId, [framed(pattern(5))]);
      await env.waitUntil(() => server.frames.length === 1, 'a frame');
      const sameAddress = { host: env.host, port: listener.port, limits: limits(), handler: server };
      assert.equal((await listenOn(env.server, sameAddress)).port, listener.port, 'the port is free again');
    }));

  test(`${name} network: a paused listener closes or queues new connections`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { listener, server, client, clientId } = await connectPair(env);
      const connect = () =>
        env.client.connect({ host: env.host, port: listener.port, limits: limits(), handler: client });
      server.withoutCallbacks(() => listener.setAccepting(false));
      const second = connect();
      await env.advance(20);
      assert.equal(server.opened.size, 1);
      env.client.send(clientId, [framed(pattern(5))]);
      await env.waitUntil(() => server.frames.length === 1, 'a frame on the existing connection');
      server.withoutCallbacks(() => listener.setAccepting(true));
      // If the listener closed the connection instead of queuing it, connect again.
      if (client.closed.has(second)) connect();
      await env.waitUntil(() => server.opened.size === 2, 'another connection');
    }));
}

function connectSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: both ends learn the peer's address, and connection IDs are never reused`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, clientId, serverId, listener } = await connectPair(env);
      assert.equal(client.opened.get(clientId)?.port, listener.port);
      assert.equal(client.opened.get(clientId)?.host, env.host);
      assert.ok((server.opened.get(serverId)?.port ?? 0) > 0);
      const seen = new Set([clientId]);
      for (let i = 0; i < 5; i++) {
        const id = env.client.connect({
          host: env.host,
          port: listener.port,
          limits: limits(),
          handler: client,
        });
        assert.ok(Number.isSafeInteger(id) && id > 0 && !seen.has(id));
        seen.add(id);
        await env.waitUntil(() => client.opened.has(id), 'a connection');
        env.client.close(id, 'now');
        await env.waitUntil(() => client.closed.has(id), 'the connection to close');
      }
    }));

  test(`${name} network: a failed connect is reported asynchronously as a close without an open`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { listener, client } = await connectPair(env);
      listener.close();
      await env.advance(1);
      const id = client.withoutCallbacks(() =>
        env.client.connect({ host: env.host, port: listener.port, limits: limits(), handler: client }),
      );
      assert.ok(!client.closed.has(id));
      await env.waitUntil(() => client.closed.has(id), 'the failure');
      assert.equal(client.closed.get(id)?.reason, 'connect');
      assert.notEqual(client.closed.get(id)?.detail, '');
      assert.ok(!client.opened.has(id));
    }));

  test(`${name} network: closing a connection before it is established reports a single close`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { listener, client } = await connectPair(env);
      const id = env.client.connect({
        host: env.host,
        port: listener.port,
        limits: limits(),
        handler: client,
      });
      client.withoutCallbacks(() => env.client.close(id, 'now'));
      await env.waitUntil(() => client.closed.has(id), 'the connection to close');
      await env.advance(5);
      assert.equal(client.closed.get(id)?.reason, 'local');
      assert.ok(!client.opened.has(id));
    }));
}

function malformedAddressSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: a connection to a malformed address fails like any other`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { listener, client } = await connectPair(env);
      const { port } = listener;
      const assertFails = async (address: { host: string; port: number }) => {
        const id = env.client.connect({ ...address, limits: limits(), handler: client });
        await env.waitUntil(() => client.closed.has(id), 'the connection to fail');
        assert.equal(client.closed.get(id)?.reason, 'connect');
      };
      await assertFails({ host: `${env.host}\0b`, port });
      // An IPv6 literal, which skips the resolver, may have a zone of any length.
      for (const length of [60, 300]) await assertFails({ host: `::1%${'a'.repeat(length)}`, port: 0 });
      await assertFails({ host: env.host, port: port + 65_536 });
      await assertFails({ host: env.host, port: port - 65_536 });
      // Node takes an empty host for localhost.
      listener.close();
      await env.advance(1);
      await assertFails({ host: '', port });
    }));
}

function closeSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: an immediate close is reported once, asynchronously, at both ends`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, serverId, clientId } = await connectPair(env);
      server.withoutCallbacks(() => {
        env.server.close(serverId, 'now');
        env.server.close(serverId, 'now');
      });
      assert.equal(server.closed.size, 0);
      await env.waitUntil(() => server.closed.size === 1 && client.closed.size === 1, 'both ends to close');
      assert.equal(server.closed.get(serverId)?.reason, 'local');
      assert.ok(['peer', 'reset'].includes(client.closed.get(clientId)?.reason ?? ''));
      // Calls on a closed connection are ignored.
      env.server.setCredits(serverId, 5);
      env.server.close(serverId, 'drain');
      await env.advance(3);
    }));

  test(`${name} network: a draining close sends all queued data first`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, serverId, clientId } = await connectPair(env, { clientCredits: 0 });
      const frames = Array.from({ length: 12 }, (_, i) => pattern(1_000_000, i));
      for (const frame of frames) env.server.send(serverId, [framed(frame)]);
      server.withoutCallbacks(() => env.server.close(serverId, 'drain'));
      await env.advance(5);
      client.setCredits(clientId, 100);
      await env.waitUntil(() => client.closed.size === 1 && server.closed.size === 1, 'both ends to close');
      assert.equal(client.frames.length, 12);
      client.received.forEach((bytes, i) => assert.ok(bytes.equals(frames[i] as Buffer)));
      assert.equal(server.closed.get(serverId)?.reason, 'local');
      assert.equal(client.closed.get(clientId)?.reason, 'peer');
    }));

  test(`${name} network: a closed connection delivers no more frames`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, serverId, clientId } = await connectPair(env);
      server.onTable = () => env.server.close(serverId, 'now');
      env.client.send(clientId, [framed(pattern(10)), framed(pattern(20))]);
      await env.waitUntil(() => server.closed.size === 1, 'the connection to close');
      await env.advance(3);
      assert.ok(server.frames.length <= 2);
      const before = server.frames.length;
      env.client.send(clientId, [framed(pattern(10))]);
      await env.advance(3);
      assert.equal(server.frames.length, before);
    }));

  test(`${name} network: shutdown closes connections before it calls back`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, serverId, clientId } = await connectPair(env);
      await awaitCallback<null>(env, (done) => env.server.shutdown(() => done(null)));
      assert.equal(server.closed.get(serverId)?.reason, 'local');
      if (env.client !== env.server) {
        await env.waitUntil(() => client.closed.has(clientId), 'the peer to close');
      }
    }));
}

function idleSuite(name: string, factory: NetworkFactory): void {
  test(`${name} network: a draining connection is idle while its peer does not read, and can still be closed immediately`, (context) =>
    withNetwork(context, factory, async (env) => {
      const { server, client, serverId, clientId } = await connectPair(env, { clientCredits: 0 });
      for (let i = 0; i < 24; i++) env.server.send(serverId, [framed(pattern(1 << 20, i))]);
      await env.advance(20);
      env.server.close(serverId, 'drain');
      await env.advance(300);
      assert.ok(
        env.server.idleMs(serverId) >= 200,
        `the connection was idle for ${env.server.idleMs(serverId)} ms`,
      );
      assert.equal(server.closed.size, 0);
      client.setCredits(clientId, 12);
      await env.waitUntil(() => client.frames.length === 12, 'half of the frames');
      await env.waitUntil(() => env.server.idleMs(serverId) < 200, 'the peer to read some data');
      server.withoutCallbacks(() => env.server.close(serverId, 'now'));
      await env.waitUntil(() => server.closed.size === 1, 'the connection to close');
      assert.equal(server.closed.get(serverId)?.reason, 'local');
      assert.equal(env.server.idleMs(serverId), 0);
    }));
}
