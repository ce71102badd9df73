import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authorizerConfig, authorizerProblem, STANDARD_AUTHORIZER } from './authorizers.ts';
import { developmentConfig } from './development.ts';

const HOST = { hostName: 'here', workingDirectory: '/' };

function configured(settings: Readonly<Record<string, string>>) {
  return authorizerConfig(
    developmentConfig({ 'authorizer.class.name': STANDARD_AUTHORIZER, ...settings }, HOST),
  );
}

test('super.users is split on semicolons, and resources without ACLs are denied by default', () => {
  assert.equal(authorizerConfig(developmentConfig({}, HOST)), null);
  const config = configured({ 'super.users': 'User:anna; User:CN=bert,O=x ;' });
  assert.deepEqual([...(config?.superUsers ?? [])], ['User:anna', 'User:CN=bert,O=x']);
  assert.equal(config?.allowsWithoutAcl, false);
  assert.equal(configured({ 'allow.everyone.if.no.acl.found': 'TRUE' })?.allowsWithoutAcl, true);
});

test('invalid authorizer settings are reported with the allowed values', () => {
  assert.throws(() => configured({ 'super.users': 'anna' }), /"anna".*User:NAME/);
  assert.throws(() => configured({ 'allow.everyone.if.no.acl.found': 'yes' }), /allowed: true, false/);
  const other = { get: () => 'com.example.Authorizer', isSet: () => true };
  assert.match(authorizerProblem(other) ?? '', new RegExp(`allowed: ${STANDARD_AUTHORIZER}`));
});
