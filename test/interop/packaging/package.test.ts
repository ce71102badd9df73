// Installs the package into an empty project as a user would: from a tarball with install scripts disabled
// and, in a full run, from git.
import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, suite, test } from 'node:test';
import { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { IN_CI, ROOT_DIRECTORY } from '../../harness/environment.ts';
import { isEvent } from '../../harness/logged-events.ts';
import { IS_FULL } from '../../harness/rounds.ts';
import { run } from '../../harness/run.ts';
import { freePort } from '../../harness/temporary.ts';
import { startS3Server } from '../../harness/tiering/s3-servers.ts';
import { checkGateway, GATEWAY_FLAGS } from './gateway-check.ts';
import { checkRemoteStorage } from './remote-storage-check.ts';
import {
  createProject,
  createRepository,
  createTarball,
  runIn,
  TIMEOUT_MS,
  userEnvironment,
  workDirectory,
} from './user-project.ts';

const NPM_VERSIONS = IS_FULL ? ['10', '11'] : ['11'];
/** Other dependencies of the test project. */
const OTHER_PACKAGES = ['kafkajs@2', 'typescript@5', '@types/node@26'];
/** Sample programs that use the package. */
const PROGRAMS = join(ROOT_DIRECTORY, 'testdata/package');

/** Returns the entry point of an npm version installed by the `before` hook. */
function npmScript(version: string): string {
  return join(workDirectory.path, `node_modules/npm${version}/bin/npm-cli.js`);
}

/** Creates an empty project and installs `source` and OTHER_PACKAGES into it. */
async function install(
  name: string,
  npm: string,
  source: string,
  extraEnv: Readonly<Record<string, string>>,
): Promise<string> {
  const directory = createProject(name, { type: 'module' });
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
    args: ['--port', String(port), '--data-dir', join(directory, 'data'), ...GATEWAY_FLAGS],
    env: userEnvironment() as Record<string, string>,
    port,
    startTimeoutMs: 30_000,
  });
  await broker.start();
  try {
    const server = ['--bootstrap-server', broker.bootstrap];
    const created = await runIn(directory, 'node', [...odradek, 'topics', 'create', 'orders', ...server]);
    assert.match(created.stdout, /Created topic orders/);
    await checkGateway(broker, (...args) => runIn(directory, 'node', [...odradek, ...args]), directory);
    const usedFallback = broker.lines.some(isEvent('node.native_addon_unavailable'));
    assert.equal(usedFallback, implementation === 'portable', broker.lines.join('\n'));
  } finally {
    assert.equal((await broker.stop()).code, 0);
  }
}

/** Runs the sample program and the sample tests. */
async function checkPrograms(directory: string): Promise<void> {
  for (const name of ['program.ts', 'orders.test.mjs']) cpSync(join(PROGRAMS, name), join(directory, name));
  const program = await runIn(directory, 'node', ['program.ts']);
  assert.match(program.stdout, /^listens on 127\.0\.0\.1:(\d+), port \1$/m);
  const tests = await runIn(directory, 'node', ['--test', 'orders.test.mjs']);
  assert.match(tests.stdout, /pass 3\n/);
  // The broker is not closed, so this also shows that the registry does not keep the process alive.
  const registry = `const { Broker } = require('odradek');
    Broker.start({ schemaRegistry: true })
      .then((broker) => fetch(broker.schemaRegistryUrl + '/config'))
      .then((response) => response.text())
      .then(console.log);`;
  const { stdout } = await runIn(directory, 'node', ['--input-type=commonjs', '--eval', registry]);
  assert.equal(JSON.parse(stdout).compatibilityLevel, 'BACKWARD');
}

/** Checks that the type declarations resolve under each module resolution mode. */
async function checkTypes(directory: string): Promise<void> {
  const strict = ['--strict', '--noEmit', '--target', 'es2022', '--types', 'node', '--skipDefaultLibCheck'];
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
    writeFileSync(join(workDirectory.path, 'package.json'), '{ "private": true }');
    const versions = NPM_VERSIONS.map((version) => `npm${version}@npm:npm@${version}`);
    await runIn(workDirectory.path, 'npm', ['install', '--no-audit', '--no-fund', ...versions]);
    if (IS_FULL) repository = await createRepository();
    tarball = await createTarball();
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
        /^(dist\/.*\.([cm]?js|css|node|d\.c?ts)|dist\/licenses\.txt|package\.json|README\.md|CHANGELOG\.md|LICENSE)$/,
      );
    const arches = IN_CI ? ['x64', 'arm64'] : [process.arch];
    const binaries = arches.map((arch) => `dist/odradek-linux-${arch}.node`);
    for (const name of ['dist/odradek.mjs', 'dist/licenses.txt', 'dist/types/index.d.ts', ...binaries])
      assert.ok(names.includes(name), name);
  });

  test('has no scripts', async () => {
    const { stdout } = await run('tar', ['xzOf', tarball, 'package/package.json'], { timeoutMs: TIMEOUT_MS });
    const { name, scripts } = JSON.parse(stdout);
    assert.deepEqual({ name, scripts }, { name: 'odradek', scripts: undefined });
  });

  for (const npm of NPM_VERSIONS) {
    test(`works when npm ${npm} installs it from a tarball with scripts disabled`, async (t) => {
      const directory = await install(`tarball-${npm}`, npm, tarball, { npm_config_ignore_scripts: 'true' });
      await checkBrokerAndCli(directory, npm, 'addon');
      await checkPrograms(directory);
      await checkTypes(directory);
      const server = await startS3Server(t, 'rclone');
      if (server !== null)
        await checkRemoteStorage(join(directory, 'node_modules/.bin/odradek'), server, userEnvironment());
    });
  }

  for (const npm of IS_FULL ? NPM_VERSIONS : []) {
    test(`works when npm ${npm} installs it from git without a C compiler`, async () => {
      const directory = await install(`git-${npm}`, npm, repository, { CC: '/nowhere/cc' });
      await checkBrokerAndCli(directory, npm, 'portable');
      await checkPrograms(directory);
    });
  }

  for (const npm of IS_FULL ? NPM_VERSIONS : []) {
    test(`works when npm ${npm} installs it globally from git`, async () => {
      const prefix = join(workDirectory.path, `global-${npm}`);
      const args = [npmScript(npm), 'install', '--global', '--prefix', prefix, repository];
      await runIn(workDirectory.path, 'node', args, { CC: '/nowhere/cc' });
      // This command needs one of the package's dependencies.
      const { stdout } = await runIn(prefix, join(prefix, 'bin/odradek'), ['certificates']);
      assert.match(stdout, /ca\.crt/);
    });
  }
});
