/**
 * Entry point of the CLI. An unsupported Node version must be able to parse this file to print the version
 * error, so it has no imports and is bundled as ES2020.
 *
 * It then runs the bundled program from the same directory, using the V8 code cache saved after the last
 * broker startup. Node's built-in compile cache only covers top-level module code; without this cache,
 * compiling functions takes a third of the startup time.
 */
import type * as Fs from 'node:fs';
import type * as Vm from 'node:vm';

/**
 * Injected by the bundler: the minimum Node version, such as `22.18`, and an identifier for the program's
 * content.
 */
declare const ODRADEK_ENGINE: string;
declare const ODRADEK_PROGRAM_ID: string;

/**
 * The cached code is followed by its CRC-32. V8 only validates the header and crashes if the rest is corrupt.
 */
const CHECKSUM_BYTES = 4;
/** Delay before saving the code cache, so that it does not compete with the first requests. */
const KEEP_DELAY_MS = 1000;
/** Prefix of all cache file names. */
const NAME_PREFIX = 'odradek-';
/** Maximum cache files per user and Node version. Each program version has up to two. */
const MAX_KEPT = 8;

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
const [oldestMajor = 0, oldestMinor = 0] = ODRADEK_ENGINE.split('.').map(Number);
if (major > oldestMajor || (major === oldestMajor && minor >= oldestMinor)) {
  run(`${import.meta.dirname}/program.js`);
} else {
  console.error(
    `odradek requires Node ${ODRADEK_ENGINE} or newer, but this is ${process.version} (${process.execPath})`,
  );
  process.exitCode = 1;
}

/**
 * Runs the program, a script that evaluates to a function taking the CommonJS module parameters plus a
 * callback that saves the code cache.
 */
function run(path: string): void {
  // Importing `node:fs` would load all of Node's stream modules.
  const fs = process.getBuiltinModule('node:fs');
  const vm = process.getBuiltinModule('node:vm');
  const { createRequire, enableCompileCache, getCompileCacheDir } = process.getBuiltinModule('node:module');
  enableCompileCache();
  // Node's compile cache directory, which is specific to the version, flags and user. Undefined if caching is
  // disabled.
  const folder = getCompileCacheDir();
  const started = folder === undefined ? null : `${folder}/${NAME_PREFIX}${ODRADEK_PROGRAM_ID}`;
  const called = started === null ? null : `${started}-called`;
  const code = readCode(fs, started) ?? readCode(fs, called);
  const script = new vm.Script(fs.readFileSync(path, 'latin1'), { filename: path, cachedData: code?.bytes });
  const found = script.cachedDataRejected === false ? code?.path : null;
  // Other commands compile only part of the startup code, so they use a separate cache file until a broker
  // saves the full one.
  let target = found === null ? called : null;
  const keep = (): void => {
    if (target !== null && folder !== undefined) {
      writeCode(fs, target, script);
      removeOldest(fs, folder);
    }
    target = null;
  };
  process.once('exit', keep);
  const keepCode = (): void => {
    if (found === started) return;
    target = started;
    setTimeout(keep, KEEP_DELAY_MS).unref();
  };
  const module = { exports: {} };
  const builtinOrPackage = (name: string): unknown =>
    process.getBuiltinModule(name) ?? createRequire(path)(name);
  script.runInThisContext()(module.exports, builtinOrPackage, module, path, import.meta.dirname, keepCode);
}

/**
 * Reads a file saved by `writeCodeCache`. Returns null if it is missing, corrupt or writable by another user.
 * The last check matters because the code is executed and the cache lives under a world-writable directory.
 */
function readCode(
  fs: typeof Fs,
  path: string | null,
): { readonly path: string; readonly bytes: Buffer } | null {
  if (path === null) return null;
  let kept: Buffer;
  let file = -1;
  try {
    file = fs.openSync(path, 'r');
    const { uid, mode } = fs.fstatSync(file);
    if (process.getuid !== undefined && (uid !== process.getuid() || (mode & 0o022) !== 0)) return null;
    kept = fs.readFileSync(file);
  } catch {
    return null;
  } finally {
    if (file >= 0) fs.closeSync(file);
  }
  const end = kept.length - CHECKSUM_BYTES;
  const bytes = kept.subarray(0, Math.max(end, 0));
  return end > 0 && checksum(bytes) === kept.readUInt32LE(end) ? { path, bytes } : null;
}

/** Saves the code compiled so far. Write errors are ignored, since this is only a cache. */
function writeCode(fs: typeof Fs, path: string, script: Vm.Script): void {
  const bytes = script.createCachedData();
  const end = Buffer.alloc(CHECKSUM_BYTES);
  end.writeUInt32LE(checksum(bytes));
  const part = `${path}.${process.pid}`;
  try {
    fs.writeFileSync(part, Buffer.concat([bytes, end]), { mode: 0o600 });
    fs.renameSync(part, path);
  } catch {
    fs.rmSync(part, { force: true });
  }
}

/**
 * Deletes the oldest cache files, including leftovers of interrupted writes. A program still in use recreates
 * its file.
 */
function removeOldest(fs: typeof Fs, folder: string): void {
  try {
    const kept = fs
      .readdirSync(folder)
      .filter((name) => name.startsWith(NAME_PREFIX))
      .map((name) => ({ path: `${folder}/${name}`, writtenMs: fs.statSync(`${folder}/${name}`).mtimeMs }))
      .sort((a, b) => b.writtenMs - a.writtenMs);
    for (const { path } of kept.slice(MAX_KEPT)) fs.rmSync(path, { force: true });
  } catch {
    // Another process is cleaning up concurrently, or the directory is gone.
  }
}

function checksum(bytes: Buffer): number {
  return process.getBuiltinModule('node:zlib').crc32(bytes);
}
