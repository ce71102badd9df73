// Tests `setLimits` and `setCongested` on every network implementation.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TLSSocket } from 'node:tls';
import {
  connectPair,
  framed,
  limits,
  type NetworkFactory,
  sizePrefix,
  withNetwork,
} from '../../../test/conformance/support/network-helpers.ts';
import { nodeNetworkFactory } from '../../../test/conformance/support/node-network-env.ts';
import { virtualNetworkFactory } from '../../../test/conformance/support/virtual-network-env.ts';
import { pattern } from '../../../test/conformance/support/conformance-env.ts';
import { overTls, tlsClient, tlsServer } from '../../../test/harness/security/tls.ts';
import type { Network } from '../network.ts';
import { createPorts } from './ports.ts';
import { PortableFileOperations } from './portable/file-operations.ts';

function factoryOf(createNetwork: () => Network): NetworkFactory {
  return nodeNetworkFactory({ createNetwork, createOperations: () => new PortableFileOperations() });
}

const portsOptions = { debugPoison: true };
const FACTORIES: Readonly<Record<string, NetworkFactory>> = {
  preferred: factoryOf(() => createPorts(portsOptions).network),
  portable: factoryOf(() => createPorts({ ...portsOptions, prefer: 'portable' }).network),
  TLS: factoryOf(() => overTls(createPorts(portsOptions).network, tlsServer(), tlsClient())),
  'fallback TLS': factoryOf(() =>
    overTls(createPorts({ ...portsOptions, nodeTls: true }).network, tlsServer(), tlsClient()),
  ),
  virtual: virtualNetworkFactory(3),
};
const SMALL = { maxFrameBytes: 1000 };
const LARGE = { maxFrameBytes: 2_000_000 };

for (const [name, factory] of Object.entries(FACTORIES)) {
  test(`${name} network: a new frame size limit applies from the next frame`, (context) =>
    withNetwork(context, factory, async (fixture) => {
      const { server, serverId, clientId } = await connectPair(fixture, { serverLimits: limits(SMALL) });
      const send = (...frames: Buffer[]) => fixture.client.send(clientId, [framed(...frames)]);
      send(pattern(1000));
      await fixture.waitUntil(() => server.frames.length === 1, 'a small frame');
      server.withoutCallbacks(() => fixture.server.setLimits?.(serverId, limits(LARGE)));
      send(pattern(2_000_000));
      await fixture.waitUntil(() => server.frames.length === 2, 'a large frame');
      assert.ok(server.received[1]?.equals(pattern(2_000_000)));
      server.withoutCallbacks(() => fixture.server.setLimits?.(serverId, limits(SMALL)));
      fixture.client.send(clientId, [sizePrefix(1001)]);
      await fixture.waitUntil(() => server.closed.size === 1, 'the connection to close');
      assert.match(server.closed.get(serverId)?.detail ?? '', /size 1001 .* range of 0 to 1000 bytes/);
      assert.equal(server.closed.get(serverId)?.reason, 'frame-size');
    }));

  test(`${name} network: held memory moves to the new budget`, (context) =>
    withNetwork(context, factory, async (fixture) => {
      const [oldLimits, newLimits] = [limits(), limits()];
      const { server, serverId, clientId } = await connectPair(fixture, { serverLimits: oldLimits });
      const frame = pattern(500_000);
      fixture.client.send(clientId, [sizePrefix(frame.length), frame.subarray(0, 100_000)]);
      await fixture.waitUntil(() => oldLimits.budget.usedBytes >= 100_000, 'the first bytes');
      server.withoutCallbacks(() => fixture.server.setLimits?.(serverId, newLimits));
      await fixture.waitUntil(
        () => newLimits.budget.usedBytes >= 100_000,
        'the bytes to move to the new budget',
      );
      assert.equal(oldLimits.budget.usedBytes, 0);
      fixture.client.send(clientId, [frame.subarray(100_000)]);
      await fixture.waitUntil(() => server.frames.length === 1, 'the frame');
      assert.ok(server.received[0]?.equals(frame));
      await fixture.waitUntil(() => newLimits.budget.usedBytes === 0, 'the memory to be released');
    }));

  test(`${name} network: a connection that is waiting for memory resumes when given a new budget`, (context) =>
    withNetwork(context, factory, async (fixture) => {
      const tightLimits = limits({ budget: { maxBytes: 1000, usedBytes: 0 } });
      const { server, client, clientId, listener } = await connectPair(fixture, {
        serverLimits: tightLimits,
      });
      const target = { host: fixture.host, port: listener.port, limits: limits(), handler: client };
      const frame = pattern(6_000_000);
      // A connection can grow this far beyond its first buffer only with the exemption.
      fixture.client.send(clientId, [sizePrefix(frame.length), frame.subarray(0, 5_000_000)]);
      await fixture.waitUntil(
        () => tightLimits.budget.usedBytes >= 4_000_000,
        'the first connection to take the exemption',
      );
      fixture.client.send(fixture.client.connect(target), [framed(frame.subarray(0, 500_000))]);
      await fixture.waitUntil(() => server.opened.size === 2, 'the second connection');
      await fixture.advance(20);
      assert.equal(server.frames.length, 0, 'the second connection is waiting for memory');
      const second = [...server.opened.keys()][1] ?? 0;
      server.withoutCallbacks(() => fixture.server.setLimits?.(second, limits()));
      await fixture.waitUntil(() => server.frames.length === 1, "the second connection's frame");
      assert.equal(server.frames[0]?.connection, second);
      assert.ok(server.received[0]?.equals(frame.subarray(0, 500_000)));
    }));

  test(`${name} network: only small frames pass an exhausted budget while it is congested`, (context) =>
    withNetwork(context, factory, async (fixture) => {
      const budget = { maxBytes: 1000, usedBytes: 0 };
      const { server, client, clientId, listener } = await connectPair(fixture, {
        serverLimits: limits({ budget }),
      });
      server.withoutCallbacks(() => fixture.server.setCongested?.(budget, true));
      // Larger than the buffer that the first frame gets from an empty budget.
      const large = pattern(2_000_000);
      fixture.client.send(clientId, [framed(large, large)]);
      await fixture.waitUntil(() => budget.usedBytes > budget.maxBytes, 'the first bytes');
      const target = { host: fixture.host, port: listener.port, limits: limits(), handler: client };
      const small = pattern(60_000);
      fixture.client.send(fixture.client.connect(target), [framed(small, small, small)]);
      await fixture.waitUntil(() => server.frames.length >= 3, 'the small frames');
      for (const isCongested of [false, true]) fixture.server.setCongested?.(budget, isCongested);
      await fixture.advance(100);
      assert.equal(server.frames.length, 3);
      server.withoutCallbacks(() => fixture.server.setCongested?.(budget, false));
      await fixture.waitUntil(() => server.frames.length === 5, 'the large frames');
      assert.deepEqual(server.received, [small, small, small, large, large]);
    }));

  test(`${name} network: connections take turns at exceeding the budget`, (context) =>
    withNetwork(context, factory, async (fixture) => {
      const budget = { maxBytes: 1000, usedBytes: 0 };
      const { server, client, clientId, listener } = await connectPair(fixture, {
        serverLimits: limits({ budget }),
      });
      server.withoutCallbacks(() => fixture.server.setCongested?.(budget, true));
      const [large, other] = [pattern(2_000_000), pattern(300_000)];
      fixture.client.send(clientId, [framed(large, large, large)]);
      await fixture.waitUntil(() => budget.usedBytes > budget.maxBytes, 'the first connection');
      const { usedBytes } = budget;
      const target = { host: fixture.host, port: listener.port, limits: limits(), handler: client };
      fixture.client.send(fixture.client.connect(target), [framed(other)]);
      await fixture.waitUntil(() => budget.usedBytes > usedBytes, 'the second connection');
      await fixture.advance(20);
      server.withoutCallbacks(() => fixture.server.setCongested?.(budget, false));
      await fixture.waitUntil(() => server.frames.length === 4, 'all frames');
      assert.equal(server.received[3]?.length, large.length);
    }));
}

test('TLS writes to a socket of Node.js are at most 64 KiB', (context) =>
  withNetwork(context, FACTORIES['fallback TLS'] as NetworkFactory, async (fixture) => {
    const { server, clientId } = await connectPair(fixture);
    const write = context.mock.method(TLSSocket.prototype, 'write');
    const frame = pattern(500_000);
    fixture.client.send(clientId, [sizePrefix(frame.length), frame]);
    await fixture.waitUntil(() => server.frames.length === 1, 'the frame');
    assert.ok(server.received[0]?.equals(frame));
    assert.equal(Math.max(...write.mock.calls.map((call) => call.arguments[0].length)), 64 * 1024);
  }));
