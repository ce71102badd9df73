import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CREATE_TOPICS, DELETE_TOPICS, DESCRIBE_CONFIGS, METADATA } from './apis.ts';
import { assertReadOnly } from './dry-run.ts';

test('a dry run allows only read-only and validate-only requests', () => {
  assertReadOnly(DESCRIBE_CONFIGS, () => ({}));
  assertReadOnly(CREATE_TOPICS, () => ({ topics: [], validateOnly: true }));
  assertReadOnly(METADATA, () => ({ topics: null, allowAutoTopicCreation: false }));
  assert.throws(() => assertReadOnly(CREATE_TOPICS, () => ({ topics: [] })), /must not send CreateTopics/);
  assert.throws(() => assertReadOnly(DELETE_TOPICS, () => ({})), /must not send DeleteTopics/);
  assert.throws(
    () => assertReadOnly(METADATA, () => ({ topics: null, allowAutoTopicCreation: true })),
    /Metadata/,
  );
});
