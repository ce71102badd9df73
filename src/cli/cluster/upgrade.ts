import { updateFeatures } from '../../client/admin/update-features.ts';
import { METADATA_VERSION_FEATURE } from '../../metadata/features/metadata-version.ts';
import { levelOfRelease, supportedReleases } from '../../metadata/features/releases.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import { withSession } from '../session.ts';

export interface UpgradeFlags extends ConnectionFlags {
  readonly downgrade?: boolean;
  readonly dryRun?: boolean;
}

/** Implements `odradek cluster upgrade`. */
export async function upgradeFeatures(args: readonly string[], flags: UpgradeFlags): Promise<void> {
  const levels = new Map(args.map(parseFeatureLevel));
  await withSession(flags, async (session) => {
    const { downgrade = false, dryRun = false } = flags;
    await updateFeatures(session.admin, levels, { downgrade, validateOnly: dryRun });
    if (session.json) return session.out(JSON.stringify(Object.fromEntries(levels), null, 2));
    for (const [name, level] of levels)
      session.out(`${name} ${dryRun ? 'can be set to' : 'is now at'} level ${level}.`);
  });
}

/** Parses `name=level`. For `metadata.version`, the level may also be a release such as 4.2. */
function parseFeatureLevel(text: string): [string, number] {
  const [, name = '', level = ''] = /^([\w.]+)=([\w.-]+)$/.exec(text) ?? [];
  if (name === '')
    throw new UsageError(`invalid feature "${text}": expected name=level, for example kraft.version=1`);
  if (/^\d{1,5}$/.test(level)) return [name, Number(level)];
  const releaseLevel = name === METADATA_VERSION_FEATURE ? levelOfRelease(level) : null;
  if (releaseLevel !== null) return [name, releaseLevel];
  const releases = name === METADATA_VERSION_FEATURE ? ` or one of ${supportedReleases().join(', ')}` : '';
  throw new UsageError(`invalid feature "${text}": the level must be an integer${releases}`);
}
