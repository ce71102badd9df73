// Registers every `.proto` file of protocolbuffers/protobuf, whose tests use each feature of the language.
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { attempt, SchemaError } from '../../src/schema/format.ts';
import { parseSchema } from '../../src/schema/parse-schema.ts';
import { builtInFile } from '../../src/schema/protobuf/built-ins.ts';
import { publicSuite } from './public-suite.ts';

const { directory, skip } = publicSuite('protobuf');

/** These editions exist only for protoc's own tests. */
const UNRELEASED_EDITION = /^edition = "(?!\d{4}")/m;
/** Expected output and inputs of code generators, some of which only compile inside Google. */
const NOT_COMPILED = [
  'editions/golden/**',
  'editions/codegen_tests/edition2023_{go_api_level,import*}.proto',
];

test('every file parses, and its text and descriptor describe the same schema', { skip }, (t) => {
  const paths = globSync('**/*.proto', { cwd: directory, exclude: NOT_COMPILED }).sort();
  const texts = new Map(paths.map((path) => [path, readFileSync(join(directory, path), 'utf8')]));
  const problems: string[] = [];
  let count = 0;
  for (const [path, text] of texts) {
    const dependencies = dependenciesOf(path, texts);
    if ([text, ...dependencies.values()].some((each) => UNRELEASED_EDITION.test(each))) continue;
    count++;
    const problem = attempt(() => check(text, dependencies));
    if (problem !== null)
      problems.push(`${path}: ${problem instanceof SchemaError ? problem.message : problem}`);
  }
  t.diagnostic(`${count} of ${texts.size} files`);
  assert.ok(count > 0, `${directory} has no .proto files`);
  assert.deepEqual(problems, []);
});

function check(text: string, dependencies: ReadonlyMap<string, string>): string | null {
  const schema = parseSchema('PROTOBUF', { text, dependencies });
  const reparsed = parseSchema('PROTOBUF', { text: schema.canonicalText, dependencies });
  if (reparsed.canonicalText !== schema.canonicalText) return 'the canonical text is not stable';
  const described = parseSchema('PROTOBUF', { text: schema.formattedText('serialized') ?? '', dependencies });
  return [...described.incompatibilitiesWith(schema), ...schema.incompatibilitiesWith(described)][0] ?? null;
}

/** Each language has its own import roots, so an import means the nearest matching file. */
function dependenciesOf(
  path: string,
  texts: ReadonlyMap<string, string>,
  found = new Map<string, string>(),
): Map<string, string> {
  const nearness = (other: string): number =>
    path.split('/').findIndex((part, i) => part !== other.split('/')[i]);
  for (const [, name = ''] of texts.get(path)?.matchAll(/^import (?:\w+ )?["'](.+?)["'];/gm) ?? []) {
    if (found.has(name) || builtInFile(name) !== null) continue;
    const candidates = texts.keys().filter((other) => other !== path && `/${other}`.endsWith(`/${name}`));
    const [nearest] = candidates.toArray().sort((a, b) => nearness(b) - nearness(a) || a.length - b.length);
    if (nearest === undefined) continue;
    found.set(name, texts.get(nearest) ?? '');
    dependenciesOf(nearest, texts, found);
  }
  return found;
}
