import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ProviderSources } from '../config/sources/providers.ts';
import { nodeSecurityPorts } from '../io/node/security-ports.ts';
import { clientSecurity } from './client-security.ts';

const SOURCES: ProviderSources = {
  environment: { STORE_PASSWORD: 'secret', KAFKA_OPTS: '-Djava.security.auth.login.config=/client.conf' },
  readFile: () => Buffer.from('KafkaClient { a.PlainLoginModule required username="anna" password="a"; };'),
  kindOf: () => 'file',
};

test('client properties use config.providers and the KafkaClient section of the JAAS file', () => {
  const properties = new Map([
    ['security.protocol', 'SASL_SSL'],
    ['sasl.mechanism', 'PLAIN'],
    ['config.providers', 'env'],
    ['config.providers.env.class', 'org.apache.kafka.common.config.provider.EnvVarConfigProvider'],
    ['ssl.truststore.location', '/trust.p12'],
    ['ssl.truststore.password', '${env:STORE_PASSWORD}'],
  ]);
  const { tls, createSaslClient } = clientSecurity(nodeSecurityPorts, properties, () => undefined, SOURCES);
  assert.equal(tls?.settings().trustStore?.password, 'secret');
  assert.notEqual(createSaslClient, null);
});
