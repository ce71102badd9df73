// Runs the required and format tests of json-schema-org/JSON-Schema-Test-Suite.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { attempt, SchemaError } from '../../src/schema/format.ts';
import { type Json, type JsonObject, parseJson, printJson } from '../../src/schema/json-tree.ts';
import { parseSchema } from '../../src/schema/parse-schema.ts';
import { publicSuite } from './public-suite.ts';

const { directory, skip } = publicSuite('JSON-Schema-Test-Suite');

const DRAFTS = [
  [4, 'http://json-schema.org/draft-04/schema#'],
  [6, 'http://json-schema.org/draft-06/schema#'],
  [7, 'http://json-schema.org/draft-07/schema#'],
  [2019, 'https://json-schema.org/draft/2019-09/schema'],
  [2020, 'https://json-schema.org/draft/2020-12/schema'],
] as const;

for (const [draft, uri] of DRAFTS) {
  test(`every verdict agrees with the suite for draft ${draft}`, { skip }, (t) => {
    const folder = join(directory, 'validation', 'tests');
    const wrong: string[] = [];
    let count = 0;
    for (const file of readdirSync(folder).filter((name) => name.endsWith('.json'))) {
      // The tree keeps the numbers that JSON.parse would round.
      const content = parseJson(readFileSync(join(folder, file), 'utf8'), 'SCHEMA_INVALID') as JsonObject;
      for (const testCase of content.get('tests') as JsonObject[]) {
        if (!appliesTo(testCase, draft)) continue;
        const verdictOn = validatorOf(testCase, uri);
        for (const example of testCase.get('tests') as JsonObject[]) {
          count++;
          const verdict = verdictOn(example.get('data') ?? null);
          const names = [testCase, example].map((each) => printJson(each.get('description') ?? null));
          if (verdict !== example.get('valid')) wrong.push(`${file}: ${names.join(', ')}: ${verdict}`);
        }
      }
    }
    t.diagnostic(`${count} verdicts`);
    assert.ok(count > 0, `${folder} has no tests`);
    assert.deepEqual(wrong, []);
  });
}

function appliesTo(testCase: JsonObject, draft: number): boolean {
  // Asserting formats is optional up to draft 7, and not the default in later drafts.
  const tags = (testCase.get('tags') ?? []) as string[];
  if (tags.includes(draft < 2019 ? 'format-annotation' : 'format-assertion')) return false;
  // The constraints are in ascending order. The first that reaches the draft decides, or else the last.
  const constraints = ((testCase.get('compatibility') ?? '3') as string).split(',');
  const versionOf = (constraint: string): number => Number(constraint.replace(/^<?=/, ''));
  const deciding = constraints.find((each) => draft <= versionOf(each)) ?? constraints.at(-1) ?? '';
  if (deciding.startsWith('<=')) return draft <= versionOf(deciding);
  return deciding.startsWith('=') ? draft === versionOf(deciding) : draft >= versionOf(deciding);
}

/** The function returns whether a value is valid, or the reason why there is no verdict. */
function validatorOf(testCase: JsonObject, uri: string): (value: Json) => boolean | string {
  const textOf = (schema: Json = null): string =>
    printJson(schema instanceof Map ? new Map([['$schema', uri], ...schema]) : schema);
  const external = (testCase.get('externalSchemas') ?? new Map()) as JsonObject;
  const dependencies = new Map(external.entries().map(([name, schema]) => [name, textOf(schema)]));
  const schema = attempt(() => parseSchema('JSON', { text: textOf(testCase.get('schema')), dependencies }));
  return (value) => {
    const result = schema instanceof SchemaError ? schema : attempt(() => schema.encode(printJson(value)));
    if (!(result instanceof SchemaError)) return true;
    return result.message.startsWith('Invalid value at') ? false : result.message;
  };
}
