import assert from 'node:assert/strict';
import test from 'node:test';
import { resolveHost } from './host-address.ts';

test('an IP literal resolves to the form in which a peer has it', async () => {
  for (const [literal, expected] of [
    ['10.0.0.1', '10.0.0.1'],
    ['2001:DB8:0:0:0:0:0:1', '2001:db8::1'],
    ['fe80::1%lo', 'fe80::1'],
    ['::ffff:10.0.0.1', '10.0.0.1'],
    ['::ffff:a00:1', '10.0.0.1'],
  ] as const)
    assert.equal(await new Promise((resolve) => resolveHost(literal, resolve)), expected);
});

test('a malformed host has no address', async () => {
  for (const host of ['', '127.0.0.1\0b'])
    assert.equal(await new Promise((resolve) => resolveHost(host, resolve)), null);
});
