import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../tidy/source.ts';
import { checkLockedVersions, checkOutput, checkVersion } from './checks.ts';
import { npmComponent } from './components.ts';

test('a prerelease version is rejected', () => {
  checkVersion('1.20.3');
  assert.throws(() => checkVersion('1.20.3-rc.1'), /must be MAJOR.MINOR.PATCH/);
});

test('the output cannot be inside the npm package', () => {
  checkOutput(join(ROOT, 'distribution'));
  for (const path of ['dist', 'dist/release'])
    assert.throws(() => checkOutput(join(ROOT, path)), /cannot be/);
});

test('a library must have its locked version', () => {
  const library = npmComponent(join(ROOT, 'node_modules/@hono/node-server'));
  checkLockedVersions([library]);
  assert.throws(() => checkLockedVersions([{ ...library, version: '0.0.1' }]), /not in package-lock.json/);
});
