// ACLs and quotas match on client addresses, so a client must have the same address on every transport.
import assert from 'node:assert/strict';
import net from 'node:net';
import { test } from 'node:test';
import tls from 'node:tls';
import { BrokerError } from '../../src/base/broker-error.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { listenOn } from '../../src/io/testing/network-fixture.ts';
import { limits, Recorder } from '../conformance/support/network-helpers.ts';
import { tlsServer } from '../harness/security/tls.ts';
import { eventually } from '../harness/wait.ts';

for (const prefer of ['addon', 'portable'] as const)
  for (const isEncrypted of [false, true])
    test(`an IPv4 client of a dual-stack listener is reported with its IPv4 address (${prefer}, ${isEncrypted ? 'TLS' : 'plain'})`, async (t) => {
      const { network } = createPorts({ prefer });
      t.after(() => new Promise<void>((done) => network.shutdown(done)));
      const handler = new Recorder(network);
      const secured = isEncrypted ? { tls: tlsServer() } : {};
      let port: number;
      try {
        ({ port } = await listenOn(network, { host: '::', port: 0, limits: limits(), handler, ...secured }));
      } catch (error) {
        assert.ok(error instanceof BrokerError);
        return t.skip('this machine has no IPv6');
      }
      const socket = isEncrypted
        ? tls.connect({ port, host: '127.0.0.1', rejectUnauthorized: false })
        : net.connect(port, '127.0.0.1');
      t.after(() => socket.destroy());
      await eventually('the connection is accepted', () => handler.opened.size === 1, { timeoutMs: 10_000 });
      const [peer] = handler.opened.values();
      return assert.equal(peer?.host, '127.0.0.1');
    });
