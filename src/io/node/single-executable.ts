/** Support for running as a single executable, which tools/build-executable.ts creates. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

/** Defined by the bundler of the executable. */
declare const ODRADEK_EXECUTABLE: true | undefined;

export const IS_SINGLE_EXECUTABLE = typeof ODRADEK_EXECUTABLE !== 'undefined';

/**
 * Loads a native module from the executable's assets. `dlopen` needs a file, so the module is written to a
 * private temporary directory for the duration of the call.
 * @throws Error if there is no such asset, or if no directory is both writable and executable
 */
export function loadNativeAsset(name: string): unknown {
  try {
    return loadAssetIn(tmpdir(), name);
  } catch (error) {
    try {
      // Unlike the temporary directory, the executable's own cannot be mounted `noexec`.
      return loadAssetIn(dirname(process.execPath), name);
    } catch {
      throw error;
    }
  }
}

function loadAssetIn(parent: string, name: string): unknown {
  const content = process.getBuiltinModule('node:sea').getAsset(name);
  const directory = mkdtempSync(join(parent, 'odradek-'));
  try {
    const path = join(directory, name);
    const module = { exports: {} };
    writeFileSync(path, new Uint8Array(content));
    process.dlopen(module, path, constants.dlopen.RTLD_NOW);
    return module.exports;
  } finally {
    // Windows cannot delete a loaded library.
    if (process.platform !== 'win32') rmSync(directory, { recursive: true });
  }
}
