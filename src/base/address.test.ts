import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress } from './address.ts';

test('an address may have a listener name, an IPv6 host and a default port', () => {
  assert.deepEqual(parseAddress('SASL_SSL://h:1'), { listenerName: 'SASL_SSL', host: 'h', port: 1 });
  assert.deepEqual(parseAddress(' [::1] ', 9092), { listenerName: null, host: '::1', port: 9092 });
  for (const text of ['', 'h', 'h:', ':1', 'h:0', 'h:65536', '::1:2', 'h/x:1'])
    assert.equal(parseAddress(text), null, text);
});
