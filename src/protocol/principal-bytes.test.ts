import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeAddress, decodePrincipal, encodeAddress, encodePrincipal } from './principal-bytes.ts';

test('principals are encoded as in Apache Kafka, and invalid encodings are rejected', () => {
  assert.equal(encodePrincipal('User:anna').toString('hex'), `00000555736572${'05'}616e6e610000`);
  for (const principal of ['User:ANONYMOUS', 'User:CN=a:b,O=ü', 'Group:', `User:${'x'.repeat(300)}`])
    for (const isTokenAuthenticated of [false, true])
      assert.deepEqual(decodePrincipal(encodePrincipal(principal, isTokenAuthenticated)), {
        principal,
        isTokenAuthenticated,
      });
  const good = encodePrincipal('User:a');
  for (const bad of [null, Buffer.alloc(0), Buffer.from('0001', 'hex'), good.subarray(0, 5)])
    assert.equal(decodePrincipal(bad), null);
});

test('IP addresses round-trip', () => {
  for (const host of ['127.0.0.1', '10.0.200.255', '::1', '::', 'fe80::1:0:2', '2001:db8:1:2:3:4:5:6', '1::'])
    assert.equal(decodeAddress(encodeAddress(host)), host);
  assert.equal(decodeAddress(encodeAddress('::ffff:10.1.2.3')), '::ffff:a01:203');
  assert.equal(decodeAddress(encodeAddress('fe80::1%eth0')), 'fe80::1');
  for (const invalid of ['', 'host', '1:2', '::1::', '1:2:3:4:5:6:7:8:9'])
    assert.equal(decodeAddress(encodeAddress(invalid)), '0.0.0.0', invalid);
  assert.equal(decodeAddress(Buffer.alloc(5)), null);
});
