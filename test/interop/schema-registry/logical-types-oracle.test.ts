// Compares the logical view with Avro's Java library, through test/java/AvroLogicalOracle.java.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseSchema } from '../../../src/schema/parse-schema.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';

const PROGRAM = join(ROOT_DIRECTORY, 'test/java/AvroLogicalOracle.java');
const LOGICAL = { logicalTypes: true };

const DECIMAL = { logicalType: 'decimal', precision: 38, scale: 2 };
const AMOUNTS = ['0.01', '1.27', '1.28', '1.29', '12.50', '327.68', `${'9'.repeat(36)}.99`].flatMap(
  (text) => [text, `-${text}`],
);
const UUIDS = ['00112233-4455-6677-8899-aabbccddeeff', 'ffffffff-ffff-ffff-0000-000000000001'];
const TIMESTAMPS = {
  millis: ['0000-01-01T00:00:00.000', '1969-12-31T23:59:59.999', '9999-12-31T23:59:59.999'],
  micros: ['1582-10-10T00:00:00.000001', '1969-12-31T23:59:59.999999', '9999-12-31T23:59:59.999999'],
  nanos: [
    '1677-09-22T00:00:00.000000000',
    '1969-12-31T23:59:59.999999999',
    '2024-02-29T12:00:00.123456789',
    '2262-04-11T23:47:16.854775807',
  ],
};

/** Avro 1.12.1 reads this value correctly, but writes it as a time in 1970. */
const MISWRITTEN_BY_JAVA = '1969-12-31T23:59:59.999999999';

type Values = readonly [
  type: { readonly logicalType: string; readonly [key: string]: unknown },
  texts: string[],
];

const VALUES: readonly Values[] = [
  [{ ...DECIMAL, type: 'bytes' }, ['0.00', ...AMOUNTS]],
  [{ ...DECIMAL, type: 'fixed', name: 'F', size: 16 }, ['0.00', ...AMOUNTS]],
  [{ logicalType: 'decimal', type: 'bytes', precision: 20 }, ['50', '9007199254740993']],
  [{ logicalType: 'big-decimal', type: 'bytes' }, ['0', '1.000', '5e30', '1e-2000', ...AMOUNTS]],
  [{ logicalType: 'uuid', type: 'string' }, UUIDS],
  [{ logicalType: 'uuid', type: 'fixed', name: 'F', size: 16 }, UUIDS],
  [{ logicalType: 'date', type: 'int' }, ['0000-01-01', '1969-12-31', '2024-02-29', '9999-12-31']],
  [{ logicalType: 'time-millis', type: 'int' }, ['00:00:00.000', '23:59:59.999']],
  [{ logicalType: 'time-micros', type: 'long' }, ['00:00:00.000001', '23:59:59.999999']],
  [
    { logicalType: 'duration', type: 'fixed', name: 'F', size: 12 },
    ['P0M0DT0.000S', 'P14M400DT4294967.295S'],
  ],
  ...Object.entries(TIMESTAMPS).flatMap(([unit, texts]): Values[] => [
    [{ logicalType: `timestamp-${unit}`, type: 'long' }, texts.map((text) => `${text}Z`)],
    [{ logicalType: `local-timestamp-${unit}`, type: 'long' }, texts],
  ]),
];

test("every logical type round-trips with Avro's Java library, in both directions", async (t) => {
  const tools = await KafkaTools.orSkip(t, 'avro.xml');
  if (tools === null) return;
  const cases = VALUES.flatMap(([items, texts]) => {
    const schema = JSON.stringify({ type: 'array', items });
    const ours = parseSchema('AVRO', { text: schema, dependencies: new Map() });
    return texts.map((text) => {
      const json = items.logicalType.endsWith('decimal') ? `[${text}]` : `["${text}"]`;
      return { schema, ours, text, json, hex: ours.encode(json, LOGICAL).toString('hex') };
    });
  });
  const input = JSON.stringify(cases, ['schema', 'text', 'hex']);
  const { stdout } = await tools.run(PROGRAM, [], { input, timeoutMs: 120_000 });
  const results = JSON.parse(stdout) as Record<'hex' | 'parsed' | 'read', string>[];
  for (const [index, { ours, json, hex }] of cases.entries()) {
    const java = results[index] ?? assert.fail();
    assert.equal(java.read, java.parsed);
    if (json.includes(MISWRITTEN_BY_JAVA)) continue;
    assert.equal(ours.decode(Buffer.from(java.hex, 'hex'), LOGICAL), json);
    assert.equal(hex, java.hex, json);
  }
});
