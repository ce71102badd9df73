import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { temporaryDirectory } from '../test/harness/temporary.ts';
import { ROOT } from './tidy/source.ts';

const SCRIPT = `import { installMissingDependencies } from './tools/install-dependencies.mjs';
  installMissingDependencies(process.argv[1]);`;

test('an incomplete install is redone, and a failure of npm is explained', (t) => {
  const root = temporaryDirectory('install');
  t.after(root.remove);
  const write = (name: string, content: object): void => {
    mkdirSync(dirname(join(root.path, name)), { recursive: true });
    writeFileSync(join(root.path, name), JSON.stringify(content));
  };
  const installed = {
    'node_modules/direct': { version: '1.0.0' },
    'node_modules/indirect': { version: '2.0.0' },
  };
  const foreign = { 'node_modules/other-platform': { version: '1.0.0', optional: true } };
  write('package-lock.json', {
    packages: { '': { dependencies: { direct: '1' } }, ...installed, ...foreign },
  });
  // Without npm on the PATH, every attempt to install fails.
  const preflightWithout = (missing: string) => {
    for (const [path, manifest] of Object.entries(installed)) write(`${path}/package.json`, manifest);
    write('node_modules/.package-lock.json', { packages: installed });
    rmSync(join(root.path, 'node_modules', missing), { recursive: true, force: true });
    const args = ['--input-type=module', '--eval', SCRIPT, root.path];
    return spawnSync(process.execPath, args, { cwd: ROOT, env: { PATH: '/nowhere' }, encoding: 'utf8' });
  };
  assert.partialDeepStrictEqual(preflightWithout('other-platform'), { status: 0, stderr: '' });
  for (const missing of ['.package-lock.json', 'indirect']) {
    const { status, stderr } = preflightWithout(missing);
    assert.equal(status, 1, missing);
    assert.match(stderr, /^Installing.*\nCannot install the dependencies: "npm ci" failed \(.*ENOENT\).*\n$/);
  }
});
