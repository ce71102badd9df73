import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configureForHost } from './advertised-host.ts';
import { developmentConfig } from './development.ts';

test('the canonical host name is looked up and advertised only for listeners bound to all interfaces', async () => {
  let asked = 0;
  const advertisedOf = async (settings: Record<string, string>) => {
    const config = await configureForHost(
      (hostName) => developmentConfig(settings, { hostName, workingDirectory: '/' }),
      {
        own: 'b1',
        canonical: async (name) => {
          asked++;
          return `${name}.example.com`;
        },
      },
    );
    return config.listeners.advertised.map(({ host }) => host);
  };
  assert.deepEqual(await advertisedOf({ listeners: 'PLAINTEXT://127.0.0.1:9092' }), ['127.0.0.1']);
  assert.equal(asked, 0);
  assert.deepEqual(await advertisedOf({ listeners: 'PLAINTEXT://:9092' }), ['b1.example.com']);
  const named = { listeners: 'PLAINTEXT://:9092', 'advertised.listeners': 'PLAINTEXT://b1:9092' };
  assert.deepEqual(await advertisedOf(named), ['b1'], 'an explicitly advertised host is kept');
});
