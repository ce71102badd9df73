import { createRequire } from 'node:module';
import { ComputeError } from '../../compute.ts';
import { IS_SINGLE_EXECUTABLE, loadNativeAsset } from '../single-executable.ts';

/**
 * Loads a native package. Called lazily, for the first batch that needs it.
 * @throws ComputeError `unsupported` if the package is not installed for this platform
 */
export function loadPackage(name: string): unknown {
  try {
    return IS_SINGLE_EXECUTABLE ? loadNativeAsset(`${name}.node`) : createRequire(import.meta.url)(name);
  } catch (error) {
    throw new ComputeError('unsupported', `cannot load package ${name}`, { cause: error });
  }
}
