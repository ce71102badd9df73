import type { Settings } from '../../config/settings.ts';
import type { StartFlags } from './flags.ts';
import type { SecureMode } from './secure-mode.ts';

/** Returns null without `--secure`. The certificate code is imported lazily to keep normal startup fast. */
export async function loadSecureMode(
  { secure }: StartFlags,
  settings: Settings,
  subdirectory: '' | 'certificates',
): Promise<SecureMode | null> {
  if (secure !== true) return null;
  const { SecureMode: SecureModeClass } = await import('./secure-mode.ts');
  return new SecureModeClass(settings, subdirectory);
}
