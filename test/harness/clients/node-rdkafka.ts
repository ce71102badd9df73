/**
 * Builds node-rdkafka and its bundled librdkafka on first use (about six minutes) and caches them outside the
 * repository.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { CACHE_DIRECTORY, findTool } from '../environment.ts';
import { run } from '../run.ts';

const VERSION = '3.6.1';
const BUILD_TIMEOUT_MS = 1_200_000;

/** Installs the package and Mocha, built for the Node binary in the same directory as `npm`. */
export async function provideNodeRdkafka(): Promise<{ readonly node: string; readonly directory: string }> {
  const npm = findTool('npm');
  assert.ok(npm !== null, 'npm is not installed');
  const node = join(dirname(npm), 'node');
  const directory = join(CACHE_DIRECTORY, `node-rdkafka-${VERSION}`);
  if (existsSync(join(directory, '.complete'))) return { node, directory };
  mkdirSync(directory, { recursive: true });
  // npm 11 and later run a dependency's build scripts only if they are explicitly allowed.
  const manifest = { private: true, allowScripts: { 'node-rdkafka': true } };
  writeFileSync(join(directory, 'package.json'), JSON.stringify(manifest));
  const options = { timeoutMs: BUILD_TIMEOUT_MS, cwd: directory };
  await run(npm, ['install', '--ignore-scripts', `node-rdkafka@${VERSION}`, 'mocha@11'], options);
  // Use the locally installed Node headers, if any, to avoid a download.
  const prefix = dirname(dirname(npm));
  const headers = existsSync(join(prefix, 'include', 'node', 'node.h')) ? [`--nodedir=${prefix}`] : [];
  await run(npm, ['rebuild', 'node-rdkafka', '--foreground-scripts', ...headers], options);
  writeFileSync(join(directory, '.complete'), '');
  return { node, directory };
}

/** Returns the path of librdkafka's benchmark tool, `rdkafka_performance`. */
export async function performanceClient(): Promise<string> {
  const { directory } = await provideNodeRdkafka();
  const source = join(directory, 'node_modules', 'node-rdkafka', 'deps', 'librdkafka');
  return join(source, 'examples', 'rdkafka_performance');
}
