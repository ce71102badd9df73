import assert from 'node:assert/strict';
import { test } from 'node:test';
import { developmentConfig } from '../../config/sources/development-profile.ts';
import { jaasFileOf } from '../../config/sources/jaas-file.ts';
import type { ProviderSources } from '../../config/sources/providers.ts';
import { MechanismSettings } from './mechanism-settings.ts';

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const FILE = `
// Shared by all listeners.
KafkaServer {
  org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="\${node.secret}";
  ${PLAIN}
    user_anna="a";
};
external.KafkaServer { ${PLAIN} user_ben="b"; };
`;

function settingsOf(
  listener: string,
  content: Buffer,
  settings: Record<string, string> = {},
): MechanismSettings {
  const sources: ProviderSources = {
    environment: { KAFKA_OPTS: '-Xmx1g -Djava.security.auth.login.config=/etc/jaas.conf -Dnode.secret=s3' },
    readFile: (path) => (path === '/etc/jaas.conf' ? content : assert.fail(path)),
    kindOf: () => 'file',
  };
  const host = { hostName: 'h', workingDirectory: '/', jaasFile: jaasFileOf(sources) };
  return new MechanismSettings(developmentConfig(settings, host), listener, 'PLAIN');
}

const usersOf = (settings: MechanismSettings): string[] => [
  ...(settings.serverLoginModule()?.options.keys() ?? []),
];

test("sasl.jaas.config overrides the listener's section, which overrides KafkaServer", () => {
  const inline = {
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTERNAL:SASL_SSL',
    'listener.name.external.plain.sasl.jaas.config': `${PLAIN} user_cleo="c";`,
  };
  assert.deepEqual(usersOf(settingsOf('INTERNAL', Buffer.from(FILE))), ['user_anna']);
  assert.deepEqual(usersOf(settingsOf('EXTERNAL', Buffer.from(FILE))), ['user_ben']);
  assert.deepEqual(usersOf(settingsOf('EXTERNAL', Buffer.from('never read'), inline)), ['user_cleo']);
});

test('a node authenticates with the first credentials in its section, regardless of line endings and encoding', () => {
  const windows = `\uFEFF${FILE.replaceAll('\n', '\r\n')}`;
  for (const content of [
    Buffer.from(FILE.replaceAll('\n', '\r')),
    Buffer.from(windows),
    Buffer.from(windows, 'utf16le'),
  ])
    assert.deepEqual(
      [...(settingsOf('INTERNAL', content).clientLoginModule()?.options.values() ?? [])],
      ['node', 's3'],
    );
});

test('the error for a malformed file names the file but no passwords', () => {
  assert.throws(
    () => settingsOf('INTERNAL', Buffer.from(`KafkaServer { ${PLAIN} user_a="secret";`)).serverLoginModule(),
    {
      message:
        'Cannot use the JAAS file /etc/jaas.conf (KAFKA_OPTS): the section KafkaServer does not end with };',
    },
  );
});

test('a file URL is percent-decoded, unless the file exists as written', () => {
  const pathOf = (location: string): string | undefined =>
    jaasFileOf({
      environment: { KAFKA_OPTS: `-Djava.security.auth.login.config=${location}` },
      readFile: (path) => assert.fail(path),
      kindOf: (path) => (path === '/as%20written' ? 'file' : 'missing'),
    })?.path;
  assert.equal(pathOf('file:/a%20b/%C3%A4%'), '/a b/ä%');
  assert.equal(pathOf('=file:///a%20b'), '/a b');
  assert.equal(pathOf('/a%20b'), '/a%20b');
  assert.equal(pathOf('file:/as%20written'), '/as%20written');
});
