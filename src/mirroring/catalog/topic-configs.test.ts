import assert from 'node:assert/strict';
import { test } from 'node:test';
import { developmentConfig } from '../../config/sources/development-profile.ts';
import { configChanges } from './topic-configs.ts';

type Configs = Record<string, string>;

const BROKER = developmentConfig({}, { hostName: 'h', workingDirectory: '/w' });

function changes(source: Configs, overrides: Configs = {}, local: Configs = {}) {
  const mapOf = (configs: Configs) => new Map(Object.entries(configs));
  return configChanges(mapOf(source), mapOf(overrides), BROKER, mapOf(local));
}

test('only allowed configs whose effective values differ are set', () => {
  const source = {
    'retention.ms': '-1',
    'retention.bytes': '-1',
    'min.insync.replicas': '2',
    'odradek.mirror': 'm',
  };
  assert.deepEqual(changes(source).configs, { 'retention.ms': '-1' });
  assert.deepEqual(changes(source, {}, { 'retention.ms': '-1', 'retention.bytes': '5' }).configs, {
    'retention.bytes': '-1',
  });
});

test('a value that is invalid here is reported, unless an override replaces it', () => {
  const source = { 'segment.bytes': '1000', 'segment.ms': '5' };
  assert.deepEqual(changes(source).configs, { 'segment.ms': '5' });
  assert.match(changes(source).rejections.join(), /^segment.bytes cannot be "1000"/);
  const overrides = { 'segment.bytes': '2000000', 'segment.ms': '6' };
  assert.deepEqual(changes(source, overrides), { configs: overrides, rejections: [] });
});

test("an old source's timestamp limit applies in each direction that has none", () => {
  const source = { 'message.timestamp.difference.max.ms': '9', 'message.timestamp.before.max.ms': '5' };
  assert.deepEqual(changes(source).configs, {
    'message.timestamp.after.max.ms': '9',
    'message.timestamp.before.max.ms': '5',
  });
});

test('a tiering override skips compacted topics', () => {
  const tiered = { 'remote.storage.enable': 'true' };
  assert.deepEqual(changes({ 'cleanup.policy': 'delete' }, tiered).configs, tiered);
  assert.deepEqual(changes({ 'cleanup.policy': 'compact' }, tiered).configs, { 'cleanup.policy': 'compact' });
});
