/** The local resources that `config.providers` can read. */
import { accessSync, constants, readFileSync, statSync } from 'node:fs';

/** Returns accessors for the process environment and the file system. */
export function providerSources(): {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly readFile: (path: string) => Buffer;
  readonly kindOf: (path: string) => 'file' | 'directory' | 'other' | 'missing';
  readonly isWritable: (path: string) => boolean;
} {
  return {
    environment: process.env,
    readFile: (path) => readFileSync(path),
    isWritable: (path) => {
      try {
        accessSync(path, constants.W_OK);
        return true;
      } catch {
        return false;
      }
    },
    kindOf: (path) => {
      const stats = statSync(path, { throwIfNoEntry: false });
      if (stats === undefined) return 'missing';
      if (stats.isFile()) return 'file';
      return stats.isDirectory() ? 'directory' : 'other';
    },
  };
}
