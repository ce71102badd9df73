import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveInlineProperties } from './inline-properties.ts';

function protocolOf(base: string, ...values: string[]): string | undefined {
  return resolveInlineProperties(new Map([['security.protocol', base]]), values).get('security.protocol');
}

test("rpk's properties change only their own part of the security protocol", () => {
  assert.equal(protocolOf('PLAINTEXT', 'user=a', 'pass=b'), 'SASL_PLAINTEXT');
  assert.equal(protocolOf('SSL', 'user=a', 'pass=b'), 'SASL_SSL');
  assert.equal(protocolOf('SASL_PLAINTEXT', 'tls.enabled=true'), 'SASL_SSL');
  assert.equal(protocolOf('SASL_SSL', 'tls.enabled=false'), 'SASL_PLAINTEXT');
  assert.equal(protocolOf('SASL_SSL', 'brokers=h'), 'SASL_SSL');
});

test('incomplete credentials are rejected without printing the password', () => {
  assert.throws(() => protocolOf('SSL', 'pass=secret'), {
    message: '-X has a password but no sasl.username',
  });
  assert.throws(() => protocolOf('SSL', 'user=a'), /no sasl\.password/);
  assert.throws(() => protocolOf('SSL', 'pass:secret'), { message: 'invalid -X: expected name=value' });
});
