import assert from 'node:assert/strict';
import { test } from 'node:test';
import { soakStages } from './soak/stages.ts';
import { filesOf, scheduledFiles, type Suite, SUITES } from './test-suites.ts';

for (const [name, suite] of Object.entries<Suite>(SUITES)) {
  const { fullOnly } = suite;
  if (fullOnly === undefined) continue;
  test(`the soak runs the files that a quick run of the ${name} suite omits`, () => {
    const omitted = filesOf({ patterns: fullOnly });
    assert.deepEqual([...scheduledFiles(suite, false), ...omitted].sort(), filesOf(suite));
    assert.deepEqual(scheduledFiles(suite, true).sort(), filesOf(suite));
    const stage = soakStages(1).find((candidate) => candidate.name === name);
    assert.equal(stage?.env?.['ODRADEK_ROUNDS'], 'full');
  });
}
