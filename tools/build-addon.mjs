// Compiles native/ when its sources have changed, using the local C compiler or a cross compiler, without
// network access. This is plain JavaScript because it must run on Node 18 and newer, before anything is
// built. Failures are not fatal: without the addon the broker uses the portable implementation.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const compilers = ['cc', 'gcc', 'clang'];
/** The architectures included in a release, and the cross compilers for each: conda-forge's and Debian's. */
export const crossCompilers = {
  x64: ['x86_64-conda-linux-gnu-gcc', 'x86_64-linux-gnu-gcc'],
  arm64: ['aarch64-conda-linux-gnu-gcc', 'aarch64-linux-gnu-gcc'],
};
// The node binary provides libc and libuv, so only libgcc is linked and one binary works with any version of
// glibc or musl. For musl, the addon must avoid glibc-only symbols such as fortified and `*64` calls.
const flags = [
  '-std=c23',
  '-O2',
  '-g1',
  '-D_GNU_SOURCE',
  '-U_FORTIFY_SOURCE',
  '-Wall',
  '-Wextra',
  '-fPIC',
  '-fvisibility=hidden',
];
// A Kerberos thread can outlive the Node.js worker that loaded the addon, hence `nodelete`.
const linkFlags = ['-shared', '-nodefaultlibs', '-lgcc', '-pthread', '-Wl,-z,nodelete'];

/** Returns the addon's sources and headers, relative to `root`. */
function sourcesOf(root, folder = 'native') {
  const paths = readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'fuzz' ? [] : sourcesOf(root, path);
    return /\.[ch]$/.test(path) ? [path] : [];
  });
  return paths.sort();
}

/** 32-bit architectures, which must opt in to 64-bit file offsets. */
const archs32Bit = new Set(['arm', 'ia32', 'mips', 'mipsel']);

function flagsFor(root, arch) {
  const offsets = archs32Bit.has(arch) ? ['-D_FILE_OFFSET_BITS=64'] : [];
  // Keeps the checkout's location out of the binary.
  return [...flags, ...offsets, `-ffile-prefix-map=${root}=.`];
}

function hashOf(root, files, arch) {
  const hash = createHash('sha256').update([...flagsFor('.', arch), ...linkFlags].join(' '));
  for (const file of files) hash.update(file).update(readFileSync(join(root, file)));
  return hash.digest('hex');
}

/**
 * Tries each compiler until one succeeds. Returns null on success, otherwise the error of the last installed
 * compiler, or a message that none was found.
 */
function compile({ root, headers, sources, output, arch }) {
  const local = process.env.CC ? [process.env.CC] : compilers;
  const candidates = arch === process.arch ? local : crossCompilers[arch];
  let problem = `${candidates.join(', ')}: not found`;
  for (const compiler of candidates) {
    const args = [...flagsFor(root, arch), '-I', headers, ...sources, '-o', output, ...linkFlags];
    const run = spawnSync(compiler, args, {
      cwd: root,
      env: { ...process.env, PWD: root },
      encoding: 'utf8',
      timeout: 600_000,
    });
    if (run.status === 0) return null;
    if (run.error?.code !== 'ENOENT') problem = `${compiler} failed:\n${run.error?.message ?? run.stderr}`;
  }
  return problem;
}

/**
 * Builds the addon into `<root>/.build/` unless it is up to date.
 * @param {{ root: string, arch?: string, log?: (line: string) => void }} options
 * @returns {Promise<{ path: string, reason?: undefined } | { reason: string, path?: undefined }>} the path of
 * the binary, or the reason it was not built
 */
export async function buildAddon({ root, arch = process.arch, log = () => {} }) {
  if (process.platform !== 'linux')
    return { reason: `the addon requires Linux, but this is ${process.platform}` };
  const headers = join(root, 'node_modules/node-api-headers/include');
  const folder = join(root, '.build');
  const path = join(folder, `odradek-linux-${arch}.node`);
  const stamp = `${path}.sha256`;
  try {
    const sources = sourcesOf(root);
    const hash = hashOf(root, sources, arch);
    if (existsSync(path) && existsSync(stamp) && readFileSync(stamp, 'utf8') === hash) return { path };
    if (!existsSync(headers)) return { reason: 'node-api-headers is not installed' };
    mkdirSync(folder, { recursive: true });
    // Build to a temporary name: a process may have the old binary mapped, and builds may run concurrently.
    const temporaryPath = `${path}.${process.pid}`;
    const problem = compile({
      root,
      headers,
      sources: sources.filter((file) => file.endsWith('.c')),
      output: temporaryPath,
      arch,
    });
    if (problem !== null) {
      rmSync(temporaryPath, { force: true });
      // Remove the outdated binary so that it is not loaded with the new sources.
      rmSync(stamp, { force: true });
      rmSync(path, { force: true });
      if (arch === process.arch)
        log(`cannot build the addon for ${arch}; the portable implementation will be used: ${problem}`);
      // Only a package is used on other machines, so other commands need no cross compiler.
      else if (process.env.npm_command === 'pack' || process.env.npm_lifecycle_event === 'release')
        log(`cannot cross-compile the addon for ${arch}: ${problem}`);
      return { reason: problem };
    }
    renameSync(temporaryPath, path);
    writeFileSync(stamp, hash);
    return { path };
  } catch (error) {
    return { reason: String(error?.message ?? error) };
  }
}
