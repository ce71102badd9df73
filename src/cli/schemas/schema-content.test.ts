import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inferType, resemblesData, unwrapSchema } from './schema-content.ts';

const AVRO = '{"type":"record","name":"R","fields":[]}';

test("a registry's request or response is unwrapped", () => {
  const references = [{ name: 'a.proto', subject: 'a', version: 2 }];
  const cases: [unknown, object][] = [
    [
      { subject: 's', version: 1, id: 7, schema: AVRO },
      { text: AVRO, type: 'AVRO' },
    ],
    [{ schema: JSON.parse(AVRO) as object }, { text: AVRO, type: 'AVRO' }],
    [{ schema: '{"type":"string"}' }, { type: 'AVRO' }],
    [
      { type: 'JSON', schema: '{}' },
      { text: '{}', type: 'JSON' },
    ],
    [
      { schemaType: 'PROTOBUF', schema: 'message M {}', references },
      { type: 'PROTOBUF', references },
    ],
    [AVRO, { text: AVRO }],
    ['string', { text: '"string"' }],
    [{ type: 'object', schema: 'x' }, { text: '{"type":"object","schema":"x"}' }],
  ];
  for (const [file, expected] of cases)
    assert.partialDeepStrictEqual(unwrapSchema(JSON.stringify(file), 'a.json'), expected);
});

test('a response whose rules would be dropped is rejected', () => {
  assert.throws(() => unwrapSchema(`{"schema":${AVRO},"ruleSet":{}}`, 'a.json'), /has "ruleSet"/);
});

test('a .json file is a JSON Schema unless it has the keywords of Avro', () => {
  for (const text of [
    '{"orderId":1}',
    `{"schema":${AVRO},"payload":1}`,
    '{"schema":"public","metadata":1}',
  ]) {
    assert.deepEqual(unwrapSchema(text, 'a.json'), { text, type: null, references: [] });
    assert.equal(inferType(text, 'a.json'), 'JSON');
    assert.ok(resemblesData(text));
  }
  assert.ok(!resemblesData('{"title":"Anything"}'));
  assert.equal(inferType(`// An order.\n${AVRO}`, 'a.json'), 'AVRO');
});
