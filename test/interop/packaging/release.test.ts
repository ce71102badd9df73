// Checks the directory that `npm run release` writes. Other tests install and run each artifact.
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { after, test } from 'node:test';
import manifest from '../../../package.json' with { type: 'json' };
import { ROOT_DIRECTORY, toolOrSkip } from '../../harness/environment.ts';
import { releaseDirectory } from '../../harness/release.ts';
import { runIn, workDirectory } from './user-project.ts';

const SBOM = `odradek-${manifest.version}.cdx.json`;
const INVENTORY = ['SHA256SUMS', 'THIRD-PARTY-LICENSES.txt', SBOM];
const VALIDATE_SBOM = `import sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
sys.exit(JsonStrictValidator(SchemaVersion.V1_6).validate_str(open(sys.argv[1]).read()))`;

const directory = await releaseDirectory();
const artifacts = readdirSync(directory).filter((name) => !INVENTORY.includes(name));
after(workDirectory.remove);

test('a release has the artifacts that the manual lists', () => {
  const page = readFileSync(join(ROOT_DIRECTORY, 'docs/getting-started/installation.md'), 'utf8');
  const patterns = [...page.matchAll(/^\| `\w+` \| `(odradek\S+)` \|/gm)].map(([, name = '']) => name);
  const names = patterns.flatMap((name) => {
    const archs = name.endsWith('.whl') ? ['x86_64', 'aarch64'] : ['x64', 'arm64'];
    return archs.map((arch) => name.replace('ARCH', arch));
  });
  assert.deepEqual(new Set(artifacts), new Set(names));
});

test('the checksums cover every other file', async () => {
  const { stdout } = await runIn(directory, 'sha256sum', ['--check', '--strict', 'SHA256SUMS'], {
    LC_ALL: 'C',
  });
  const expected = [...artifacts, ...INVENTORY.slice(1)].map((name) => `${name}: OK`);
  assert.deepEqual(new Set(stdout.trim().split('\n')), new Set(expected));
});

test('the SBOM is valid CycloneDX', async (t) => {
  if (toolOrSkip(t, 'python3') === null) return;
  const { path } = workDirectory;
  const validator = 'cyclonedx-python-lib[json-validation]==11.14.0';
  const python = join(path, 'venv/bin/python');
  await runIn(path, 'python3', ['-m', 'venv', 'venv']);
  await runIn(path, python, ['-m', 'pip', 'install', '--quiet', '--no-compile', validator]);
  await runIn(path, python, ['-c', VALIDATE_SBOM, join(directory, SBOM)]);
});

test('the SBOM lists the software in each artifact, and the license file has all of it', () => {
  const { components, dependencies } = JSON.parse(readFileSync(join(directory, SBOM), 'utf8'));
  const libraries = Object.entries({ ...manifest.dependencies, preact: manifest.devDependencies.preact });
  for (const artifact of artifacts.filter((name) => !/-chart-|-any\.whl$/.test(name))) {
    const { dependsOn } = dependencies.find(({ ref }: { ref: string }) => ref === artifact);
    const contains = (prefix: string) =>
      dependsOn.some((purl: string) => decodeURIComponent(purl).startsWith(prefix));
    for (const [name, version] of libraries)
      assert.ok(contains(`pkg:npm/${name}@${version}`), `${name} in ${artifact}`);
    for (const crate of ['snap', 'lz4_flex']) assert.ok(contains(`pkg:cargo/${crate}@`), artifact);
    assert.equal(contains('pkg:generic/node@'), !artifact.endsWith('.tgz'), artifact);
    assert.equal(contains('pkg:deb/debian/libc6@'), artifact.includes('image'), artifact);
  }
  const licenses = `\n${readFileSync(join(directory, 'THIRD-PARTY-LICENSES.txt'), 'utf8')}`;
  for (const { type, name, version } of components)
    if (type === 'library')
      assert.match(licenses.split(`\n${[name, version].join(' ').trim()}\n\n`)[1] ?? '', /^\S/, name);
});

test('the npm package and its addons do not contain the path of the checkout', async () => {
  // The relative source path proves that the search covers the addons' debug information.
  const pattern = String.raw`$1(/(native|node_modules|src)/|\x00)|(?<=\x00)native/module\.c`;
  const search = `tar -xzOf "$0" | LC_ALL=C grep -aoP "${pattern}" | sort -u`;
  const args = ['-c', search, `odradek-${manifest.version}.tgz`, resolve(ROOT_DIRECTORY)];
  assert.equal((await runIn(directory, 'sh', args)).stdout, 'native/module.c\n');
});

test('a build replaces only its own files, and only if it succeeds', async () => {
  const out = join(workDirectory.path, 'out');
  const args = ['tools/release/main.ts', '--arch', process.arch, '--out', out, '--only'];
  const build = (name: string, env = {}) => runIn(ROOT_DIRECTORY, process.execPath, [...args, name], env);
  const assertHolds = (artifact: string) =>
    assert.deepEqual(new Set(readdirSync(out)), new Set([...INVENTORY, 'notes.txt', artifact]));
  mkdirSync(out);
  writeFileSync(join(out, 'SHA256SUMS'), '');
  await assert.rejects(build('chart'), /SHA256SUMS does not belong to release/);
  renameSync(join(out, 'SHA256SUMS'), join(out, 'notes.txt'));
  await build('chart');
  await runIn(out, 'sh', ['-c', 'sha256sum notes.txt >>SHA256SUMS']);
  await assert.rejects(
    build('npm', { PATH: '/nowhere', SOURCE_DATE_EPOCH: '1' }),
    /cannot build npm: npm is not installed/,
  );
  assertHolds(`odradek-chart-${manifest.version}.tgz`);
  await build('npm');
  assertHolds(`odradek-${manifest.version}.tgz`);
});
