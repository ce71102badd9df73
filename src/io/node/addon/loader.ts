/** Locates and loads the native addon. If it is unavailable, the portable implementation is used. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { constants } from 'node:os';
import { IS_SINGLE_EXECUTABLE, loadNativeAsset } from '../single-executable.ts';
import type { AddonBinding } from './binding.ts';

/** The loaded addon, or the reason it is unavailable. */
export type LoadedAddon =
  | { readonly binding: AddonBinding; readonly path: string; readonly reason: null }
  | { readonly binding: null; readonly path: null; readonly reason: string };

const BINARY = `odradek-${process.platform}-${process.arch}.node`;
/**
 * Number of directories to search for the binary, walking up from this file. In a checkout, `.build/` is four
 * levels up.
 */
const SEARCH_DEPTH = 5;

let loaded: LoadedAddon | undefined;

/**
 * Loads the addon once per process, from the bundle's directory (`dist/`) or from `.build/` in a checkout.
 * `ODRADEK_ADDON=off` disables it; any other non-empty value except `on` is the path of the binary to load.
 */
export function loadAddon(): LoadedAddon {
  loaded ??= load(process.env['ODRADEK_ADDON'] ?? 'on');
  return loaded;
}

function load(setting: string): LoadedAddon {
  if (setting === 'off') return unavailable('disabled by ODRADEK_ADDON=off');
  // Bun aborts the process when the addon calls into libuv.
  if ('bun' in process.versions) return unavailable('the addon does not support Bun');
  const isDefault = setting === 'on' || setting === '';
  if (isDefault && IS_SINGLE_EXECUTABLE) return loadFromExecutable();
  const path = isDefault ? findBinary() : setting;
  if (path === null) return unavailable(`${BINARY} was not found in or above ${import.meta.dirname}`);
  const module = { exports: {} };
  try {
    process.dlopen(module, path, constants.dlopen.RTLD_NOW);
  } catch (error) {
    return unavailable(`cannot load ${path}: ${(error as Error).message}`);
  }
  return { binding: module.exports as AddonBinding, path, reason: null };
}

function loadFromExecutable(): LoadedAddon {
  try {
    return { binding: loadNativeAsset(BINARY) as AddonBinding, path: process.execPath, reason: null };
  } catch (error) {
    return unavailable(`cannot load ${BINARY} from the executable: ${(error as Error).message}`);
  }
}

function unavailable(reason: string): LoadedAddon {
  return { binding: null, path: null, reason };
}

function findBinary(): string | null {
  let directory = import.meta.dirname;
  for (let level = 0; level < SEARCH_DEPTH; level++, directory = dirname(directory)) {
    for (const path of [join(directory, BINARY), join(directory, '.build', BINARY)])
      if (existsSync(path)) return path;
  }
  return null;
}
