/** Builds single executables from the Node binary, the bundled CLI and the native modules. */
import {
  chmodSync,
  copyFileSync,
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
import { ROOT } from '../tidy/source.ts';
import { runTool } from './command.ts';
import { licenseTexts, npmComponent } from './components.ts';
import { codecPackage, packageDirectory } from './platform-packages.ts';
import type { Artifact, Component, Executable, Input, Release } from './release.ts';
import { writeTarball } from './tarball.ts';

/** The marker in Node's binary that postject flips to activate the embedded script. */
const SEA_FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';
const CODECS = ['snappy', 'lz4-napi'];
const BLOB = 'odradek.blob';

interface Bundler {
  readonly gatewayFiles: readonly string[];
  bundleStandalone(options: { root: string; outfile: string; assetDirectory: string }): Promise<Component[]>;
}

export function buildExecutableArchives(release: Release): Promise<Artifact[]> {
  return Promise.all(
    release.archs.map(async (arch) => {
      const { path, components } = await release.executable(arch);
      const file = `odradek-${release.version}-linux-${arch}.tar.gz`;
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
    const components = [...node.components, ...(await writeBlob(arch, work))];
    copyFileSync(node.path, path);
    chmodSync(path, 0o755);
    await inject(join(work, BLOB), path);
    const licensesPath = join(directory, 'licenses.txt');
    const ownLicense = readFileSync(join(ROOT, 'LICENSE'), 'utf8');
    writeFileSync(licensesPath, `Odradek\n\n${ownLicense}\n\n${licenseTexts(components)}`);
    return { path, licensesPath, components };
  } finally {
    rmSync(work, { recursive: true });
  }
}

/** Packs the script and its assets into `BLOB`, and returns the libraries among them. */
async function writeBlob(arch: string, directory: string): Promise<Component[]> {
  const bundler = (await import(new URL('../bundle.mjs', import.meta.url).href)) as Bundler;
  const main = 'odradek.sea.js';
  const bundled = await bundler.bundleStandalone({
    root: ROOT,
    outfile: join(directory, main),
    assetDirectory: directory,
  });
  const config = {
    main,
    output: BLOB,
    assets: {
      ...(await nativeAssets(arch)),
      ...Object.fromEntries(bundler.gatewayFiles.map((name) => [name, name])),
    },
    // V8 accepts a code cache only on the architecture that created it.
    useCodeCache: arch === process.arch,
    disableExperimentalSEAWarning: true,
  };
  writeFileSync(join(directory, 'config.json'), JSON.stringify(config));
  await runTool(process.execPath, ['--experimental-sea-config', 'config.json'], directory);
  return [...bundled, ...CODECS.map((codec) => npmComponent(join(ROOT, 'node_modules', codec)))];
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

async function inject(blob: string, executable: string): Promise<void> {
  const postject = join(ROOT, 'node_modules/postject/dist/cli.js');
  const options = ['--sentinel-fuse', SEA_FUSE, '--macho-segment-name', 'NODE_SEA'];
  if (process.platform === 'darwin') await runTool('codesign', ['--remove-signature', executable]);
  await runTool(process.execPath, [postject, executable, 'NODE_SEA_BLOB', blob, ...options]);
  if (process.platform === 'darwin') await runTool('codesign', ['--sign', '-', executable]);
}
