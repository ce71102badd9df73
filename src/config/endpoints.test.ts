import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  endpointConflict,
  formatAddress,
  formatEndpoint,
  isWildcard,
  parseEndpoint,
  parseProtocolMap,
} from './endpoints.ts';

test('endpoint parsing upper-cases names and accepts IPv6 addresses and empty hosts', () => {
  const cases: [string, string, string, number][] = [
    ['PLAINTEXT://127.0.0.1:9092', 'PLAINTEXT', '127.0.0.1', 9092],
    ['client_1://broker-1.example.com:0', 'CLIENT_1', 'broker-1.example.com', 0],
    ['PLAINTEXT://:9092', 'PLAINTEXT', '', 9092],
    ['PLAINTEXT://[::1]:9092', 'PLAINTEXT', '::1', 9092],
    ['PLAINTEXT://[fe80::1%eth0]:65535', 'PLAINTEXT', 'fe80::1%eth0', 65535],
    ['PLAINTEXT://::1:9092', 'PLAINTEXT', '::1', 9092],
    ['A.B-C://0.0.0.0:1', 'A.B-C', '0.0.0.0', 1],
  ];
  for (const [text, listenerName, host, port] of cases) {
    assert.deepEqual(parseEndpoint(text), { listenerName, host, port }, text);
  }
});

test('malformed endpoints are rejected', () => {
  for (const invalid of [
    '',
    'localhost:9092',
    '://:9092',
    'A://host',
    'A://host:',
    'A://host:65536',
    'A://host:-1',
    'A://[::1:9092',
    'A://ho st:1',
    'A://a/b:1',
    'A://[host]:1',
    'A:host:1',
    'A://h:1,B://h:2',
    'A://h:1 ',
  ]) {
    assert.equal(parseEndpoint(invalid), null, invalid);
  }
});

test('formatting a parsed endpoint returns the original string', () => {
  for (const text of ['PLAINTEXT://[::1]:9092', 'PLAINTEXT://:9092', 'SSL://h:1']) {
    const endpoint = parseEndpoint(text);
    assert.ok(endpoint !== null);
    assert.equal(formatEndpoint(endpoint), text);
  }
  assert.equal(formatAddress({ host: '::1', port: 1 }), '[::1]:1');
});

test('wildcard addresses are recognized', () => {
  for (const host of ['', '0.0.0.0', '::', '0:0:0:0:0:0:0:0']) assert.ok(isWildcard(host), host);
  for (const host of ['127.0.0.1', '::1', 'localhost', '10.0.0.0']) assert.ok(!isWildcard(host), host);
});

test('duplicate names and ports conflict, but one port on two addresses does not', () => {
  const endpoints = (...texts: string[]) => texts.map((text) => parseEndpoint(text) ?? assert.fail(text));
  assert.equal(endpointConflict(endpoints('A://h:1', 'B://h:2', 'C://h:0', 'D://h:0')), null);
  assert.equal(endpointConflict(endpoints('A://127.0.0.1:1', 'B://[::1]:1')), null);
  assert.match(endpointConflict(endpoints('A://h:1', 'a://h:2')) ?? '', /duplicate listener name A/);
  assert.match(endpointConflict(endpoints('A://h:1', 'B://h:1')) ?? '', /both use port 1/);
  assert.match(endpointConflict(endpoints('A://127.0.0.1:1', 'B://:1')) ?? '', /both use port 1/);
});

test('the protocol map rejects unknown protocols and conflicting entries', () => {
  assert.deepEqual(
    parseProtocolMap('a:plaintext , B:SASL_SSL,'),
    new Map([
      ['A', 'PLAINTEXT'],
      ['B', 'SASL_SSL'],
    ]),
  );
  for (const invalid of ['A', 'A:TLS', ':SSL', 'A:SSL,a:PLAINTEXT'])
    assert.equal(typeof parseProtocolMap(invalid), 'string', invalid);
});
