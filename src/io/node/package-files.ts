/** Access to the files that ship next to the bundle in dist/, or inside a single executable. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { BrokerError } from '../../base/broker-error.ts';
import { IS_SINGLE_EXECUTABLE } from './single-executable.ts';

/** The location of dist/ relative to this code: in the bundle, in one of its chunks, and in a checkout. */
const LOCATIONS = ['.', '..', '../../../dist'];

/**
 * @param name relative to dist/
 * @throws BrokerError `FILE_MISSING`
 */
export function findPackageFile(name: string): string {
  const path = LOCATIONS.map((location) => join(import.meta.dirname, location, name)).find(existsSync);
  if (path !== undefined) return path;
  throw new BrokerError(
    'FILE_MISSING',
    `Cannot find dist/${name} of the odradek package from ${import.meta.dirname}; if your program is ` +
      'bundled, mark odradek as external',
  );
}

/** @throws BrokerError `FILE_MISSING` */
export function readPackageFile(name: string): Buffer {
  if (IS_SINGLE_EXECUTABLE) return Buffer.from(process.getBuiltinModule('node:sea').getAsset(name));
  return readFileSync(findPackageFile(name));
}
