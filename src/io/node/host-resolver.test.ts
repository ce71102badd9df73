import assert from 'node:assert/strict';
import net from 'node:net';
import { suite, type TestContext, test } from 'node:test';
import { overTls, tlsClient, tlsServer } from '../../../test/harness/security/tls.ts';
import type { Network } from '../network.ts';
import { listenOn, addonOrSkip, limits, Recorder, waitUntil } from '../testing/network-fixture.ts';
import { AddonNetwork } from './addon/network.ts';
import { NodeClock } from './clock.ts';
import { HostResolver, type ResolveCallback } from './host-resolver.ts';
import { PortableNetwork } from './portable/network.ts';

const { binding, skip } = addonOrSkip();
const UNRESPONSIVE = '127.0.0.2';
const HEALTHY = '127.0.0.1';

const NETWORKS: Record<string, (resolver: HostResolver) => Network> = {
  addon: (resolver) => new AddonNetwork({ binding: binding ?? assert.fail(), resolver }),
  portable: (resolver) => new PortableNetwork({ clock: new NodeClock(), resolver }),
  TLS: (resolver) =>
    overTls(new PortableNetwork({ clock: new NodeClock(), resolver }), tlsServer(), tlsClient()),
};

function openNetwork(t: TestContext, name: string, resolver: HostResolver): Network {
  const network = NETWORKS[name]?.(resolver) ?? assert.fail();
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  return network;
}

/** Listens with a full accept queue, so that the kernel drops further SYNs. */
async function listenWithFullBacklog(t: TestContext, port: number): Promise<void> {
  const network = openNetwork(t, 'addon', new HostResolver());
  network
    .listen({ host: UNRESPONSIVE, port, backlog: 1, limits: limits(), handler: new Recorder() })
    .setAccepting(false);
  for (let i = 0; i < 2; i++) {
    const socket = net.connect({ host: UNRESPONSIVE, port }).on('error', () => {});
    t.after(() => socket.destroy());
    await new Promise((done) => socket.once('connect', done));
  }
}

suite('connecting by name', { skip, concurrency: true }, () => {
  for (const name of Object.keys(NETWORKS)) {
    test(`${name}: abandons an unresponsive address and tries it last afterward`, async (t) => {
      const addresses = [UNRESPONSIVE, HEALTHY].map((address) => ({ address, family: 4 }));
      const resolver = new HostResolver((_host, done) => setImmediate(done, null, addresses));
      const network = openNetwork(t, name, resolver);
      const { port } = await listenOn(network, {
        host: HEALTHY,
        port: 0,
        limits: limits(),
        handler: new Recorder(),
      });
      await listenWithFullBacklog(t, port);
      const handler = new Recorder();
      network.connect({ host: 'localhost', port, limits: limits(), handler });
      await waitUntil(() => handler.opened.length > 0, 'the connection to open');
      assert.deepEqual([handler.peers, handler.closed], [[`${HEALTHY}:${port}`], []]);
      const order = await new Promise((done) => resolver.resolve('localhost', (_, all) => done(all)));
      assert.deepEqual(order, addresses.toReversed());
    });

    test(`${name}: concurrent connections share one lookup and its failure`, async (t) => {
      const lookups: ResolveCallback[] = [];
      const network = openNetwork(t, name, new HostResolver((_host, done) => lookups.push(done)));
      const handler = new Recorder();
      for (let i = 0; i < 5; i++) network.connect({ host: 'localhost', port: 1, limits: limits(), handler });
      assert.equal(lookups.length, 1);
      lookups[0]?.(Object.assign(new Error('timed out'), { code: 'EAI_AGAIN' }), []);
      await waitUntil(() => handler.closed.length === 5, 'the failures');
      assert.ok(handler.closed.every(({ reason }) => reason === 'connect'));
    });
  }
});

test('previously failed names are looked up one at a time, without delaying other names', () => {
  const inFlight = new Map<string, ResolveCallback>();
  const resolver = new HostResolver((host, done) => inFlight.set(host, done));
  const fail = (host: string): void => {
    const done = inFlight.get(host);
    inFlight.delete(host);
    done?.(new Error('timed out'), []);
  };
  for (const host of ['a', 'b']) resolver.resolve(host, () => {});
  for (const host of ['a', 'b']) fail(host);
  for (const host of ['a', 'b', 'healthy']) resolver.resolve(host, () => {});
  assert.deepEqual([...inFlight.keys()], ['a', 'healthy']);
  fail('a');
  assert.deepEqual([...inFlight.keys()], ['healthy', 'b']);
});
