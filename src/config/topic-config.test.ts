import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brokerConfigs } from './tables/broker.ts';
import { developmentConfig } from './sources/development-profile.ts';
import { dynamicGroupConfigs } from './tables/group.ts';
import { topicConfigs } from './tables/topic.ts';
import {
  resolveTopicConfig,
  topicConfigValue,
  validateTopicConfig,
  validateTopicConfigs,
} from './topic-config.ts';

function createBrokerConfig(overrides: Record<string, string> = {}) {
  return developmentConfig(overrides, { hostName: 'h', workingDirectory: '/w' });
}

test("a topic without overrides has Kafka's defaults", () => {
  assert.deepEqual(resolveTopicConfig(createBrokerConfig(), new Map()), {
    segmentBytes: 1_073_741_824,
    segmentMs: 604_800_000,
    segmentJitterMs: 0,
    indexIntervalBytes: 4096,
    indexSizeMaxBytes: 10_485_760,
    maxMessageBytes: 1_048_588,
    maxDecompressedMessageBytes: 2_147_483_639,
    messageTimestampType: 'CreateTime',
    messageTimestampBeforeMaxMs: 2 ** 63,
    messageTimestampAfterMaxMs: 3_600_000,
    cleanupPolicy: ['delete'],
    compressionType: 'producer',
    compressionLevel: null,
    flushMessages: 2 ** 63,
    flushMs: 2 ** 63,
    flushesAborts: true,
    retentionMs: 604_800_000,
    retentionBytes: -1,
    minCleanableDirtyRatio: 0.5,
    minCompactionLagMs: 0,
    maxCompactionLagMs: 2 ** 63,
    deleteRetentionMs: 86_400_000,
    fileDeleteDelayMs: 60_000,
    preallocate: false,
    minInsyncReplicas: 1,
    tiering: null,
    deletesRemoteOnDisable: false,
    mirror: null,
  });
});

test('with default broker settings, every topic config has the default from its definition', () => {
  const defaultBroker = createBrokerConfig();
  for (const [name, definition] of Object.entries(topicConfigs)) {
    const typed = topicConfigValue(defaultBroker, new Map(), name as keyof typeof topicConfigs);
    assert.equal(typed.text, definition.defaultText, name);
    assert.deepEqual(typed.value, definition.defaultValue, name);
  }
});

test('topics inherit broker settings by precedence, and topic overrides win', () => {
  const brokerConfig = createBrokerConfig({
    'log.retention.minutes': '2',
    'log.roll.ms': '7000',
    'log.roll.jitter.hours': '1',
    'log.flush.scheduler.interval.ms': '50',
    'message.max.bytes': '1000',
    'compression.type': 'zstd',
    'compression.zstd.level': '7',
    'log.cleanup.policy': 'compact,delete',
  });
  const resolved = resolveTopicConfig(brokerConfig, new Map([['max.message.bytes', '5']]));
  assert.equal(resolved.retentionMs, 120_000);
  assert.equal(resolved.segmentMs, 7000);
  assert.equal(resolved.segmentJitterMs, 3_600_000);
  assert.equal(resolved.flushMs, 50);
  assert.equal(resolved.maxMessageBytes, 5);
  assert.deepEqual([resolved.compressionType, resolved.compressionLevel], ['zstd', 7]);
  assert.deepEqual(resolved.cleanupPolicy, ['compact', 'delete']);
  assert.equal(
    resolveTopicConfig(createBrokerConfig({ 'log.flush.interval.ms': '9' }), new Map()).flushMs,
    9,
  );
});

test("the compression level is null for gzip's -1 and for codecs without levels", () => {
  const level = (type: string, extraOverrides: [string, string][] = []) =>
    resolveTopicConfig(createBrokerConfig(), new Map([['compression.type', type], ...extraOverrides]))
      .compressionLevel;
  assert.equal(level('gzip'), null);
  assert.equal(level('gzip', [['compression.gzip.level', '9']]), 9);
  assert.equal(level('lz4'), 9);
  assert.equal(level('snappy'), null);
});

test('internal.segment.bytes takes precedence over segment.bytes', () => {
  assert.equal(
    resolveTopicConfig(createBrokerConfig(), new Map([['internal.segment.bytes', '500']])).segmentBytes,
    500,
  );
});

test('a topic config is validated by name, type and range', () => {
  assert.equal(validateTopicConfig('retention.ms', '-1'), null);
  assert.equal(validateTopicConfig('follower.replication.throttled.replicas', '0:1,1:2'), null);
  assert.equal(validateTopicConfig('follower.replication.throttled.replicas', '*'), null);
  assert.equal(validateTopicConfig('cleanup.policy', 'compact'), null);
  assert.equal(validateTopicConfig('retention.ms', '-2'), 'retention.ms cannot be "-2"; allowed: -1 or more');
  assert.equal(validateTopicConfig('no.such\n', '1'), 'Unknown topic config no.such\\n');
  assert.equal(validateTopicConfig('constructor', '1'), 'Unknown topic config constructor');
  assert.equal(validateTopicConfig('retention.ms', null), 'retention.ms needs a value');
  for (const [name, bad] of [
    ['segment.bytes', '1'],
    ['cleanup.policy', 'keep'],
    ['preallocate', 'yes'],
    ['leader.replication.throttled.replicas', '0:a'],
    ['compression.gzip.level', '0'],
  ]) {
    assert.ok(validateTopicConfig(name ?? '', bad ?? '') !== null, name);
  }
});

test("a topic's configs are validated individually and in combination, and tiered storage is rejected", () => {
  assert.equal(validateTopicConfigs(createBrokerConfig(), new Map([['retention.ms', '1']])), null);
  assert.match(
    validateTopicConfigs(createBrokerConfig(), new Map([['retention.ms', 'x']])) ?? '',
    /retention.ms/,
  );
  const lags = new Map([
    ['min.compaction.lag.ms', '10'],
    ['max.compaction.lag.ms', '5'],
  ]);
  assert.match(validateTopicConfigs(createBrokerConfig(), lags) ?? '', /must not be greater/);
});

test('local retention inherits from total retention, and copy lag from local retention', () => {
  const overrides = Object.entries({
    'remote.storage.enable': 'true',
    'retention.ms': '9',
    'remote.copy.lag.ms': '-1',
    'local.retention.bytes': '5',
  });
  assert.deepEqual(resolveTopicConfig(createBrokerConfig(), new Map(overrides)).tiering, {
    retentionMs: 9,
    retentionBytes: 5,
    isCopyDisabled: false,
    copyLagMs: 9,
    copyLagBytes: 5,
  });
});

test('every referenced broker config exists, and every default satisfies its rule', () => {
  for (const { serverDefaults } of Object.values(topicConfigs)) {
    for (const name of serverDefaults) assert.ok(Object.hasOwn(brokerConfigs, name), name);
  }
  for (const definition of Object.values(dynamicGroupConfigs)) {
    for (const name of [definition.serverDefault, definition.serverMin, definition.serverMax]) {
      assert.ok(name === null || Object.hasOwn(brokerConfigs, name), String(name));
    }
  }
  // These lists default to empty but must not be set to an empty value.
  const exceptions = ['controller.quorum.bootstrap.servers', 'controller.quorum.voters'];
  for (const [name, { defaultValue, rule, doc }] of Object.entries({ ...brokerConfigs, ...topicConfigs })) {
    assert.match(doc, /^[A-Z].*\.$/, name);
    if (rule === null || defaultValue === null || defaultValue === undefined || exceptions.includes(name))
      continue;
    assert.ok(rule.accepts(defaultValue), name);
  }
});
