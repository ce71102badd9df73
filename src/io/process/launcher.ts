/**
 * Entry point of the CLI. An unsupported Node version must be able to parse this file to print the version
 * error, so it imports no built-in module and is bundled as ES2020.
 *
 * It then runs the bundled program from the same directory, using the V8 code cache saved after the last
 * broker startup. Node's built-in compile cache only covers top-level module code; without this cache,
 * compiling functions takes a third of the startup time. The gateway's processes start the same way.
 */
import type * as Fs from 'node:fs';
import type * as Vm from 'node:vm';
import { disableFastApiCalls } from './v8-flags.ts';

interface Program {
  readonly file: string;
  /** Identifies the program's content. */
  readonly id: string;
  /** A regular expression for the first arguments that the program handles. */
  readonly handles: string;
}

/** Injected by the bundler: the minimum major and minor version of Node. */
declare const ODRADEK_ENGINE: readonly [number, number];
/** Injected by the bundler. The last program handles any argument. */
declare const ODRADEK_PROGRAMS: readonly Program[];

/**
 * The cached code is followed by its CRC-32. V8 only validates the header and crashes if the rest is corrupt.
 */
const CHECKSUM_BYTES = 4;
/** Delay before saving the code cache, so that it does not compete with the first requests. */
const SAVE_DELAY_MS = 1000;
/** Prefix of all cache file names. */
const NAME_PREFIX = 'odradek-';
/** Maximum cache files per user and Node version. Each program has up to two. */
const MAX_CACHE_FILES = 12;

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
// Bun reports the version of Node that it imitates, which lags behind.
if ('bun' in process.versions || (major - ODRADEK_ENGINE[0] || minor - ODRADEK_ENGINE[1]) >= 0) {
  run(ODRADEK_PROGRAMS.find(({ handles }) => new RegExp(handles).test(process.argv[2] ?? '')) as Program);
} else {
  console.error(
    `odradek requires Node ${ODRADEK_ENGINE.join('.')} or newer, but this is ${process.version} ` +
      `(${process.execPath})`,
  );
  process.exitCode = 1;
}

/**
 * Runs the program, a script that evaluates to a function taking the CommonJS module parameters plus a
 * callback that saves the code cache.
 */
function run(program: Program): void {
  const path = `${import.meta.dirname}/${program.file}`;
  // Importing `node:fs` would load all of Node's stream modules.
  const fs = process.getBuiltinModule('node:fs');
  const { createRequire, enableCompileCache, getCompileCacheDir } = process.getBuiltinModule('node:module');
  // The program would set this flag before it saves a cache, and V8 rejects a cache with other flags.
  disableFastApiCalls();
  enableCompileCache();
  // Node's compile cache directory, which is specific to the version, flags and user. Undefined if caching is
  // disabled.
  const cacheDir = getCompileCacheDir();
  // The arguments of a gateway process determine which code it runs.
  const id = [program.id, ...(program.file === 'gateway-program.js' ? process.argv.slice(2) : [])].join('-');
  const brokerCachePath = cacheDir === undefined ? null : `${cacheDir}/${NAME_PREFIX}${id}`;
  const cliCachePath = brokerCachePath === null ? null : `${brokerCachePath}-cli`;
  const { script, loadedPath } = compile(fs, path, brokerCachePath, cliCachePath);
  // A run that starts no broker, such as `--help`, compiles less code. It uses a separate cache file until a
  // broker saves the full one for this program.
  let target = loadedPath === null ? cliCachePath : null;
  const save = (): void => {
    if (target !== null && cacheDir !== undefined) {
      writeCodeCache(fs, target, script);
      removeOldest(fs, cacheDir);
    }
    target = null;
  };
  process.once('exit', save);
  const scheduleSave = (done: () => void): void => {
    // This process started from the full cache, so there is nothing to add.
    if (loadedPath === brokerCachePath) return done();
    target = brokerCachePath;
    setTimeout(() => {
      save();
      done();
    }, SAVE_DELAY_MS).unref();
    return undefined;
  };
  const module = { exports: {} };
  const builtinOrPackage = (name: string): unknown =>
    process.getBuiltinModule(name) ?? createRequire(path)(name);
  script.runInThisContext()(
    module.exports,
    builtinOrPackage,
    module,
    path,
    import.meta.dirname,
    scheduleSave,
  );
}

/**
 * Returns before the program runs, so that the first minor GC frees the megabytes of cached code. An idle
 * process may not have a major GC for a long time.
 */
function compile(
  fs: typeof Fs,
  path: string,
  cachePath: string | null,
  fallbackPath: string | null,
): { readonly script: Vm.Script; readonly loadedPath: string | null } {
  const vm = process.getBuiltinModule('node:vm');
  const source = fs.readFileSync(path, 'latin1');
  const code = readCodeCache(fs, cachePath) ?? readCodeCache(fs, fallbackPath);
  const script = new vm.Script(source, { filename: path, cachedData: code?.bytes });
  return { script, loadedPath: code !== null && script.cachedDataRejected === false ? code.path : null };
}

/**
 * Reads a file saved by `writeCodeCache`. Returns null if it is missing, corrupt or writable by another user.
 * The last check matters because the code is executed and the cache lives under a world-writable directory.
 */
function readCodeCache(
  fs: typeof Fs,
  path: string | null,
): { readonly path: string; readonly bytes: Buffer } | null {
  if (path === null) return null;
  let content: Buffer;
  let file = -1;
  try {
    file = fs.openSync(path, 'r');
    const { uid, mode } = fs.fstatSync(file);
    if (process.getuid !== undefined && (uid !== process.getuid() || (mode & 0o022) !== 0)) return null;
    content = fs.readFileSync(file);
  } catch {
    return null;
  } finally {
    if (file >= 0) fs.closeSync(file);
  }
  const end = content.length - CHECKSUM_BYTES;
  const bytes = content.subarray(0, Math.max(end, 0));
  return end > 0 && checksum(bytes) === content.readUInt32LE(end) ? { path, bytes } : null;
}

/** Saves the code compiled so far. Write errors are ignored, since this is only a cache. */
function writeCodeCache(fs: typeof Fs, path: string, script: Vm.Script): void {
  const bytes = script.createCachedData();
  const trailer = Buffer.alloc(CHECKSUM_BYTES);
  trailer.writeUInt32LE(checksum(bytes));
  const tempPath = `${path}.${process.pid}`;
  try {
    fs.writeFileSync(tempPath, Buffer.concat([bytes, trailer]), { mode: 0o600 });
    fs.renameSync(tempPath, path);
  } catch {
    // `rmSync` would throw if the cache directory is unusable.
    if (fs.existsSync(tempPath)) fs.rmSync(tempPath, { force: true });
  }
}

/**
 * Deletes the oldest cache files, including leftovers of interrupted writes. A program still in use recreates
 * its file.
 */
function removeOldest(fs: typeof Fs, cacheDir: string): void {
  try {
    const files = fs
      .readdirSync(cacheDir)
      .filter((name) => name.startsWith(NAME_PREFIX))
      .map((name) => ({ path: `${cacheDir}/${name}`, writtenMs: fs.statSync(`${cacheDir}/${name}`).mtimeMs }))
      .sort((a, b) => b.writtenMs - a.writtenMs);
    for (const { path } of files.slice(MAX_CACHE_FILES)) fs.rmSync(path, { force: true });
  } catch {
    // Another process is cleaning up concurrently, or the directory is gone.
  }
}

function checksum(bytes: Buffer): number {
  return process.getBuiltinModule('node:zlib').crc32(bytes);
}
