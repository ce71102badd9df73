import assert from 'node:assert/strict';
import { resolve } from 'node:path';
import { test } from 'node:test';
import { parseMirrorSettings } from '../../config/mirror/mirror-settings.ts';
import { parseTopics } from './mirror-session.ts';
import { settingsFromFlags } from './settings.ts';

test('--source is a list of brokers, a bucket or a directory', () => {
  assert.deepEqual(settingsFromFlags({ source: 'SASL_SSL://a:1, b:2' }), { 'bootstrap.servers': 'a:1,b:2' });
  assert.deepEqual(settingsFromFlags({ source: 's3://b/p' }), { 'remote.storage': 's3://b/p' });
  assert.deepEqual(settingsFromFlags({ source: './b' }), { 'remote.storage': resolve('b') });
  assert.throws(() => settingsFromFlags({ source: 'b' }), /expected HOST:PORT/);
});

test('a name matches only itself, and anything else is a regular expression', () => {
  const { includesTopic } = parseMirrorSettings(settingsFromFlags({ source: 'a:1', topic: 'a.b,c.{1,2}' }));
  assert.deepEqual(['a.b', 'a-b', 'c12', 'c123'].filter(includesTopic), ['a.b', 'c12']);
});

test('an empty --topic does not select all topics', () => {
  assert.throws(() => parseTopics({ timeout: '', topic: '' }), /invalid --topic/);
});
