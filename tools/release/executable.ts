/** Builds single executables from the Node binary, the bundled CLI and the native modules. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  copyFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { ROOT } from '../tidy/source.ts';
import { runTool } from './command.ts';
import { licenseTexts, npmComponent } from './components.ts';
import { codecPackage, packageDirectory } from './platform-packages.ts';
import type { Artifact, Component, Executable, Input, Release } from './release.ts';
import { writeTarball } from './tarball.ts';

const CODECS = ['snappy', 'lz4-napi'];
const PROGRAM = 'program.js';
const CODE_CACHE = 'program.cache';
/** Fixture requests that run the code of a typical startup. */
const WARM_UP = [
  { id: 1, method: 'start', params: { topics: [{ name: 'warm-up' }] } },
  { id: 2, method: 'produce', params: { topic: 'warm-up' } },
];
/** The files that the manual uses to set up a server. */
const DEPLOYMENT_FILES = ['deploy/odradek.service', 'deploy/server.properties', 'deploy/monitoring'];

interface Bundler {
  readonly subprocessFiles: readonly string[];
  bundleStandalone(options: { root: string; outfile: string; assetDirectory: string }): Promise<Component[]>;
}

export function buildExecutableArchives(release: Release): Promise<Artifact[]> {
  return Promise.all(
    release.archs.map(async (arch) => {
      const { path, components } = await release.executable(arch);
      const file = `odradek-${release.version}-linux-${arch}.tar.gz`;
      for (const name of DEPLOYMENT_FILES)
        cpSync(join(ROOT, name), join(dirname(path), name), { recursive: true });
      await writeTarball(release, dirname(path), join(release.directory, file));
      return { file, components };
    }),
  );
}

/** Writes an executable for this operating system, and its `licenses.txt`, to `directory`. */
export async function buildExecutable(arch: string, node: Input, directory: string): Promise<Executable> {
  const path = join(directory, process.platform === 'win32' ? 'odradek.exe' : 'odradek');
  mkdirSync(directory, { recursive: true });
  const work = mkdtempSync(join(directory, 'sea-'));
  try {
    const components = [...node.components, ...(await buildSea(arch, node.path, path, work))];
    if (process.platform === 'darwin') await runTool('codesign', ['--force', '--sign', '-', path]);
    const licensesPath = join(directory, 'licenses.txt');
    const ownLicense = readFileSync(join(ROOT, 'LICENSE'), 'utf8');
    writeFileSync(licensesPath, `Odradek\n\n${ownLicense}\n\n${licenseTexts(components)}`);
    return { path, licensesPath, components };
  } finally {
    rmSync(work, { recursive: true });
  }
}

/** Copies `executable` to `output` with the script and its assets, and returns the libraries among them. */
async function buildSea(
  arch: string,
  executable: string,
  output: string,
  directory: string,
): Promise<Component[]> {
  const bundler = (await import(new URL('../bundle.mjs', import.meta.url).href)) as Bundler;
  const main = 'odradek.sea.js';
  const bundled = await bundler.bundleStandalone({
    root: ROOT,
    outfile: join(directory, PROGRAM),
    assetDirectory: directory,
  });
  copyFileSync(join(ROOT, 'tools/package/executable-main.cjs'), join(directory, main));
  const config = {
    main,
    executable,
    output,
    assets: {
      ...(await nativeAssets(arch)),
      ...Object.fromEntries([PROGRAM, CODE_CACHE, ...bundler.subprocessFiles].map((name) => [name, name])),
    },
    disableExperimentalSEAWarning: true,
  };
  writeFileSync(join(directory, 'config.json'), JSON.stringify(config));
  // V8 accepts a code cache only on the architecture that created it.
  if (arch === process.arch) await recordCodeCache(directory);
  else writeFileSync(join(directory, CODE_CACHE), '');
  await runTool(process.execPath, ['--build-sea', 'config.json'], directory);
  return [...bundled, ...CODECS.map((codec) => npmComponent(join(ROOT, 'node_modules', codec)))];
}

async function recordCodeCache(cwd: string): Promise<void> {
  const args = [join(import.meta.dirname, 'record-code-cache.ts'), 'fixture'];
  // V8 rejects a cache that was recorded with other flags.
  const env = { ...process.env, NODE_OPTIONS: undefined };
  const child = spawn(process.execPath, args, { cwd, env, stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  child.stdin.write(WARM_UP.map((request) => `${JSON.stringify(request)}\n`).join(''));
  const responses: string[] = [];
  for await (const line of createInterface(child.stdout))
    if (responses.push(line) === WARM_UP.length) child.stdin.end();
  const [code] = await exited;
  if (code !== 0 || responses.some((line) => 'error' in JSON.parse(line)))
    throw new Error(`cannot record the code cache: exit code ${code}, responses ${responses.join()}`);
}

/** Returns the paths of the native modules, by asset name. tools/preflight.mjs builds the addon. */
async function nativeAssets(arch: string): Promise<Record<string, string>> {
  const name = `odradek-${process.platform}-${arch}.node`;
  const addon = join(ROOT, '.build', name);
  const assets: Record<string, string> = existsSync(addon) ? { [name]: addon } : {};
  for (const codec of CODECS) {
    const cwd = await packageDirectory(codecPackage(codec, arch));
    const [binary] = globSync('*.node', { cwd });
    if (binary === undefined) throw new Error(`${cwd} has no native module`);
    assets[`${codec}.node`] = join(cwd, binary);
  }
  return assets;
}
