import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerError } from '../../base/broker-error.ts';
import { BrokerConfig } from '../broker-config.ts';
import { developmentSettings } from '../sources/development-profile.ts';
import { overlay } from '../settings.ts';
import { fileSettings } from '../sources/load-settings.ts';

/** Builds a configuration from the file content on top of the development profile. */
function configFrom(file: string): BrokerConfig {
  const userSettings = fileSettings('f', Buffer.from(file));
  const settings = overlay(developmentSettings(userSettings), userSettings);
  return new BrokerConfig(settings, { hostName: 'h', workingDirectory: '/' });
}

function errorMessageFor(line: string): string {
  try {
    configFrom(line);
  } catch (error) {
    assert.ok(error instanceof BrokerError, String(error));
    return error.message;
  }
  return assert.fail(`expected ${line} to be rejected`);
}

test('a value with a unit, separators, quotes or a comment is rejected with a suggested fix', () => {
  for (const [line, hint] of [
    ['log.segment.bytes=1GB', 'write 1073741824'],
    ['log.segment.bytes=512 MiB', 'write 536870912'],
    ['log.segment.bytes=1.5g', 'write 1610612736'],
    ['log.retention.ms=7d', 'write 604800000'],
    ['log.retention.hours=7d', 'write 168'],
    ['log.retention.minutes=2h', 'write 120'],
    ['log.segment.bytes=1,073,741,824', 'write 1073741824'],
    ['log.segment.bytes=1_073_741_824', 'write 1073741824'],
    ['num.partitions="3"', 'write 3'],
    ['num.partitions=3 # a few', 'a separate line'],
    ['auto.create.topics.enable=yes', 'write true'],
    ['auto.create.topics.enable=off', 'write false'],
  ] as const)
    assert.ok(errorMessageFor(line).endsWith(hint), `${line}: ${errorMessageFor(line)}`);
  for (const line of ['num.partitions=many', 'log.retention.hours=90s', 'log.segment.bytes=1 parsec'])
    assert.doesNotMatch(errorMessageFor(line), /write/, line);
});

test('quotes and trailing comments in string values are kept, with a warning', () => {
  const { warnings, logDirs } = configFrom('log.dirs="/data/kafka"\nbroker.rack=a # the first\n');
  assert.deepEqual(warnings, [
    'log.dirs = ""/data/kafka"" (f, line 1): the quotation marks are part of the value, as in Kafka',
    'broker.rack = "a # the first" (f, line 2): the text after # is part of the value, as in Kafka',
  ]);
  assert.deepEqual(logDirs, ['/"/data/kafka"']);
});

test('conflicting settings produce a warning that says which value is used', () => {
  const file = [
    'log.dir=/a',
    'log.dirs=/b',
    'log.retention.hours=24',
    'log.retention.ms=1000',
    'num.partitions=1',
    'num.partitions=2',
    'broker.rack=a',
    'broker.rack=a',
  ].join('\n');
  const config = configFrom(file);
  assert.deepEqual(config.warnings, [
    'log.dir (f, line 1) has no effect: log.dirs (f, line 2) takes precedence',
    'log.retention.hours (f, line 3) has no effect: log.retention.ms (f, line 4) takes precedence',
    'num.partitions is set twice (f, line 5; f, line 6); the last value is used',
  ]);
  assert.deepEqual([config.logDirs, config.logRetentionMs, config.get('num.partitions')], [['/b'], 1000, 2]);
  assert.deepEqual(configFrom('log.retention.hours=168\nlog.retention.ms=1000\nlog.dirs=/b').warnings, []);
});

test('settings removed in Kafka 4 produce a warning with an explanation', () => {
  assert.deepEqual(
    configFrom('zookeeper.connect=localhost:2181\ninter.broker.protocol.version=3.5\n').warnings,
    [
      'zookeeper.connect (f, line 1) is ignored: it does not exist in Kafka 4 (ZooKeeper is not used; ' +
        'this node runs a separate KRaft cluster)',
      'inter.broker.protocol.version (f, line 2) is ignored: it does not exist in Kafka 4 (use the ' +
        'metadata.version feature instead)',
    ],
  );
});

test('the error for missing configs points out a ZooKeeper configuration', () => {
  const settings = fileSettings('f', Buffer.from('broker.id=0\nzookeeper.connect=localhost:2181\n'));
  assert.throws(() => new BrokerConfig(settings, { hostName: 'h', workingDirectory: '/' }), {
    message: /process\.roles must be set[^]*for a ZooKeeper cluster/,
  });
});

test('a misspelled name gets a suggestion, which is repeated in the error if the config is required', () => {
  const { warnings } = configFrom(
    'NUM_PARTITIONS=3\nKAFKA_BROKER_RACK=a\nadvertised.listner=PLAINTEXT://h:1\n',
  );
  assert.deepEqual(
    warnings.map((warning) => warning.replace(/.*did you mean /, '')),
    ['num.partitions?', 'broker.rack?', 'advertised.listeners?'],
  );
  const settings = fileSettings('f', Buffer.from('process.role=broker,controller\nnode.id=1\n'));
  assert.throws(() => new BrokerConfig(settings, { hostName: 'h', workingDirectory: '/' }), {
    message:
      /process\.roles must be set[^]*process\.role \(f, line 1\) is ignored; did you mean process\.roles\?/,
  });
});

test('a listener prefix that matches no listener produces a warning', () => {
  assert.deepEqual(configFrom('listener.name.plaintext.max.connections=5').warnings, []);
  for (const listener of ['PLAINTEXT', 'plain'])
    assert.match(
      configFrom(`listener.name.${listener}.max.connections=5`).warnings.join(),
      /has no effect: the prefix/,
    );
});

test('a near miss of a security or durability setting prevents startup, unless it is listed as ignored', () => {
  for (const name of [
    'authorizer.class',
    'super.user',
    'log.dirz',
    'log.directory',
    'ssl.client.authentication',
    'listener.name.plaintext.ssl.client.authentication',
    'retention.ms',
    'log.retention.days',
    'replication.factor',
    'min.insync.replica',
    'min.isr',
    'min.isr.count',
    'default.min.insync.replicas',
    'transaction.state.log.min.insync.replicas',
    'unclean.leader.election',
    'unclean.election.enable',
    'default.replicas',
    'offsets.topic.replication',
    'log.flush.interval',
    'log.cleanup',
    'listener.name.PLAINTEXT.ssl.client.auth',
    'listener.name.plaintxt.ssl.client.auth',
    'listener.plaintext.ssl.client.auth',
    'listener.name.plaintext.ssl.client.auht',
    'listener.name.plaintext.OAUTHBEARER.sasl.oauthbearer.expected.issuer',
    'listener.name.sasl_ssl.oauthbearer.sasl.oauthbearer.jwks.endpoint.uri',
  ]) {
    assert.throws(
      () => configFrom(`${name}=none`),
      { message: new RegExp(`odradek.ignored.settings=${name}$`) },
      name,
    );
    assert.equal(configFrom(`${name}=none\nodradek.ignored.settings=${name}`).warnings.length, 1, name);
  }
});

test('settings of clients and other distributions are not taken for near misses', () => {
  for (const name of [
    'security.protocol',
    'sasl.mechanism',
    'ssl.ca.location',
    'config.storage.replication.factor',
    'config.storage.min.insync.replicas',
    'confluent.license.topic.replication.factor',
    'listener.name.plaintext.oauthbearer.sasl.oauthbearer.header.urlencode',
  ])
    assert.equal(configFrom(`${name}=1`).warnings.length, 1, name);
});

test('secrets in the wrong place appear in no warning, error or listing', () => {
  const output = (text: string): string => {
    try {
      const { warnings, explicitSettings } = configFrom(text);
      return JSON.stringify([warnings, explicitSettings]);
    } catch (error) {
      return (error as Error).message;
    }
  };
  const pasted =
    'ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nMIIEs3cretA\ns3cretB==\n-----END PRIVATE KEY-----';
  assert.match(output(pasted), /not a setting \(f, line 2; f, line 3; f, line 4\)/);
  for (const text of [
    pasted,
    's3cret=a\ns3cret=b',
    'my.s3cret',
    'ssl.key.passwords3cret',
    'num.partitions=3\\\nssl.key.password=s3cret',
    'ssl.keystore.location=-----BEGIN PRIVATE KEY-----s3cret',
    'sasl.oauthbearer.token.endpoint.url=https://app:s3cret/@x@id.example.com/token',
    'sasl.oauthbearer.jwks.endpoint.url=https://id.example.com/keys?api_key=s3cret',
  ])
    assert.doesNotMatch(output(text), /s3cret/, text);
});

test('a listener that asks for client certificates needs a truststore', () => {
  for (const mode of ['required', 'requested']) {
    const text = `listeners=SSL://h:1\ninter.broker.listener.name=SSL\nssl.client.auth=${mode}\n`;
    assert.throws(() => configFrom(text), /Listener SSL has ssl\.client\.auth but no truststore/);
    configFrom(`${text}listener.name.ssl.ssl.truststore.location=/ca.crt`);
  }
});
