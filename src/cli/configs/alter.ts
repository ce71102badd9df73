import { alterConfigs, formatResource, ResourceType } from '../../client/admin/configs.ts';
import { type ConnectionFlags, type ForceFlags, UsageError } from '../command-options.ts';
import { withSession } from '../session.ts';
import { withTopicSuggestion } from '../output/suggestion.ts';
import { checkRisks } from '../topics/risks.ts';
import {
  type ConfigChangeFlags,
  parseConfigChanges,
  checkDeletedConfigsExist,
  withConfigSuggestion,
} from './changes.ts';
import { alterQuotas } from './quotas.ts';
import { checkBrokersExist, parseConfigResources, parseResourceType } from './resources.ts';

export interface AlterConfigsFlags extends ConnectionFlags, ForceFlags, ConfigChangeFlags {}

/** Implements `odradek configs alter`. */
export async function runAlterConfigs(
  kind: string,
  names: readonly string[],
  flags: AlterConfigsFlags,
): Promise<void> {
  const type = parseResourceType(kind);
  const changes = parseConfigChanges(flags);
  if (changes.length === 0)
    throw new UsageError(
      'no changes specified; use --config, --delete-config, --append-config or --subtract-config',
    );
  // The `client` kind refers to quotas, which have a separate API.
  if (type === null) {
    await alterQuotas(names, flags, changes);
    return;
  }
  const resources = parseConfigResources(type, names);
  const validateOnly = flags.dryRun ?? false;
  await withSession(flags, async (session) => {
    const { admin } = session;
    await checkBrokersExist(session, resources);
    for (const resource of resources) await checkDeletedConfigsExist(admin, resource, changes);
    await checkRisks(
      session,
      resources.map((resource) => ({ kind: 'alter-configs', resource, changes })),
      flags,
    );
    const results = await alterConfigs(admin, resources, changes, { validateOnly });
    const changedNames = changes.map(({ name }) => name);
    for (const { name, error } of results) {
      if (error === null) continue;
      const withHint = withConfigSuggestion(error, type, changedNames);
      session.fail(
        type === ResourceType.TOPIC ? await withTopicSuggestion(session, withHint, name) : withHint,
      );
    }
    if (session.json) {
      const rows = results.map(({ name, error, ...resource }) => ({
        resource: formatResource({ ...resource, name }),
        name,
        altered: error === null && !validateOnly,
        error: error?.message ?? null,
      }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    const action = validateOnly ? 'Would update' : 'Updated';
    for (const { error, ...resource } of results)
      if (error === null) session.out(`${action} configs for ${formatResource(resource)}.`);
  });
}
