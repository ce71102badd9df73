import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { canonicalHostName, type HostResolver } from './canonical-host.ts';

function resolver(addresses: Record<string, string>, names: Record<string, string>): HostResolver {
  const find = async (table: Record<string, string>, key: string): Promise<string> => {
    const found = table[key];
    if (found === undefined) throw new Error(`ENOTFOUND ${key}`);
    return found;
  };
  return { addressOf: (name) => find(addresses, name), nameOf: (address) => find(names, address) };
}

test('uses the reverse lookup of the address only if it resolves back to that address', async () => {
  const addresses = { b1: '10.0.0.1', 'b1.example.com': '10.0.0.1', 'other.example.com': '10.0.0.2' };
  const canonical = (name: string) => canonicalHostName('b1', resolver(addresses, { '10.0.0.1': name }));
  assert.equal(await canonical('b1.example.com'), 'b1.example.com');
  assert.equal(await canonical('other.example.com'), 'b1');
  assert.equal(await canonical('unknown.example.com'), 'b1');
  assert.equal(await canonical('10.0.0.1'), 'b1');
  const loopback = resolver({ b1: '127.0.0.1', localhost: '127.0.0.1' }, { '127.0.0.1': 'localhost' });
  assert.equal(await canonicalHostName('b1', loopback), 'b1');
  assert.equal(await canonicalHostName('b1', resolver({}, {})), 'b1');
});

test('falls back to the original name when the resolver times out', async () => {
  const began = performance.now();
  const dead: HostResolver = { addressOf: () => new Promise(() => {}), nameOf: () => new Promise(() => {}) };
  assert.equal(await canonicalHostName('b1', dead), 'b1');
  assert.ok(performance.now() - began < 3000);
});

test('returns a valid name for the local host', async () => {
  assert.match(await canonicalHostName(hostname()), /^[\w.-]+$/);
});
