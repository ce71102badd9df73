import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { test } from 'node:test';
import { canonicalHostName, type DnsResolver } from './canonical-host.ts';

function fakeResolver(addresses: Record<string, string>, names: Record<string, string>): DnsResolver {
  const find = async (table: Record<string, string>, key: string): Promise<string> => {
    const value = table[key];
    if (value === undefined) throw new Error(`ENOTFOUND ${key}`);
    return value;
  };
  return { lookup: (name) => find(addresses, name), reverseLookup: (address) => find(names, address) };
}

test('uses the reverse lookup of the address only if it resolves back to that address', async () => {
  const addresses = { b1: '10.0.0.1', 'b1.example.com': '10.0.0.1', 'other.example.com': '10.0.0.2' };
  const canonical = (name: string) => canonicalHostName('b1', fakeResolver(addresses, { '10.0.0.1': name }));
  assert.equal(await canonical('b1.example.com'), 'b1.example.com');
  assert.equal(await canonical('other.example.com'), 'b1');
  assert.equal(await canonical('unknown.example.com'), 'b1');
  assert.equal(await canonical('10.0.0.1'), 'b1');
  const loopback = fakeResolver({ b1: '127.0.0.1', localhost: '127.0.0.1' }, { '127.0.0.1': 'localhost' });
  assert.equal(await canonicalHostName('b1', loopback), 'b1');
  assert.equal(await canonicalHostName('b1', fakeResolver({}, {})), 'b1');
});

test('falls back to the original name when the resolver times out', async () => {
  const startMs = performance.now();
  const unresponsive: DnsResolver = {
    lookup: () => new Promise(() => {}),
    reverseLookup: () => new Promise(() => {}),
  };
  assert.equal(await canonicalHostName('b1', unresponsive), 'b1');
  assert.ok(performance.now() - startMs < 3000);
});

test('returns a valid name for the local host', async () => {
  assert.match(await canonicalHostName(hostname()), /^[\w.-]+$/);
});
