import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STANDARD_AUTHORIZER } from '../authorizer-config.ts';
import { developmentConfig } from '../sources/development-profile.ts';

const HOST = { hostName: 'h', workingDirectory: '/' };
const ACLS = { 'authorizer.class.name': STANDARD_AUTHORIZER };

test('a custom principal builder prevents startup with an authorizer, unless the user opts out', () => {
  for (const name of ['principal.builder.class', 'listener.name.plaintext.principal.builder.class']) {
    const builder = { [name]: 'com.example.Builder' };
    assert.throws(() => developmentConfig({ ...ACLS, ...builder }, HOST), {
      code: 'CONFIG_INVALID',
      message: /DENY.*odradek\.ignored\.plugins=principal\.builder\.class$/,
    });
    assert.equal(developmentConfig(builder, HOST).pluginProblems.length, 1);
    const optOut = { 'odradek.ignored.plugins': 'principal.builder.class' };
    assert.deepEqual(developmentConfig({ ...ACLS, ...builder, ...optOut }, HOST).pluginProblems, []);
  }
});

test("policies are reported without preventing startup, and Kafka's default principal builder is not reported", () => {
  const { pluginProblems } = developmentConfig(
    {
      ...ACLS,
      'principal.builder.class':
        'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder',
      'create.topic.policy.class.name': 'com.example.Policy',
    },
    HOST,
  );
  assert.match(pluginProblems.join('\n'), /^create\.topic\.policy\.class\.name = .*would not be enforced.*$/);
});
