import { ErrorCode } from '../../base/errors.ts';
import type { ClientError } from '../../client/client-error.ts';
import { alterConfigs, ResourceType } from '../../client/admin/configs.ts';
import type { TopicChange } from '../../client/admin/safety/topic-change.ts';
import { type ConnectionFlags, type ForceFlags, UsageError, parseInteger } from '../command-options.ts';
import {
  type ConfigChangeFlags,
  parseConfigChanges,
  checkDeletedConfigsExist,
  withConfigSuggestion,
} from '../configs/changes.ts';
import { withSession } from '../session.ts';
import { withTopicSuggestion } from '../output/suggestion.ts';
import { type RegexFlags, selectTopicsToChange } from './matching.ts';
import { checkRisks } from './risks.ts';

export interface AlterTopicsFlags extends ConnectionFlags, ForceFlags, ConfigChangeFlags, RegexFlags {
  readonly partitions?: string;
  readonly ifExists?: boolean;
}

/** Implements `odradek topics alter`. */
export async function alterTopics(names: readonly string[], flags: AlterTopicsFlags): Promise<void> {
  const changes = parseConfigChanges(flags);
  const partitions =
    flags.partitions === undefined ? null : parseInteger('--partitions', flags.partitions, 1);
  if (changes.length === 0 && partitions === null)
    throw new UsageError('no changes specified; use --config, --delete-config or --partitions');
  const options = { validateOnly: flags.dryRun ?? false };
  await withSession(flags, async (session) => {
    const { admin } = session;
    const errors = new Map<string, ClientError>();
    const collectErrors = (
      responses: readonly { readonly name: string; readonly error: ClientError | null }[],
    ) => {
      for (const { name, error } of responses) if (error !== null) errors.set(name, error);
    };
    const topicNames = await selectTopicsToChange(session, names, flags);
    const resources =
      changes.length === 0 ? [] : topicNames.map((name) => ({ type: ResourceType.TOPIC, name }));
    for (const resource of resources) await checkDeletedConfigsExist(admin, resource, changes);
    const planned = resources.map((resource): TopicChange => ({ kind: 'alter-configs', resource, changes }));
    if (partitions !== null)
      planned.push({ kind: 'add-partitions', topics: topicNames, precededBy: changes });
    await checkRisks(session, planned, flags);
    if (resources.length > 0) collectErrors(await alterConfigs(admin, resources, changes, options));
    // Do not add partitions to a topic whose config change failed.
    const remaining = topicNames.filter((name) => !errors.has(name));
    if (partitions !== null && remaining.length > 0)
      collectErrors(await admin.createPartitions(remaining, partitions, options));
    const results = [];
    for (const name of topicNames) {
      const error = errors.get(name) ?? null;
      const missing = error?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && flags.ifExists === true;
      if (error !== null && !missing) {
        const withHint = withConfigSuggestion(
          error,
          ResourceType.TOPIC,
          changes.map((change) => change.name),
        );
        session.fail(await withTopicSuggestion(session, withHint, name));
      }
      const altered = error === null && !options.validateOnly;
      results.push({ name, altered, missing, error: error?.message ?? null });
    }
    if (session.json) {
      session.out(JSON.stringify(results, null, 2));
      return;
    }
    for (const { name, missing, error } of results) {
      if (missing) session.out(`Topic ${name} does not exist.`);
      else if (error === null)
        session.out(options.validateOnly ? `Would alter topic ${name}.` : `Altered topic ${name}.`);
    }
  });
}
