// Compares Avro schemas, verdicts and encodings with Avro's Java library, through test/java/AvroOracle.java.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Random } from '../../../src/base/random.ts';
import { AvroParser } from '../../../src/schema/avro/parser.ts';
import { type ParsedSchema, SchemaError } from '../../../src/schema/format.ts';
import { parseSchema } from '../../../src/schema/parse-schema.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { generateValue, SchemaGenerator, stringify } from './avro-generator.ts';

const PROGRAM = join(ROOT_DIRECTORY, 'test/java/AvroOracle.java');
const SEED = 1;
const PAIRS = 4_000;
const MIN_VALID_PAIRS = 2_000;
const CORRUPTED_SCHEMAS = 1_500;
const ENCODED = { logicalTypes: false };
const SCHEMAS_WITH_VALUES = 400;

interface Case {
  readonly references: readonly string[];
  readonly first: string;
  readonly second?: string;
  readonly values?: readonly string[];
}

type Texts = { readonly canonical: string; readonly resolved: string } | null;

interface Result {
  readonly first: Texts;
  readonly second?: Texts;
  readonly backward?: boolean;
  readonly forward?: boolean;
  readonly encodings: readonly { readonly plain: string; readonly blocks: string; readonly error?: string }[];
}

type Outcomes = readonly (readonly [Case, Result])[];

const record = (name: string, ...fields: string[]): string => {
  const list = fields.map((field, index) => `{"name":"f${index}",${field}}`).join();
  return `{"type":"record","name":"${name}","fields":[${list}]}`;
};
const ENUM = '{"type":"enum","name":"E","symbols":["A"]}';

/** Syntax that the generator does not produce. */
const UNUSUAL_SCHEMAS = [
  '/* a */ "int" ',
  '{"type": // a\n "int"}',
  '"int" "long"',
  '{"type":"int",}',
  '{"type":"int","type":"long","9":1,"1":-0,"big":123456789012345678901234567890}',
  '[]',
  '[["int"]]',
  '{"type":{"type":"int"}}',
  '{"type":"enum","name":"E","symbols":[]}',
  '{"type":"fixed","name":"a.int","size":1}',
  '{"type":"fixed","name":"F","size":1.0}',
  record('R', '"type":"E"', `"type":${ENUM}`),
  record('R', '"type":"E","default":"A"', `"type":${ENUM}`),
  record('R', `"type":${ENUM}`, `"type":${ENUM}`, '"type":{"type":"E","dropped":1}'),
  record('R', `"type":${ENUM}`, `"type":${ENUM.replace('A', 'B')}`),
  record('R', `"type":${ENUM},"default":"unknown"`),
  record('a.map', '"type":["null","a.map"]'),
  record('R', '"type":["null","R","R"]'),
  record('R', '"type":"R","default":{}'),
  record('R', '"type":"int","default":2147483648'),
  record('R', '"type":"long","default":9223372036854775808'),
  record('R', '"type":"float","default":" 1.5f"', '"type":"double","default":1e999'),
  record('R', '"type":"float","default":"one"'),
];

test("Avro support agrees with Avro's Java library", async (t) => {
  const tools = await KafkaTools.orSkip(t, 'avro.xml');
  if (tools === null) return;
  const random = new Random(SEED);
  const pairs = Array.from({ length: PAIRS }, () => generatePair(random));
  const singles = [
    ...Array.from({ length: CORRUPTED_SCHEMAS }, () => generateCorrupted(random)),
    ...UNUSUAL_SCHEMAS.map((first) => ({ references: [], first })),
  ];
  const valued = Array.from({ length: SCHEMAS_WITH_VALUES }, () => generateValues(random)).flat();
  const cases = [...pairs, ...singles, ...valued];
  const { stdout } = await tools.run(PROGRAM, [], { input: JSON.stringify(cases), timeoutMs: 120_000 });
  const results = JSON.parse(stdout) as Result[];
  assert.equal(results.length, cases.length);
  const outcomes = cases.map((testCase, index) => [testCase, results[index] as Result] as const);

  await t.test('on validity and canonical text', (subtest) => checkTexts(subtest, outcomes));
  await t.test('on compatibility, in both directions', (subtest) => checkVerdicts(subtest, outcomes));
  await t.test('on encoded values', (subtest) => checkEncodings(subtest, outcomes));
});

function checkTexts(t: TestContext, outcomes: Outcomes): void {
  const counts = { valid: 0, invalid: 0 };
  for (const [testCase, result] of outcomes) {
    for (const key of ['first', 'second'] as const) {
      const text = testCase[key];
      if (text === undefined) continue;
      const schema = parse(text, testCase);
      const texts = schema && { canonical: schema.canonicalText, resolved: schema.formattedText('resolved') };
      assert.deepEqual({ text, texts }, { text, texts: result[key] });
      counts[schema === null ? 'invalid' : 'valid']++;
    }
  }
  t.diagnostic(JSON.stringify(counts));
  assert.ok(counts.invalid > CORRUPTED_SCHEMAS / 2);
}

function checkVerdicts(t: TestContext, outcomes: Outcomes): void {
  const counts = { pairs: 0, backward: 0, forward: 0 };
  const errorTypes = new Set<string | undefined>();
  for (const [testCase, { backward, forward }] of outcomes) {
    if (backward === undefined || testCase.first === testCase.second) continue;
    const first = parse(testCase.first, testCase) as ParsedSchema;
    const second = parse(testCase.second ?? '', testCase) as ParsedSchema;
    const messages = [second.incompatibilitiesWith(first), first.incompatibilitiesWith(second)];
    const verdicts = messages.map((list) => list.length === 0);
    assert.deepEqual(verdicts, [backward, forward], JSON.stringify({ testCase, messages }));
    for (const message of messages.flat()) errorTypes.add(/errorType:'(\w+)'/.exec(message)?.[1]);
    counts.pairs++;
    counts.backward += Number(backward);
    counts.forward += Number(forward);
  }
  t.diagnostic(JSON.stringify(counts));
  assert.ok(counts.pairs >= MIN_VALID_PAIRS);
  for (const compatible of [counts.backward, counts.forward]) {
    assert.ok(compatible > counts.pairs / 4 && compatible < (counts.pairs * 3) / 4);
  }
  assert.deepEqual(
    errorTypes,
    new Set([
      'AMBIGUOUS_FIELD_ALIAS',
      'FIXED_SIZE_MISMATCH',
      'MISSING_ENUM_SYMBOLS',
      'MISSING_UNION_BRANCH',
      'NAME_MISMATCH',
      'READER_FIELD_MISSING_DEFAULT_VALUE',
      'TYPE_MISMATCH',
    ]),
  );
}

function checkEncodings(t: TestContext, outcomes: Outcomes): void {
  let count = 0;
  for (const [testCase, { encodings }] of outcomes) {
    if (testCase.values === undefined) continue;
    const schema = parse(testCase.first, testCase) as ParsedSchema;
    for (const [index, { plain, blocks, error }] of encodings.entries()) {
      const value: string = testCase.values[index] ?? '';
      const context = `${value} as ${testCase.first}`;
      assert.equal(error, undefined, `${error}: ${context}`);
      assert.equal(schema.encode(value, ENCODED).toString('hex'), plain, context);
      const encoded = schema.decode(Buffer.from(blocks, 'hex'), ENCODED);
      assert.equal(schema.encode(encoded, ENCODED).toString('hex'), plain, context);
      const logical = schema.decode(Buffer.from(blocks, 'hex'));
      assert.equal(schema.encode(logical).toString('hex'), plain, context);
      count++;
    }
  }
  t.diagnostic(`${count} values`);
  assert.ok(count > 2 * SCHEMAS_WITH_VALUES);
}

function generatePair(random: Random): Case {
  const generator = new SchemaGenerator(random);
  const referenceCount = random.chance(0.2) ? random.between(1, 2) : 0;
  const references = Array.from({ length: referenceCount }, () => stringify(generator.record(2)));
  const first = random.chance(0.8) ? generator.record(3) : generator.type(3);
  return { references, first: stringify(first), second: stringify(generator.evolve(first)) };
}

function generateCorrupted(random: Random): Case {
  const generator = new SchemaGenerator(random);
  return { references: [], first: stringify(generator.corrupt(generator.record(2))) };
}

/** Java gets each generated value and what `decode` prints for it. */
function generateValues(random: Random): Case[] {
  const testCase = { references: [], first: stringify(new SchemaGenerator(random).record(3)) };
  const schema = parse(testCase.first, testCase);
  if (schema === null) return [];
  const type = new AvroParser(false).parse(testCase.first);
  const values = [generateValue(random, type), generateValue(random, type)];
  return [
    {
      ...testCase,
      values: values.flatMap((value) => [value, schema.decode(schema.encode(value, ENCODED), ENCODED)]),
    },
  ];
}

function parse(text: string, { references }: Case): ParsedSchema | null {
  const dependencies = new Map(references.map((reference, index) => [`reference${index}`, reference]));
  try {
    return parseSchema('AVRO', { text, dependencies });
  } catch (error) {
    // A cause that is no SchemaError would be a crash in the parser.
    if (error instanceof SchemaError && (error.cause ?? error) instanceof SchemaError) return null;
    throw error;
  }
}
