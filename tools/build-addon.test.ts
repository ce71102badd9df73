import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { temporaryDirectory } from '../test/harness/temporary.ts';
import { ROOT } from './tidy/source.ts';

const SCRIPT = `import { buildAddon } from './tools/build-addon.mjs';
  await buildAddon({ root: process.argv[1], arch: process.argv[2], log: console.log });`;

test('a missing cross compiler is reported only when packaging', {
  skip: process.platform !== 'linux',
}, (t) => {
  const root = temporaryDirectory('addon');
  t.after(root.remove);
  for (const name of ['native', 'node_modules']) symlinkSync(join(ROOT, name), join(root.path, name));
  const warnings = (command: string, arch: string) =>
    execFileSync(process.execPath, ['--input-type=module', '--eval', SCRIPT, root.path, arch], {
      cwd: ROOT,
      env: { PATH: '/nowhere', npm_command: command },
      encoding: 'utf8',
    });
  const otherArch = process.arch === 'x64' ? 'arm64' : 'x64';
  assert.equal(warnings('ci', otherArch), '');
  assert.match(warnings('pack', otherArch), /^cannot cross-compile the addon for \w+: .+-gcc: not found/);
  assert.match(warnings('ci', process.arch), /the portable implementation will be used/);
});
