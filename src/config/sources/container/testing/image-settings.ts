import assert from 'node:assert/strict';
import type { Settings } from '../../../settings.ts';
import { loadSettings } from '../../load-settings.ts';
import type { ProviderSources } from '../../providers.ts';

/**
 * Loads the settings of a container with the given files. A null value is a directory, and `kindOf` throws
 * an Error value.
 */
export function imageSettings(
  variables: Record<string, string>,
  files: Record<string, string | Error | null> = {},
  unwritable: readonly string[] = [],
): { readonly settings: Settings; readonly providers: ProviderSources } {
  const environment = { ODRADEK_PROFILE: 'container', ...variables };
  const providers: ProviderSources = {
    environment,
    readFile: (path) => Buffer.from(files[path]?.toString() ?? assert.fail('no such file')),
    kindOf: (path) => {
      if (files[path] instanceof Error) throw files[path];
      if (files[path] === undefined) return 'missing';
      return files[path] === null ? 'directory' : 'file';
    },
    isWritable: (path) => !unwritable.includes(path),
  };
  return { settings: loadSettings({ file: null, environment, flags: {}, providers }), providers };
}
