import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inferType, unwrapSchema } from './schema-content.ts';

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

test('a file that would register as something else is rejected with the cause', () => {
  assert.throws(() => unwrapSchema('{"schema":{},"payload":1}', 'a.json'), /Kafka Connect record/);
  assert.throws(() => unwrapSchema('{"schema":"{}","ruleSet":{}}', 'a.json'), /has "ruleSet"/);
  assert.throws(() => inferType('{"orderId":1}', 'a.json'), /would accept any value/);
  assert.equal(inferType('{"title":"Anything"}', 'a.json'), 'JSON');
  assert.equal(inferType(`// An order.\n${AVRO}`, 'a.json'), 'AVRO');
});
