import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Uuid } from '../../base/uuid.ts';
import { LogHarness, TOPIC_ID } from '../testing/log-harness.ts';

const OLD_TOPIC_ID = 'EA8ODQwLCgkIBwYFBAMCAQ';

interface LogSpec {
  readonly topicId: Uuid;
  readonly records: number;
}

/** Opens /a and /b, each with a log t-0 that was written while the other directory was not configured. */
function openBoth(a: LogSpec, b: LogSpec, currentTopicId: Uuid | undefined): LogHarness {
  const paths = ['/a', '/b'];
  const harness = new LogHarness({ paths }).open();
  harness.close();
  for (const [path, { topicId, records }] of [['/a', a] as const, ['/b', b] as const]) {
    // The harness shares this array, so the next startup sees only this directory.
    paths.splice(0, 2, path);
    const log = harness.open().manager?.create('t', 0, topicId) ?? assert.fail();
    if (records > 0) harness.produce(log, harness.batch(records));
    // A crash leaves an empty log without partition.metadata.
    if (records > 0) harness.close();
    else harness.crash('process');
  }
  paths.splice(0, 2, '/a', '/b');
  harness.managerOptions = { topicIdOf: () => currentTopicId };
  return harness.open();
}

function straysIn({ disk }: LogHarness): string[] {
  return ['/a', '/b'].filter((path) => disk.list(path).some(({ name }) => name.endsWith('-stray')));
}

const current = { topicId: TOPIC_ID, records: 2 };
const old = { topicId: OLD_TOPIC_ID, records: 5 };

for (const [title, a, b, stray, logEndOffset] of [
  ['in the first directory', old, current, '/a', 2],
  ['in the second directory', current, old, '/b', 2],
  ['next to a new log that is still empty', old, { ...current, records: 0 }, '/a', 0],
  ['that never had a record', { ...old, records: 0 }, current, '/a', 2],
] as const)
  test(`the old log of a recreated topic is marked as stray: ${title}`, () => {
    const harness = openBoth(a, b, TOPIC_ID);
    assert.deepEqual(straysIn(harness), [stray]);
    assert.equal(harness.manager?.get('t', 0)?.logEndOffset, logEndOffset);
  });

test('both copies are marked as stray if the topic no longer exists', () => {
  assert.deepEqual(straysIn(openBoth(old, current, undefined)), ['/a', '/b']);
});

test('two copies of the current topic still prevent startup', () => {
  assert.throws(() => openBoth(current, current, TOPIC_ID), { code: 'LOG_DUPLICATED' });
});
