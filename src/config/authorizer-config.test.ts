import assert from 'node:assert/strict';
import { test } from 'node:test';
import { authorizerConfig, authorizerProblem, STANDARD_AUTHORIZER } from './authorizer-config.ts';
import { developmentConfig } from './sources/development-profile.ts';

const HOST = { hostName: 'here', workingDirectory: '/' };

function authorizerWith(settings: Readonly<Record<string, string>>) {
  return authorizerConfig(
    developmentConfig({ 'authorizer.class.name': STANDARD_AUTHORIZER, ...settings }, HOST),
  );
}

test('super.users is split on semicolons, and resources without ACLs are denied by default', () => {
  assert.equal(authorizerConfig(developmentConfig({}, HOST)), null);
  const config = authorizerWith({ 'super.users': 'User:anna; User:CN=bert,O=x ;' });
  assert.deepEqual([...(config?.superUsers ?? [])], ['User:anna', 'User:CN=bert,O=x']);
  assert.equal(config?.allowEveryoneIfNoAcl, false);
  assert.equal(authorizerWith({ 'allow.everyone.if.no.acl.found': 'TRUE' })?.allowEveryoneIfNoAcl, true);
});

test('invalid authorizer settings are reported with the allowed values', () => {
  assert.throws(() => authorizerWith({ 'super.users': 'anna' }), /"anna".*User:NAME/);
  assert.throws(() => authorizerWith({ 'allow.everyone.if.no.acl.found': 'yes' }), /allowed: true, false/);
  const customAuthorizer = { get: () => 'com.example.Authorizer', isSet: () => true };
  assert.match(authorizerProblem(customAuthorizer) ?? '', new RegExp(`allowed: ${STANDARD_AUTHORIZER}`));
});
