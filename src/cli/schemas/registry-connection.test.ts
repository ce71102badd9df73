import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { redactValue } from '../profile/client-properties.ts';
import { connectRegistry, registrySetting } from './registry-connection.ts';
import { NO_REGISTRY } from './registry-options.ts';

test('the default registry is used only with a local cluster', (t) => {
  const { env } = process;
  t.after(() => (process.env = env));
  process.env = { ...env, ODRADEK_SCHEMA_REGISTRY_URL: '' };
  // Creating a client sends no request.
  const connect = (address: string, extra = {}): unknown =>
    connectRegistry({ bootstrapServer: [address], timeout: '1s', ...extra });
  for (const address of ['localhost', '127.0.0.1:19092', '[::1]:9092']) connect(address);
  assert.throws(
    () => connect('kafka.invalid:9092'),
    /no schema registry is configured .* kafka\.invalid:9092/,
  );
  connect('kafka.invalid:9092', { schemaRegistryUrl: 'https://registry.invalid' });
});

test('the URL none, which every test inherits, selects no registry', async () => {
  const flags = { bootstrapServer: ['localhost'], timeout: '1s' };
  assert.equal(registrySetting(flags), NO_REGISTRY);
  await assert.rejects(connectRegistry(flags).subjects(), /No schema registry is configured/);
});

test("a profile is shown without the credentials in a registry's URL", () => {
  assert.equal(
    redactValue('schema.registry.url', 'https://app:p@ss@a.invalid/x,http://b.invalid,http://k:s@c.invalid'),
    'https://(hidden)@a.invalid/x,http://b.invalid,http://(hidden)@c.invalid',
  );
});
