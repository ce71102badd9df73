import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { kafkaBrokerConfigs } from './tables/broker.ts';
import { validateValue, type ConfigTable, double, int } from './definition.ts';
import { dynamicGroupConfigs } from './tables/group.ts';
import { topicConfigs } from './tables/topic.ts';

/** Results from Kafka's ConfigDef for one config of each type and rule. */
interface Golden {
  readonly table: 'broker' | 'topic' | 'group';
  readonly name: string;
  /** Maps each accepted input to Kafka's canonical form. */
  readonly accepted: Record<string, string>;
  readonly refused: readonly string[];
}

const golden = JSON.parse(
  readFileSync(new URL('../../testdata/config/values.json', import.meta.url), 'utf8'),
) as Golden[];
const tables: Record<Golden['table'], ConfigTable> = {
  broker: kafkaBrokerConfigs,
  topic: topicConfigs,
  group: dynamicGroupConfigs,
};

test('values of every type and rule are accepted, formatted and rejected as in Kafka', () => {
  assert.ok(golden.length > 40);
  for (const { table, name, accepted, refused: rejected } of golden) {
    const definition = tables[table][name];
    assert.ok(definition !== undefined, name);
    for (const [text, canonical] of Object.entries(accepted)) {
      assert.equal(validateValue(definition, text).typed?.text, canonical, `${name} = "${text}"`);
    }
    for (const text of rejected)
      assert.notEqual(validateValue(definition, text).problem, null, `${name} = "${text}"`);
  }
});

test('a default that is invalid for its type fails an assertion, and a DOUBLE default has a decimal point', () => {
  assert.throws(() => int({ default: 0.5, importance: 'LOW', doc: 'No.' }), /default 0.5/);
  assert.equal(double({ default: 1, importance: 'LOW', doc: 'Yes.' }).defaultText, '1.0');
});
