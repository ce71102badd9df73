import type { Settings } from '../../config/settings.ts';
import type { StartFlags } from '../start-flags.ts';
import type { SecuredStart } from './secured-start.ts';

/** Returns null without `--secure`. The certificate code is imported lazily to keep normal startup fast. */
export async function secureIfAsked(
  { secure }: StartFlags,
  settings: Settings,
  folder: '' | 'certificates',
): Promise<SecuredStart | null> {
  if (secure !== true) return null;
  const { SecuredStart: Secured } = await import('./secured-start.ts');
  return new Secured(settings, folder);
}
