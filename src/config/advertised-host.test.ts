import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configureForHost } from './advertised-host.ts';
import { developmentConfig } from './sources/development-profile.ts';

test('an empty listener host is advertised as the canonical host name, and a loopback listener needs no lookup', async () => {
  let lookups = 0;
  const advertisedHosts = async (settings: Record<string, string>) => {
    const config = await configureForHost(
      (hostName) => developmentConfig(settings, { hostName, workingDirectory: '/' }),
      {
        local: 'b1',
        canonical: async (name) => {
          lookups++;
          return `${name}.example.com`;
        },
      },
    );
    return config.listeners.advertised.map(({ host }) => host);
  };
  assert.deepEqual(await advertisedHosts({ listeners: 'PLAINTEXT://127.0.0.1:9092' }), ['127.0.0.1']);
  assert.equal(lookups, 0);
  assert.deepEqual(await advertisedHosts({ listeners: 'PLAINTEXT://:9092' }), ['b1.example.com']);
  const explicit = { listeners: 'PLAINTEXT://:9092', 'advertised.listeners': 'PLAINTEXT://b1:9092' };
  assert.deepEqual(await advertisedHosts(explicit), ['b1'], 'an explicitly advertised host is kept');
});
