// Builds and runs the recipes for Java frameworks.
import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { test } from 'node:test';
import { toolOrSkip } from '../../harness/environment.ts';
import { Recipe } from './recipe.ts';

for (const name of ['Spring', 'Kafka Connect'] as const) {
  test(`the ${name} recipe ships every order once`, async (t) => {
    if (toolOrSkip(t, 'mvn') === null) return;
    const recipe = await Recipe.follow(t, name);
    await recipe.shipMore();
  });
}

test('the Flink recipe ships every order once, also when it resumes from a checkpoint', async (t) => {
  if (toolOrSkip(t, 'mvn') === null) return;
  const recipe = await Recipe.follow(t, 'Flink');
  await recipe.crashAndRestart(() => {
    const checkpoints = globSync('checkpoints/*/chk-*/_metadata', { cwd: recipe.directory });
    const latest = checkpoints.sort((a, b) => a.localeCompare(b, 'en', { numeric: true })).at(-1);
    assert.ok(latest !== undefined, 'the job left no checkpoint');
    return latest;
  });
  await recipe.shipMore();
});
