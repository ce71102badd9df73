import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';

/** Asserts that a generator reports its page as up to date. */
function check(generator: string): void {
  const run = spawnSync(process.execPath, [join(import.meta.dirname, generator), '--check'], {
    encoding: 'utf8',
  });
  assert.equal(run.status, 0, run.stdout + run.stderr);
}

test('docs/reference/compatibility.md lists the APIs that the broker advertises', () =>
  check('generate-compatibility.ts'));

test('docs/reference/metrics.md lists the metrics', () => check('generate-metrics.ts'));

test('docs/reference/http-api.md describes the routes', () => check('generate-http-api.ts'));

test('docs/reference/embedding-api.md describes the exports of the package', () =>
  check('generate-embedding-api.ts'));
