import assert from 'node:assert/strict';
import { test } from 'node:test';
import { developmentConfig } from '../sources/development-profile.ts';

const HOST = { hostName: 'h', workingDirectory: '/' };

test('a plugin that would enforce something prevents startup, unless the user opts out', () => {
  for (const [prefix, plugin] of [
    ['', 'principal.builder.class'],
    ['listener.name.plaintext.', 'principal.builder.class'],
    ['', 'create.topic.policy.class.name'],
  ] as const) {
    const settings = { [prefix + plugin]: 'com.example.Plugin' };
    assert.throws(() => developmentConfig(settings, HOST), {
      code: 'CONFIG_INVALID',
      message: new RegExp(`odradek\\.ignored\\.plugins=${plugin}$`),
    });
    developmentConfig({ ...settings, 'odradek.ignored.plugins': plugin }, HOST);
  }
});

test("Kafka's default principal builder is accepted", () => {
  const builder = 'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder';
  assert.deepEqual(developmentConfig({ 'principal.builder.class': builder }, HOST).warnings, []);
});
