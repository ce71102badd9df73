import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { addonOrSkip } from '../../testing/network-fixture.ts';

const { skip } = addonOrSkip();

type BuildResult = { readonly path?: string; readonly reason?: string };
type BuildAddon = (options: { root: string; log: (line: string) => void }) => Promise<BuildResult>;
/**
 * The script is plain JavaScript without type declarations, because it must run on Node versions without type
 * stripping.
 */
const BUILD_SCRIPT = join(import.meta.dirname, '../../../../tools/build-addon.mjs');
const { buildAddon } = (await import(BUILD_SCRIPT)) as { buildAddon: BuildAddon };

/** Loads the addon in a child process with the given `ODRADEK_ADDON` value. */
function loadInChild(setting: string): { path: string | null; reason: string | null } {
  const script = `
    import { loadAddon } from ${JSON.stringify(join(import.meta.dirname, 'loader.ts'))};
    const { path, reason } = loadAddon();
    console.log(JSON.stringify({ path, reason }));`;
  const run = spawnSync(process.execPath, ['--input-type=module-typescript', '-e', script], {
    encoding: 'utf8',
    env: { ...process.env, ODRADEK_ADDON: setting },
  });
  return JSON.parse(run.stdout) as { path: string | null; reason: string | null };
}

test('the addon can be disabled, and load failures are reported', () => {
  assert.deepEqual(loadInChild('off'), { path: null, reason: 'disabled by ODRADEK_ADDON=off' });
  assert.match(loadInChild('/nowhere/addon.node').reason ?? '', /^cannot load \/nowhere\/addon\.node: /);
  assert.match(loadInChild(import.meta.filename).reason ?? '', /^cannot load .*: /);
});

test('finds the addon in a checkout', { skip }, () => {
  const { path, reason } = loadInChild('on');
  assert.equal(reason, null);
  assert.match(path ?? '', /odradek-\w+-\w+\.node$/);
});

/** Creates a checkout with a minimal addon. */
function createCheckout(source: string): string {
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-build-'));
  fs.mkdirSync(join(root, 'native'));
  fs.symlinkSync(join(import.meta.dirname, '../../../../node_modules'), join(root, 'node_modules'));
  fs.writeFileSync(join(root, 'native/module.c'), source);
  return root;
}

/** Builds with `CC` set to the given compiler. */
async function buildWith(
  root: string,
  compiler: string | undefined,
): Promise<BuildResult & { log: string[] }> {
  const originalCompiler = process.env['CC'];
  const log: string[] = [];
  if (compiler === undefined) delete process.env['CC'];
  else process.env['CC'] = compiler;
  const built = await buildAddon({ root, log: (line) => void log.push(line) });
  if (originalCompiler === undefined) delete process.env['CC'];
  else process.env['CC'] = originalCompiler;
  return { ...built, log };
}

test('rebuilds only when the sources change, and reports why a build failed', { skip }, async (t) => {
  const root = createCheckout('int answer(void) { return 42; }\n');
  t.after(() => fs.rmSync(root, { recursive: true }));
  const first = await buildWith(root, undefined);
  assert.ok(first.path !== undefined, first.reason ?? '');
  const built = fs.statSync(first.path).mtimeMs;
  const second = await buildWith(root, '/nowhere/cc');
  assert.equal(second.path, first.path, 'nothing is recompiled');
  assert.equal(fs.statSync(first.path).mtimeMs, built);
  fs.appendFileSync(join(root, 'native/module.c'), 'int broken(\n');
  const broken = await buildWith(root, undefined);
  assert.match(broken.reason ?? '', /failed:[^]*module\.c/);
  assert.equal(broken.log.length, 1, 'the failure is logged once');
  assert.ok(!fs.existsSync(first.path), 'the stale binary is removed');
  const withoutCompiler = await buildWith(root, '/nowhere/cc');
  assert.match(withoutCompiler.reason ?? '', /^\/nowhere\/cc: not found$/);
});

test('reports a reason when the Node headers are missing', async (t) => {
  const root = createCheckout('');
  t.after(() => fs.rmSync(root, { recursive: true }));
  fs.rmSync(join(root, 'node_modules'));
  const { reason } = await buildWith(root, undefined);
  assert.ok(reason !== undefined);
});
