import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ParsedSchema, SchemaType } from './format.ts';
import { parseSchema } from './parse-schema.ts';
import { EXAMPLES, parse } from './protobuf/testing/examples.ts';

const parseObject = (type: SchemaType, schema: object): ParsedSchema =>
  parseSchema(type, { text: JSON.stringify(schema), dependencies: new Map() });

test('an Avro sample shows optional values but does not recurse', () => {
  const fields = [
    { name: 'day', type: ['null', { type: 'int', logicalType: 'date' }] },
    { name: 'count', type: ['int', 'long'] },
    { name: 'next', type: ['R', 'null'] },
  ];
  const schema = parseObject('AVRO', { type: 'record', name: 'R', fields });
  assert.equal(schema.sample(), '{"day":"2025-01-31","count":{"int":0},"next":null}');
});

test('the sample of every Protobuf message can be encoded', () => {
  for (const text of Object.values(EXAMPLES)) {
    const schema = parse(text, EXAMPLES);
    for (const messageName of schema.messages?.names() ?? assert.fail())
      assert.doesNotThrow(() => schema.encode(schema.sample(messageName), { messageName }));
  }
});

test('a JSON Schema sample follows references and uses stated values', () => {
  const schema = parseObject('JSON', {
    definitions: { count: { type: 'integer', minimum: 1 } },
    properties: {
      status: { enum: ['NEW'] },
      counts: { type: 'array', items: { $ref: '#/definitions/count' } },
      day: { oneOf: [{ type: 'null' }, { type: 'string', format: 'date' }] },
    },
  });
  assert.equal(schema.sample(), '{"status":"NEW","counts":[1],"day":"2025-01-31"}');
});

test('a schema whose smallest value is huge has no sample', () => {
  let type: object = { type: 'record', name: 'R0', fields: [] };
  for (let i = 1; i <= 25; i++)
    type = {
      type: 'record',
      name: `R${i}`,
      fields: [
        { name: 'a', type },
        { name: 'b', type: `R${i - 1}` },
      ],
    };
  assert.throws(() => parseObject('AVRO', type).sample(), /no small sample/);
});
