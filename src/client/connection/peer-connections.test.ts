import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { VirtualInternet } from '../../../sim/virtual/network.ts';
import { Random } from '../../base/random.ts';
import { METADATA } from '../apis.ts';
import { ClientError } from '../client-error.ts';
import { PeerConnections } from './peer-connections.ts';
import { UNSECURED } from '../../security/peer-security.ts';

test('the setup timeout for an unreachable peer doubles up to its maximum', () => {
  const clock = new VirtualClock();
  const internet = new VirtualInternet({ clock, random: new Random(1) });
  const network = internet.host('a');
  internet.host('b');
  internet.block('a', 'b');
  const security = { ...UNSECURED, setupTimeout: { initialMs: 1000, maxMs: 3000 } };
  const connections = new PeerConnections({
    network,
    clock,
    clientId: 'test',
    requestTimeoutMs: 30_000,
    security,
  });
  const attempts: [string, number][] = [];
  for (let i = 1; i <= 3; i++) {
    const startMs = clock.monotonicMs();
    connections.send({ host: 'b', port: 9092 }, METADATA, { topics: [] }, {}, (result) => {
      assert.ok(result instanceof ClientError);
      attempts.push([result.code, Math.round((clock.monotonicMs() - startMs) / 1000)]);
    });
    assert.ok(clock.runUntilTrue(() => attempts.length === i));
  }
  assert.deepEqual(attempts, [
    ['CONNECT_FAILED', 1],
    ['CONNECT_FAILED', 2],
    ['CONNECT_FAILED', 3],
  ]);
});
