// `npm run build:executable [-- DIRECTORY]`: builds a single executable for this platform from the running
// Node binary, the bundled CLI and the native modules. It needs the addon that tools/preflight.mjs builds.
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import { ROOT } from './tidy/source.ts';

/** The marker in Node's binary that postject flips to activate the embedded script. */
const SEA_FUSE = 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2';
const PLATFORM = `${process.platform}-${process.arch}`;
const CODEC_PACKAGES = ['snappy', 'lz4-napi'];

interface Bundler {
  readonly gatewayFiles: readonly string[];
  bundleStandalone(options: {
    root: string;
    outfile: string;
    assetDirectory: string;
    packages: string[];
  }): Promise<string>;
}
interface Postject {
  inject(file: string, name: string, data: Buffer, options: Record<string, string>): Promise<void>;
}

/** Returns the paths of the native modules, by asset name. */
function nativeAssets(): Record<string, string> {
  const addon = join(ROOT, '.build', `odradek-${PLATFORM}.node`);
  const assets: Record<string, string> = existsSync(addon) ? { [`odradek-${PLATFORM}.node`]: addon } : {};
  for (const name of CODEC_PACKAGES) {
    // On Linux, npm may install the musl build next to the glibc one, which sorts first.
    const [binary] = globSync(`node_modules/@*/${name}-${PLATFORM}*/*.node`, { cwd: ROOT }).sort();
    if (binary === undefined) throw new Error(`${name} is not installed for ${PLATFORM}; run npm ci`);
    assets[`${name}.node`] = join(ROOT, binary);
  }
  return assets;
}

/**
 * Returns the license of the Node binary, which its distributions keep next to `bin/` or next to the binary.
 */
function nodeLicense(): string {
  const bin = dirname(process.execPath);
  const path = [join(bin, '../LICENSE'), join(bin, 'LICENSE')].find((candidate) => existsSync(candidate));
  if (path === undefined)
    throw new Error(`${process.execPath} has no LICENSE; use an official Node.js build`);
  return `Node.js ${process.versions.node}\n\n${readFileSync(path, 'utf8')}`;
}

const directory = resolve(process.argv[2] ?? join(ROOT, '.build', 'executable'));
const executable = join(directory, process.platform === 'win32' ? 'odradek.exe' : 'odradek');
const [main, blob, config] = ['js', 'blob', 'json'].map((type) => join(directory, `odradek.sea.${type}`)) as [
  string,
  string,
  string,
];
mkdirSync(directory, { recursive: true });
const bundler = (await import(new URL('bundle.mjs', import.meta.url).href)) as Bundler;
const assetDirectory = join(directory, 'odradek.sea.assets');
const licenses = await bundler.bundleStandalone({
  root: ROOT,
  outfile: main,
  assetDirectory,
  packages: CODEC_PACKAGES,
});
const assets = {
  ...nativeAssets(),
  ...Object.fromEntries(bundler.gatewayFiles.map((name) => [name, join(assetDirectory, name)])),
};
const settings = { main: 'odradek.sea.js', output: blob, assets, useCodeCache: true };
writeFileSync(config, JSON.stringify({ ...settings, disableExperimentalSEAWarning: true }));
execFileSync(process.execPath, ['--experimental-sea-config', config], { cwd: directory, stdio: 'pipe' });
copyFileSync(process.execPath, executable);
chmodSync(executable, 0o755);
if (process.platform === 'darwin') execFileSync('codesign', ['--remove-signature', executable]);
const postject = createRequire(import.meta.url)('postject') as Postject;
await postject.inject(executable, 'NODE_SEA_BLOB', readFileSync(blob), {
  sentinelFuse: SEA_FUSE,
  machoSegmentName: 'NODE_SEA',
});
if (process.platform === 'darwin') execFileSync('codesign', ['--sign', '-', executable]);
for (const path of [main, blob, config, assetDirectory]) rmSync(path, { recursive: true });
const ownLicense = `Odradek\n\n${readFileSync(join(ROOT, 'LICENSE'), 'utf8')}`;
writeFileSync(join(directory, 'licenses.txt'), [ownLicense, nodeLicense(), licenses].join('\n\n'));
console.log(executable);
