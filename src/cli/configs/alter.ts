import { alterConfigs, resourceText, ResourceType } from '../../client/configs.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import { inSession } from '../session.ts';
import { withNearestTopic } from '../suggestion.ts';
import { type ChangeFlags, changesOf, checkDeleted, withNearestConfig } from './changes.ts';
import { alterQuotas } from './quotas.ts';
import { checkBrokers, resourcesOf, typeOf } from './resources.ts';

export interface AlterFlags extends ConnectionFlags, ChangeFlags {}

/** Implements `odradek configs alter`. */
export async function alter(kind: string, names: readonly string[], flags: AlterFlags): Promise<void> {
  const type = typeOf(kind);
  const changes = changesOf(flags);
  if (changes.length === 0)
    throw new UsageError(
      'no changes specified; use --config, --delete-config, --append-config or --subtract-config',
    );
  if (type === null) {
    await alterQuotas(names, flags, changes);
    return;
  }
  const resources = resourcesOf(type, names);
  const validateOnly = flags.dryRun ?? false;
  await inSession(flags, async (session) => {
    const { admin } = session;
    await checkBrokers(session, resources);
    for (const resource of resources) await checkDeleted(admin, resource, changes);
    const outcomes = await alterConfigs(admin, resources, changes, { validateOnly });
    const changed = changes.map(({ name }) => name);
    for (const { name, error } of outcomes) {
      if (error === null) continue;
      const explained = withNearestConfig(error, type, changed);
      session.fail(
        type === ResourceType.TOPIC ? await withNearestTopic(session, explained, name) : explained,
      );
    }
    if (session.json) {
      const rows = outcomes.map(({ name, error, ...resource }) => ({
        resource: resourceText({ ...resource, name }),
        name,
        altered: error === null && !validateOnly,
        error: error?.message ?? null,
      }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const done = validateOnly ? 'Would update' : 'Updated';
    for (const { error, ...resource } of outcomes)
      if (error === null) session.out(`${done} configs for ${resourceText(resource)}.`);
  });
}
