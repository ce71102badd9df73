// Installs the package into an empty project as a user would: from a tarball with install scripts disabled
// and from git, with each supported npm version.
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import process from 'node:process';
import { after, before, suite, test } from 'node:test';
import { copyCheckout } from '../../harness/system/checkout-copy.ts';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { IN_CI, ROOT_DIRECTORY } from '../../harness/environment.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { run, type RunResult } from '../../harness/run.ts';
import { freePort, temporaryDirectory } from '../../harness/temporary.ts';

const TIMEOUT_MS = 300_000;
const NPM_VERSIONS = ['10', '11'];
/** Other dependencies of the test project. */
const OTHER_PACKAGES = ['kafkajs@2', 'typescript@5', '@types/node@22'];
/** Sample programs that use the package. */
const PROGRAMS = join(ROOT_DIRECTORY, 'testdata/package');

const workDirectory = temporaryDirectory('package');
/** Prepended to `PATH` so that commands use the pinned Node version. */
const bin = join(workDirectory.path, 'bin');

/** Returns an environment without the variables that npm and the test runner pass to child processes. */
function userEnvironment(
  extraEnv: Readonly<Record<string, string>> = {},
): Record<string, string | undefined> {
  const inherited = Object.keys(process.env).filter((name) =>
    /^(npm_|NODE_TEST_CONTEXT|INIT_CWD)/i.test(name),
  );
  const path = [bin, process.env['PATH']].join(delimiter);
  return { ...Object.fromEntries(inherited.map((name) => [name, undefined])), PATH: path, ...extraEnv };
}

function runIn(
  directory: string,
  command: string,
  args: readonly string[],
  extraEnv?: Readonly<Record<string, string>>,
): Promise<RunResult> {
  return run(command, args, { timeoutMs: TIMEOUT_MS, cwd: directory, env: userEnvironment(extraEnv) });
}

/** Returns the entry point of an npm version installed by the `before` hook. */
function npmScript(version: string): string {
  return join(workDirectory.path, `node_modules/npm${version}/bin/npm-cli.js`);
}

/** Commits a copy of the working tree to a new repository that npm can clone. */
async function createRepository(): Promise<string> {
  const repository = join(workDirectory.path, 'repository');
  await copyCheckout(repository);
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  await runIn(repository, 'git', ['init', '-q']);
  await runIn(repository, 'git', ['add', '-A']);
  await runIn(repository, 'git', [...author, 'commit', '-q', '-m', 'Snapshot under test']);
  return repository;
}

/** Creates an empty project and installs `source` and OTHER_PACKAGES into it. */
async function install(
  name: string,
  npm: string,
  source: string,
  extraEnv: Readonly<Record<string, string>>,
): Promise<string> {
  const directory = join(workDirectory.path, name);
  mkdirSync(directory);
  writeFileSync(join(directory, 'package.json'), '{ "type": "module", "private": true }');
  const args = [npmScript(npm), 'install', '--no-audit', '--no-fund', source, ...OTHER_PACKAGES];
  await runIn(directory, 'node', args, extraEnv);
  return directory;
}

/**
 * Starts the installed broker, creates a topic with the installed CLI, and checks that the broker uses the
 * expected I/O implementation.
 */
async function checkBrokerAndCli(
  directory: string,
  npm: string,
  implementation: 'addon' | 'portable',
): Promise<void> {
  const odradek = [npmScript(npm), 'exec', '--offline', '--', 'odradek'];
  const port = await freePort();
  const broker = new BrokerProcess({
    name: 'the installed broker',
    command: join(directory, 'node_modules/.bin/odradek'),
    args: ['--port', String(port), '--data-dir', join(directory, 'data')],
    env: userEnvironment() as Record<string, string>,
    port,
    startTimeoutMs: 30_000,
  });
  await broker.start();
  try {
    const server = ['--bootstrap-server', broker.bootstrap];
    const created = await runIn(directory, 'node', [...odradek, 'topics', 'create', 'orders', ...server]);
    assert.match(created.stdout, /Created topic orders/);
    const usedFallback = broker.lines.some(isEvent('node.native_addon_unavailable'));
    assert.equal(usedFallback, implementation === 'portable', broker.lines.join('\n'));
  } finally {
    assert.equal((await broker.stop()).code, 0);
  }
}

/** Runs the sample program and the sample tests. */
async function checkPrograms(directory: string): Promise<void> {
  for (const name of readdirSync(PROGRAMS)) cpSync(join(PROGRAMS, name), join(directory, name));
  const program = await runIn(directory, 'node', ['program.ts']);
  assert.match(program.stdout, /^listens on 127\.0\.0\.1:(\d+), port \1$/m);
  const tests = await runIn(directory, 'node', ['--test', 'orders.test.mjs']);
  assert.match(tests.stdout, /pass 3\n/);
}

/** Checks that the type declarations resolve under each module resolution mode. */
async function checkTypes(directory: string): Promise<void> {
  const strict = ['--strict', '--noEmit', '--target', 'es2022', '--types', 'node'];
  for (const [module, resolution] of [
    ['nodenext', 'nodenext'],
    ['esnext', 'bundler'],
  ] as const) {
    const moduleArgs = ['--module', module, '--moduleResolution', resolution];
    await runIn(directory, 'node', [
      'node_modules/typescript/bin/tsc',
      ...strict,
      ...moduleArgs,
      'program.ts',
    ]);
  }
}

suite('npm package', () => {
  let tarball = '';
  let repository = '';

  before(async () => {
    mkdirSync(bin);
    symlinkSync(process.execPath, join(bin, 'node'));
    writeFileSync(join(workDirectory.path, 'package.json'), '{ "private": true }');
    const versions = NPM_VERSIONS.map((version) => `npm${version}@npm:npm@${version}`);
    await runIn(workDirectory.path, 'npm', ['install', '--no-audit', '--no-fund', ...versions]);
    repository = await createRepository();
    // The npm scripts made a release build, so packing does not replace the dist/ that other tests are using.
    const args = [
      npmScript('11'),
      'pack',
      '--json',
      '--pack-destination',
      workDirectory.path,
      ROOT_DIRECTORY,
    ];
    await runIn(workDirectory.path, 'node', args);
    tarball = join(
      workDirectory.path,
      readdirSync(workDirectory.path).find((name) => name.endsWith('.tgz')) ?? '',
    );
  });
  after(workDirectory.remove);

  test('contains only the build output, type declarations and package documentation', async () => {
    const { stdout } = await run('tar', ['tzf', tarball], { timeoutMs: TIMEOUT_MS });
    const names = stdout
      .trim()
      .split('\n')
      .map((name) => name.slice('package/'.length));
    for (const name of names)
      assert.match(
        name,
        /^(dist\/.*\.(mjs|js|node|d\.ts)|dist\/licenses\.txt|package\.json|README\.md|CHANGELOG\.md|LICENSE)$/,
      );
    const arches = IN_CI ? ['x64', 'arm64'] : [process.arch];
    const binaries = arches.map((arch) => `dist/odradek-linux-${arch}.node`);
    for (const name of ['dist/odradek.mjs', 'dist/licenses.txt', 'dist/types/index.d.ts', ...binaries])
      assert.ok(names.includes(name), name);
  });

  for (const npm of NPM_VERSIONS) {
    test(`works when npm ${npm} installs it from a tarball with scripts disabled`, async () => {
      const directory = await install(`tarball-${npm}`, npm, tarball, { npm_config_ignore_scripts: 'true' });
      await checkBrokerAndCli(directory, npm, 'addon');
      await checkPrograms(directory);
      await checkTypes(directory);
    });

    test(`works when npm ${npm} installs it from git without a C compiler`, async () => {
      const source = `git+file://${repository}`;
      const directory = await install(`git-${npm}`, npm, source, { CC: '/nowhere/cc' });
      await checkBrokerAndCli(directory, npm, 'portable');
      await checkPrograms(directory);
    });
  }
});
