/** Fuzzes the schema parsers. `npm run soak` runs many more cases, including large ones, with a new seed. */
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { IS_FULL, SEED } from '../../test/harness/rounds.ts';
import { Random } from '../base/random.ts';
import { attempt, type ParsedSchema, SchemaError, type SchemaType } from './format.ts';
import { parseSchema, parseStoredSchema } from './parse-schema.ts';
import { isDescriptor } from './protobuf/descriptor/from-descriptor.ts';
import { confluentText, storedText } from './protobuf/descriptor/stored-text.ts';
import { EXAMPLES, parse } from './protobuf/testing/examples.ts';
import {
  AVRO_EXAMPLES,
  inflate,
  JSON_EXAMPLES,
  mutateBase64,
  mutateJson,
  mutateText,
} from './testing/mutations.ts';

const CASES = IS_FULL ? 5_000 : 60;
const LARGE_CASES = 100;
const LARGE_LENGTH = 200_000;
/** A worker's budget for parsing. Linear work on a large case takes a tenth of it. */
const MAX_PARSE_CPU_MS = 5_000;

const PROTO_FILES = new Map(Object.entries(EXAMPLES));
const DESCRIPTORS = [...PROTO_FILES.values()].map(
  (text) => parse(text, EXAMPLES).formattedText('serialized') ?? '',
);
const TARGETS = [
  { name: 'Avro schemas', type: 'AVRO', examples: AVRO_EXAMPLES, mutate: mutateJson },
  { name: 'JSON Schemas', type: 'JSON', examples: JSON_EXAMPLES, mutate: mutateJson },
  { name: '.proto files', type: 'PROTOBUF', examples: [...PROTO_FILES.values()], mutate: mutateText },
  { name: 'descriptors', type: 'PROTOBUF', examples: DESCRIPTORS, mutate: mutateBase64 },
] as const;

/** Returns null for a `SchemaError`, unless it wraps a programming error. */
function orNull<T>(action: () => T): T | null {
  const result = attempt(action);
  if (!(result instanceof SchemaError)) return result;
  for (let { cause } = result; cause instanceof Error; { cause } = cause)
    if (cause instanceof TypeError || /call stack|Invalid \w+ length/.test(cause.message)) throw cause;
  return null;
}

/** Returns whether the text is accepted as a stored schema. */
function check(type: SchemaType, text: string, original: string): boolean {
  const dependencies = type === 'PROTOBUF' ? PROTO_FILES : new Map<string, string>();
  const load = (other: string): ParsedSchema => parseStoredSchema(type, { text: other, dependencies });
  const strict = orNull(() => parseSchema(type, { text, dependencies }));
  const schema = orNull(() => load(text));
  if (strict !== null)
    assert.deepEqual([schema?.canonicalText, schema?.defect], [strict.canonicalText, null]);
  if (schema === null) return false;
  const reloaded = load(schema.canonicalText);
  // Like Java, the Avro printer drops the dot of an alias in the null namespace.
  if (/"aliases":\[[^\]]*"\./.test(text)) return true;
  assert.equal(reloaded.canonicalText, schema.canonicalText, 'the canonical text is a fixed point');
  if (type === 'PROTOBUF' && isDescriptor(text)) {
    assert.equal(load(storedText(text)).canonicalText, storedText(text), 'the stored text is canonical');
    orNull(() => confluentText(text));
  }
  const normalized = orNull(() => schema.normalizedText());
  orNull(() => schema.formattedText('serialized'));
  orNull(() => schema.incompatibilitiesWith(load(original)));
  if (strict === null || normalized === null) return true;
  assert.equal(reloaded.defect, null);
  assert.equal(load(normalized).normalizedText(), normalized, 'the normalized text is a fixed point');
  return true;
}

for (const { name, type, examples, mutate } of TARGETS) {
  test(`mutated ${name} cause only SchemaError, and their texts are fixed points`, {
    timeout: 600_000,
  }, () => {
    let acceptedCount = 0;
    for (let index = 0; index < CASES; index++) {
      const random = new Random(SEED, index);
      const original = random.pick(examples);
      let text = original;
      for (let count = random.between(1, 3); count > 0; count--) text = mutate(random, text);
      if (random.chance(0.1)) text = mutateText(random, text);
      try {
        if (check(type, text, original)) acceptedCount++;
      } catch (cause) {
        throw new Error(`Case ${index} of seed ${SEED} failed: ${text}`, { cause });
      }
    }
    assert.ok(acceptedCount >= CASES / 20, `only ${acceptedCount} cases were accepted`);
  });

  test(`inflated ${name} are parsed within a worker's budget`, { skip: !IS_FULL, timeout: 600_000 }, () => {
    const dependencies = type === 'PROTOBUF' ? PROTO_FILES : new Map<string, string>();
    for (let index = 0; index < LARGE_CASES; index++) {
      const random = new Random(SEED, index);
      const original = random.pick(examples);
      const text = isDescriptor(original)
        ? btoa(inflate(random, atob(original), LARGE_LENGTH))
        : inflate(random, original, LARGE_LENGTH);
      const start = process.cpuUsage();
      orNull(() => parseSchema(type, { text, dependencies }).normalizedText());
      const cpuMs = process.cpuUsage(start).user / 1_000;
      assert.ok(cpuMs < MAX_PARSE_CPU_MS, `Case ${index} of seed ${SEED} took ${cpuMs} ms`);
    }
  });
}
