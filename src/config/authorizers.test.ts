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

test('super users stand behind one another with semicolons, and nothing is open unless it is said', () => {
  assert.equal(authorizerConfig(developmentConfig({}, HOST)), null);
  const config = configured({ 'super.users': 'User:anna; User:CN=bert,O=x ;' });
  assert.deepEqual([...(config?.superUsers ?? [])], ['User:anna', 'User:CN=bert,O=x']);
  assert.equal(config?.allowsWithoutAcl, false);
  assert.equal(configured({ 'allow.everyone.if.no.acl.found': 'TRUE' })?.allowsWithoutAcl, true);
});

test('what is wrong with the settings of the authorizer is one line with what would be right', () => {
  assert.throws(() => configured({ 'super.users': 'anna' }), /"anna".*User:NAME/);
  assert.throws(() => configured({ 'allow.everyone.if.no.acl.found': 'yes' }), /allowed: true, false/);
  const other = { get: () => 'com.example.Authorizer', isSet: () => true };
  assert.match(authorizerProblem(other) ?? '', new RegExp(`allowed: ${STANDARD_AUTHORIZER}`));
});
