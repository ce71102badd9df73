import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerError } from '../base/broker-error.ts';
import { BrokerConfig } from './broker-config.ts';
import { developmentSettings } from './development.ts';
import { overlay } from './settings.ts';
import { fileSettings } from './sources.ts';

/** Builds a configuration from the file content on top of the development profile. */
function read(file: string): BrokerConfig {
  const given = fileSettings('f', Buffer.from(file));
  const settings = overlay(developmentSettings(given), given);
  return new BrokerConfig(settings, { hostName: 'h', workingDirectory: '/' });
}

function problem(line: string): string {
  try {
    read(line);
  } catch (error) {
    assert.ok(error instanceof BrokerError, String(error));
    return error.message;
  }
  return assert.fail(`${line} is taken`);
}

test('a number with a unit, a separator, quotes or a comment is refused with the number to write', () => {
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
    ['num.partitions=3 # a few', 'a line of its own'],
    ['auto.create.topics.enable=yes', 'write true'],
    ['auto.create.topics.enable=off', 'write false'],
  ] as const)
    assert.ok(problem(line).endsWith(hint), `${line}: ${problem(line)}`);
  for (const line of ['num.partitions=many', 'log.retention.hours=90s', 'log.segment.bytes=1 parsec'])
    assert.doesNotMatch(problem(line), /write/, line);
});

test('texts that are taken as they stand are told when they look like a mistake', () => {
  const { warnings, logDirs } = read('log.dirs="/data/kafka"\nbroker.rack=a # the first\n');
  assert.deepEqual(warnings, [
    'log.dirs = ""/data/kafka"" (f, line 1): the quotation marks are part of the value, as in Kafka',
    'broker.rack = "a # the first" (f, line 2): what follows # is part of the value, as in Kafka',
  ]);
  assert.deepEqual(logDirs, ['/"/data/kafka"']);
});

test('settings that contradict each other are told with the one that counts', () => {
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
  const config = read(file);
  assert.deepEqual(config.warnings, [
    'log.dir (f, line 1) has no effect: log.dirs (f, line 2) goes first',
    'log.retention.hours (f, line 3) has no effect: log.retention.ms (f, line 4) goes first',
    'num.partitions is set twice (f, line 5; f, line 6); the later one counts',
  ]);
  assert.deepEqual([config.logDirs, config.logRetentionMs, config.get('num.partitions')], [['/b'], 1000, 2]);
  assert.deepEqual(read('log.retention.hours=168\nlog.retention.ms=1000\nlog.dirs=/b').warnings, []);
});

test('settings of Kafka 3 that are gone are told as such', () => {
  assert.deepEqual(read('zookeeper.connect=localhost:2181\ninter.broker.protocol.version=3.5\n').warnings, [
    'zookeeper.connect (f, line 1) is ignored: Kafka 4 has no such setting, there is no ZooKeeper; this node is a cluster of its own',
    'inter.broker.protocol.version (f, line 2) is ignored: Kafka 4 has no such setting, the feature metadata.version took its place',
  ]);
});

test('a file for ZooKeeper is named as such when it lacks what a node needs', () => {
  const settings = fileSettings('f', Buffer.from('broker.id=0\nzookeeper.connect=localhost:2181\n'));
  assert.throws(() => new BrokerConfig(settings, { hostName: 'h', workingDirectory: '/' }), {
    message: /process\.roles must be set[^]*with ZooKeeper/,
  });
});

test('a name that is nearly right is told with the right one, above all when that must be set', () => {
  const { warnings } = read('NUM_PARTITIONS=3\nKAFKA_LOG_DIRS=/x\nadvertised.listner=PLAINTEXT://h:1\n');
  assert.deepEqual(
    warnings.map((warning) => warning.replace(/.*did you mean /, '')),
    ['num.partitions?', 'log.dirs?', 'advertised.listeners?'],
  );
  const settings = fileSettings('f', Buffer.from('process.role=broker,controller\nnode.id=1\n'));
  assert.throws(() => new BrokerConfig(settings, { hostName: 'h', workingDirectory: '/' }), {
    message:
      /process\.roles must be set[^]*process\.role \(f, line 1\) is ignored; did you mean process\.roles\?/,
  });
});

test('a listener prefix that names no listener is reported', () => {
  assert.deepEqual(read('listener.name.plaintext.max.connections=5').warnings, []);
  for (const listener of ['PLAINTEXT', 'plain'])
    assert.match(
      read(`listener.name.${listener}.max.connections=5`).warnings.join(),
      /has no effect: the prefix/,
    );
});
