import assert from 'node:assert/strict';
import net from 'node:net';
import test from 'node:test';
import { bind } from './bind.ts';

test('a malformed address is rejected with LISTEN_FAILED', async () => {
  for (const address of [
    { host: '127.0.0.1', port: 65_536 },
    { host: '127.0.0.1\0b', port: 0 },
  ]) {
    await assert.rejects(bind(net.createServer(), address), { name: 'BrokerError', code: 'LISTEN_FAILED' });
  }
});
