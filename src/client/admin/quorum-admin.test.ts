import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatEndpoint, parseEndpoint } from './quorum-admin.ts';

test('parses and formats endpoints, including IPv6 hosts', () => {
  for (const [text, endpoint] of [
    ['CONTROLLER://127.0.0.1:9093', { name: 'CONTROLLER', host: '127.0.0.1', port: 9093 }],
    ['c-1.x://[::1]:65535', { name: 'c-1.x', host: '::1', port: 65_535 }],
  ] as const) {
    assert.deepEqual(parseEndpoint(text), endpoint);
    assert.equal(formatEndpoint(endpoint), text);
  }
  for (const text of ['', 'a:1', '://a:1', 'C://a', 'C://a:0', 'C://a:65536', 'C://::1:1', 'C://a:1/x'])
    assert.equal(parseEndpoint(text), null, text);
});
