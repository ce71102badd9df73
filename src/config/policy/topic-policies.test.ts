import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { compileNamePatterns } from './name-patterns.ts';
import { policyConfigName } from './policy-configs.ts';
import { parsePolicies, policyUpdateProblem } from './topic-policies.ts';

function policy(settings: Record<string, string>, name = 'p'): Map<string, string> {
  const entries = Object.entries({ topics: '*', ...settings });
  return new Map(entries.map(([setting, text]) => [policyConfigName(name, setting), text]));
}

test('a pattern matches the same names as the equivalent regular expression', async () => {
  const text = (...units: string[]) =>
    fc.string({ unit: fc.constantFrom(...units), minLength: 1, maxLength: 6 });
  const agrees = fc.property(text('a', 'b', '*'), text('a', 'b'), (pattern, name) => {
    const matches = compileNamePatterns(`other , ${pattern}`);
    assert.ok(typeof matches !== 'string');
    assert.equal(matches(name), new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(name));
  });
  await fc.assert(agrees, { numRuns: 1000 });
});

test('an invalid policy is rejected with the reason', () => {
  for (const [setting, text, reason] of [
    ['topics', ' ', /topics is required/],
    ['topics', 'logs-.*', /not regular expressions/],
    ['exclude', '"a"', /not a valid pattern/],
    ['exclude', 'a*,'.repeat(250), /at most 250 wildcards/],
    ['name.allowed', '[a-z]+', /not a valid pattern/],
    ['deletion.protection', 'yes', /true or false/],
    ['partitions.max', '0', /1 or more/],
    ['partitions.max', '1', /partitions.min=2 exceeds partitions.max=1/],
    ['retention.ms.max', '7d', /64-bit integer/],
    ['local.retention.ms.max', '-2', /-1 for unlimited/],
    ['cleanup.policy.allowed', 'compacted', /compact, delete/],
    ['cleanup.policy.allowed', 'compact,', /empty element/],
    ['cleanup.policy.max', '1', /unknown setting/],
    ['leader.replication.throttled.replicas.allowed', '*', /unknown setting/],
  ] as const)
    assert.match(
      policyUpdateProblem(new Map(), policy({ 'partitions.min': '2', [setting]: text })) ?? '',
      reason,
    );
  assert.match(policyUpdateProblem(new Map(), policy({}, 'a b')) ?? '', /the name must be/);
});

test('an invalid stored setting neither disables its policy nor blocks other updates', () => {
  const stored = { exclude: '(', 'partitions.max': '3' };
  const [parsed] = parsePolicies(policy(stored));
  assert.deepEqual([parsed?.matches('t'), parsed?.rules.length, parsed?.problems.length], [true, 1, 1]);
  assert.equal(policyUpdateProblem(policy(stored), policy({ ...stored, 'partitions.max': '4' })), null);
});
