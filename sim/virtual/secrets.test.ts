import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeSecrets } from '../../src/io/node/node-secrets.ts';
import type { SecretHash } from '../../src/io/secrets.ts';
import { VirtualClock } from './clock.ts';
import { virtualSecurityPorts } from './secrets.ts';

test('a simulated host salts passwords like a real one, but synchronously, and its random bytes are deterministic', async () => {
  const salting = { salt: Buffer.from('salt'), iterations: 100 };
  const clock = new VirtualClock();
  for (const hash of ['sha256', 'sha512'] satisfies SecretHash[]) {
    const expected = await new Promise((resolve) => {
      nodeSecrets.saltPassword(hash, 'password', salting, resolve);
    });
    const results: Buffer[] = [];
    const draws = [1, 2].map(() => {
      const { secrets } = virtualSecurityPorts(clock, 'n1');
      secrets.saltPassword(hash, 'password', salting, (salted) => results.push(salted));
      return secrets.random(20).toString('hex');
    });
    assert.deepEqual(results, [expected, expected]);
    assert.equal(draws[0], draws[1]);
  }
});

test('simulated hosts generate different random bytes', () => {
  const clock = new VirtualClock();
  const bytesOf = (hostName: string) => virtualSecurityPorts(clock, hostName).secrets.random(16);
  assert.notDeepEqual(bytesOf('n1'), bytesOf('n2'));
});
