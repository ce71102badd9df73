import assert from 'node:assert/strict';
import { test } from 'node:test';
import { retainedBytes } from '../../schema/retained-size.ts';
import { MAX_PARSED_BYTES, StoredSchema } from './stored-schema.ts';

const dependencies = new Map<string, string>();
const textOf = (doc: string): string => JSON.stringify({ type: 'int', doc });
const parse = (doc: string): object => new StoredSchema('AVRO', { text: textOf(doc), dependencies }).parse();

test('parsed schemas are shared until their retained size exceeds the limit', () => {
  const first = parse('first');
  assert.equal(parse('first'), first);
  const padding = 'x'.repeat(20_000);
  const count = MAX_PARSED_BYTES / retainedBytes({ text: textOf(padding), dependencies });
  for (let i = 0; i < count; i++) parse(`${padding}${i}`);
  assert.notEqual(parse('first'), first);
});

test('a huge value schema does not evict the key schema', () => {
  const docs = ['key', 'x'.repeat(500_000)];
  const parsed = docs.map(parse);
  for (const [i, doc] of docs.entries()) assert.equal(parse(doc), parsed[i]);
});
