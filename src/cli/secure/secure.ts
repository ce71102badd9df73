import type { Settings } from '../../config/settings.ts';
import type { StartFlags } from '../start-flags.ts';
import type { SecureMode } from './secured-start.ts';

/** Returns null without `--secure`. The certificate code is imported lazily to keep normal startup fast. */
export async function loadSecureMode(
  { secure }: StartFlags,
  settings: Settings,
  subdirectory: '' | 'certificates',
): Promise<SecureMode | null> {
  if (secure !== true) return null;
  const { SecureMode: SecureModeClass } = await import('./secured-start.ts');
  return new SecureModeClass(settings, subdirectory);
}
