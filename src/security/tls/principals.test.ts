import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerConfig } from '../../config/broker-config.ts';
import { settingsFrom } from '../../config/settings.ts';
import { createPrincipalMapper } from './principals.ts';

function mapperFor(rules: string): (subject: string | undefined) => string | null {
  const settings = {
    'node.id': '1',
    'process.roles': 'broker,controller',
    'controller.listener.names': 'CONTROLLER',
    listeners: 'PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093',
    'controller.quorum.voters': '1@127.0.0.1:9093',
    'listener.name.plaintext.ssl.principal.mapping.rules': rules,
  };
  const hostInfo = { hostName: 'localhost', workingDirectory: '/' };
  return createPrincipalMapper(new BrokerConfig(settingsFrom(settings, 'test'), hostInfo), 'PLAINTEXT');
}

test('the default rule uses the distinguished name, or ANONYMOUS without a certificate', () => {
  const toPrincipal = mapperFor('DEFAULT');
  assert.equal(toPrincipal('CN=anna,O=x'), 'User:CN=anna,O=x');
  assert.equal(toPrincipal(undefined), 'User:ANONYMOUS');
});

test('the first rule that matches the entire name applies', () => {
  const toPrincipal = mapperFor(
    'RULE:^CN=(.*?),OU=Services.*$/$1/L, RULE:^CN=(.*?),OU=(.*?),O=.*$/$1@$2/U ,, DEFAULT',
  );
  assert.equal(toPrincipal('CN=Mirror,OU=Services,C=DE'), 'User:mirror');
  assert.equal(toPrincipal('CN=anna,OU=lab,O=x'), 'User:ANNA@LAB');
  assert.equal(toPrincipal('O=x'), 'User:O=x');
});

test('the replacement uses the groups that match the entire name, also without anchors', () => {
  // The lookahead needs the backtracking matcher.
  for (const pattern of ['CN=(.*?),OU=(.*?)', '(?=C)CN=(.*?),OU=(.*?)'])
    assert.equal(mapperFor(`RULE:${pattern}/$1/`)('CN=bob,OU=eng'), 'User:bob');
  assert.equal(mapperFor('RULE:.*/anyone/')('CN=bob'), 'User:anyone');
});

test('a client that matches no rule has no principal', () => {
  const toPrincipal = mapperFor('RULE:^CN=(.*?),O=x$/$1/');
  assert.equal(toPrincipal('CN=anna,O=x'), 'User:anna');
  assert.equal(toPrincipal('CN=anna,O=y'), null);
});

test("replacement strings follow Java's syntax", () => {
  assert.equal(mapperFor('RULE:^CN=(.*)$/\\$1-$1-$12-$9/')('CN=a'), 'User:$1-a-a2-$9');
  assert.equal(mapperFor('RULE:CN=(.*?)/$1/')('CN=a,O=x'), 'User:a,O=x');
  assert.equal(mapperFor('RULE:^CN=((?!root).*)$/$1/,RULE:.+/other/')('CN=root'), 'User:other');
  assert.equal(
    mapperFor('RULE:^CN=((\\\\, *|\\w)+)(,.*|$)/$1/')('CN=Tkac\\, Adam,OU=x'),
    'User:Tkac\\, Adam',
  );
});

test('rejects malformed rules with an error that names the setting', () => {
  for (const rules of ['default', 'DEFAULT/L', 'RULE:a/$1', 'RULE:a/$1/L/U', 'rule:a/b/', 'RULE:(/b/'])
    assert.throws(
      () => mapperFor(rules),
      /ssl\.principal\.mapping\.rules.*(is not a valid rule|is not a supported regular)/,
      rules,
    );
});

test('named groups and POSIX classes yield the same principal as in Java', () => {
  const mapWith = (rules: string) => mapperFor(`${rules},DEFAULT`)('CN=anna,OU=Lab 1,O=x');
  assert.equal(mapWith('RULE:^CN=(?<user>[^,]+),OU=(?<unit>\\w+).*$/${user}@${unit}/'), 'User:anna@Lab');
  assert.equal(mapWith('RULE:^CN=(\\p{Alpha}+),.*$/$1/'), 'User:anna');
  assert.equal(mapWith('RULE:(?i)^cn=(?!root)(\\p{Upper}++),ou=(lab)\\h.*$/$2-$1/'), 'User:Lab-anna');
  assert.equal(mapWith('RULE:^CN=([a-z&&[^n]]+).*$/$1/'), 'User:a');
});

test('rejects a rule at startup if it names an unknown group or uses an unsupported Java regex feature', () => {
  assert.throws(() => mapperFor('RULE:^CN=(?<user>.*)$/${name}/'), /has no group named name/);
  assert.throws(() => mapperFor('RULE:^CN=(\\p{InGreek}+)$/$1/'), /\\p\{InGreek\} is not supported/);
});
