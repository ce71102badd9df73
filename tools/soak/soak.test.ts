import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../test/harness/temporary.ts';
import { ROOT } from '../tidy/source.ts';
import { loadProgress, saveProgress } from './progress.ts';
import { soakStages } from './stages.ts';

test('a soak resumes only with the same code and seed', (t) => {
  const directory = temporaryDirectory('soak');
  t.after(directory.remove);
  const path = join(directory.path, 'soak.json');
  assert.equal(loadProgress(path, 'a', undefined), null);
  const progress = { version: 'a', seed: 7, passed: ['unit'] };
  saveProgress(path, progress);
  assert.deepEqual(loadProgress(path, 'a', undefined), progress);
  assert.deepEqual(loadProgress(path, 'a', 7), progress);
  assert.equal(loadProgress(path, 'a', 8), null);
  assert.equal(loadProgress(path, 'b', undefined), null);
});

test('stages have distinct names and run programs that exist', () => {
  const stages = soakStages(7, '/reference');
  assert.equal(new Set(stages.map(({ name }) => name)).size, stages.length);
  for (const { args } of stages) assert.ok(existsSync(join(ROOT, args[0] ?? '')), args[0]);
});

test('the reference stages are included only if a reference directory is given', () => {
  const referenceArguments = (directory?: string): (string | undefined)[] =>
    soakStages(7, directory)
      .filter(({ name }) => name.startsWith('reference-'))
      .map(({ args }) => args[1]);
  assert.deepEqual(referenceArguments(), []);
  assert.deepEqual(referenceArguments(''), []);
  assert.deepEqual(referenceArguments('/reference'), ['/reference', '/reference']);
});
