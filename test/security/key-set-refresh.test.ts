import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { eventually } from '../harness/wait.ts';

test('a broker fetches and refreshes the JWKS although no client authenticates', async (t) => {
  let fetchCount = 0;
  const provider = createServer((_request, response) => {
    fetchCount++;
    response.end('{"keys":[{"kty":"RSA"}]}');
  });
  await once(provider.listen(0, '127.0.0.1'), 'listening');
  t.after(() => provider.close());
  const broker = await Broker.start({
    settings: {
      listeners: 'PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0',
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': `http://127.0.0.1:${(provider.address() as AddressInfo).port}`,
      'sasl.oauthbearer.jwks.endpoint.refresh.ms': '1000',
      'sasl.oauthbearer.expected.audience': 'kafka',
      'sasl.oauthbearer.expected.issuer': 'provider',
    },
  });
  t.after(() => broker.close());
  await eventually('the JWKS is refreshed', () => fetchCount >= 2, { timeoutMs: 10_000 });
});
