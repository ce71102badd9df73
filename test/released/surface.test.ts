// Tests that nothing offered by the last release is removed: exports, commands, options, settings and their
// defaults, API versions, metrics and HTTP routes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { LAST_RELEASE, readFixture } from './fixtures.ts';
import { findIncompatibilities } from './incompatibilities.ts';
import { readSurface, type Surface } from './surface.ts';

/**
 * Intentional differences from the last release, each with its reason. The changelog has the upgrade steps.
 */
const CHANGES: Readonly<Record<string, string>> = {
  '/metrics/odradek_answers_total: "counter" is missing': 'it was an alias',
  '/metrics/odradek_damaged_replicas: "gauge" is missing': 'it was an alias',
  '/metrics/odradek_damaged_replicas_total: "counter" is missing': 'it was an alias',
  '/metrics/odradek_long_turns_total: "counter" is missing': 'it was an alias',
  '/metrics/odradek_longest_turn_seconds: "gauge" is missing': 'it was an alias',
  '/routes/POST /group/skip/preview/fields: response.warning: string is missing': 'it became a refusal',
  '/routes/POST /topics/{topic}/records/fields: response.warnings: array is missing': 'they became refusals',
  '/routes/POST /topics/{topic}/records/fields: response.warnings[]: string is missing':
    'they became refusals',
  '/settings/group/share.isolation.level: "read_uncommitted" is "read_committed"':
    'aborted records are not data',
};

test('the surface of the last release is preserved, apart from intentional changes', async () => {
  const released = readFixture<Surface>(LAST_RELEASE.format, 'surface.json');
  const differences = findIncompatibilities(released, await readSurface(ROOT_DIRECTORY));
  assert.deepEqual(differences.sort(), Object.keys(CHANGES).sort());
});

test('placeholders may be renamed, but flags and the arity of values may not change', () => {
  const command = (usage: string, flags: string) => ({ usage, options: { '--offset': flags } });
  const released = command('[options] <topic...>', '-o, --offset <place>');
  const count = (usage: string, flags: string) =>
    findIncompatibilities(released, command(usage, flags)).length;
  assert.equal(count('[options] <topic[:partition,...]...>', '-o, --offset <position>'), 0);
  for (const flags of ['--offset <place>', '-O, --offset <place>', '-o, --offset [place]', '-o, --offset'])
    assert.equal(count('[options] <topic...>', flags), 1, flags);
  for (const usage of ['[options] <topic>', '[options] <topic...> <offset>', '[name] <topic...>'])
    assert.equal(count(usage, '-o, --offset <place>'), 1, usage);
});

test('removals and changes are detected, and additions are allowed', () => {
  assert.deepEqual(
    findIncompatibilities(
      { a: { b: '1', c: null }, d: [1, 4], e: ['x'] },
      { a: { b: '1' }, d: [2, 4], e: [] },
    ),
    ['/a/c: null is missing', '/d: [1,4] is [2,4]', '/e: x is missing'],
  );
  const usage = (text: string) => ({ usage: text });
  assert.deepEqual(findIncompatibilities(usage('[options]'), usage('[options] [regex...]')), []);
  for (const other of ['[options] <name>', '', '[options] [a] b'])
    assert.equal(findIncompatibilities(usage('[options]'), usage(other)).length, 1);
  assert.deepEqual(findIncompatibilities({ a: [1, 4], b: ['x'] }, { a: [0, 5], b: ['y', 'x'], c: 1 }), []);
});
