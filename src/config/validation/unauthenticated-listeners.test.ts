import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STANDARD_AUTHORIZER } from '../authorizer-config.ts';
import { developmentConfig } from '../sources/development-profile.ts';
import { isAddress, isLoopback, unauthenticatedListeners } from './unauthenticated-listeners.ts';

function findUnauthenticated(settings: Record<string, string>): [string, string][] {
  const config = developmentConfig(
    { 'ssl.truststore.location': '/ca.crt', ...settings },
    { hostName: 'here', workingDirectory: '/' },
  );
  return unauthenticatedListeners(config).map(({ endpoint, remedy }) => [endpoint, remedy]);
}

const PROTOCOL_MAP = 'listener.security.protocol.map';
const CLIENT_AUTH = 'ssl.client.auth';

test('PLAINTEXT broker and controller listeners are reported as unauthenticated', () => {
  const listeners = 'CLIENTS://:9092,USERS://:9093,CONTROLLER://:9094';
  const settings = {
    listeners,
    [PROTOCOL_MAP]: 'CLIENTS:PLAINTEXT,USERS:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name': 'CLIENTS',
    'controller.quorum.voters': '1@here:9094',
  };
  assert.deepEqual(findUnauthenticated(settings), [
    [
      'CLIENTS://:9092',
      `map CLIENTS to SASL_SSL (or to SSL with ssl.client.auth=required) in ${PROTOCOL_MAP}`,
    ],
    [
      'CONTROLLER://:9094',
      `map CONTROLLER to SASL_SSL (or to SSL with ssl.client.auth=required) in ${PROTOCOL_MAP}`,
    ],
  ]);
});

test('an SSL listener is reported unless it requires client certificates, or requests them and enforces ACLs', () => {
  const listeners = 'SSL://here:9092';
  const remedy = 'set listener.name.ssl.ssl.client.auth=required';
  assert.deepEqual(findUnauthenticated({ listeners }), [['SSL://here:9092', remedy]]);
  assert.deepEqual(findUnauthenticated({ listeners, [CLIENT_AUTH]: 'requested' }), [
    ['SSL://here:9092', remedy],
  ]);
  assert.deepEqual(findUnauthenticated({ listeners, [CLIENT_AUTH]: 'required' }), []);
  assert.deepEqual(findUnauthenticated({ listeners, 'listener.name.ssl.ssl.client.auth': 'required' }), []);
  const withAuthorizer = { 'authorizer.class.name': STANDARD_AUTHORIZER };
  assert.deepEqual(findUnauthenticated({ listeners, ...withAuthorizer, [CLIENT_AUTH]: 'requested' }), []);
  const allowEveryone = { ...withAuthorizer, 'allow.everyone.if.no.acl.found': 'true' };
  assert.equal(findUnauthenticated({ listeners, ...allowEveryone, [CLIENT_AUTH]: 'requested' }).length, 1);
});

test('loopback addresses, other addresses and host names are distinguished', () => {
  for (const host of ['127.0.0.1', '127.1.2.3', '::1', '0:0:0:0:0:0:0:1', '::ffff:127.0.0.1', 'localhost'])
    assert.ok(isLoopback(host), host);
  for (const host of ['', '0.0.0.0', '::', '10.0.0.1', '::11', 'fe80::1', '1', 'here', '127.example.com'])
    assert.ok(!isLoopback(host), host);
  for (const host of ['', '0.0.0.0', '::', '10.0.0.1', 'fe80::1%eth0']) assert.ok(isAddress(host), host);
  for (const host of ['here', 'kafka-1.example.com', '10.example.com']) assert.ok(!isAddress(host), host);
});
