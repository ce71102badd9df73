import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { configurationPage, PAGE } from './generate-config-docs.ts';

test('docs/reference/configuration.md matches the config definitions', () => {
  assert.equal(readFileSync(PAGE, 'utf8'), configurationPage(), 'run node tools/generate-config-docs.ts');
});
