// Runs the recipes that need no JVM, and checks the code excerpts of all recipes.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { Recipe } from './recipe.ts';
import { blocksOf, PROJECTS, projectFiles, type RecipeName } from './recipes-page.ts';

test('the code in each recipe is an excerpt of its project', async () => {
  const unindented = (text: string): string => text.replaceAll(/^\s+/gm, '');
  for (const name of Object.keys(PROJECTS) as RecipeName[]) {
    const sources = (await projectFiles(name)).map((file) =>
      readFileSync(join(ROOT_DIRECTORY, file), 'utf8'),
    );
    const excerpts = blocksOf(name).filter(({ language }) => language !== 'sh');
    assert.notEqual(excerpts.length, 0, name);
    for (const { text } of excerpts) assert.ok(unindented(sources.join('')).includes(unindented(text)), text);
  }
});

for (const [name, tool] of [
  ['Python', 'python3'],
  ['Go', 'go'],
] as const) {
  test(`the ${name} recipe ships every order once`, async (t) => {
    if (toolOrSkip(t, tool) === null) return;
    const recipe = await Recipe.follow(t, name);
    await recipe.shipMore();
  });
}
