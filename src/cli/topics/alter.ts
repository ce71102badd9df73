import { ErrorCode } from '../../base/errors.ts';
import type { ClientError } from '../../client/client-error.ts';
import { alterConfigs, ResourceType } from '../../client/configs.ts';
import { type ConnectionFlags, UsageError, wholeNumber } from '../command-options.ts';
import { type ChangeFlags, changesOf, checkDeleted, withNearestConfig } from '../configs/changes.ts';
import { inSession } from '../session.ts';
import { withNearestTopic } from '../suggestion.ts';
import { type RegexFlags, selectedTopics } from './matching.ts';

export interface AlterFlags extends ConnectionFlags, ChangeFlags, RegexFlags {
  readonly partitions?: string;
  readonly ifExists?: boolean;
}

/** Implements `odradek topics alter`. */
export async function alterTopics(names: readonly string[], flags: AlterFlags): Promise<void> {
  const changes = changesOf(flags);
  const partitions = flags.partitions === undefined ? null : wholeNumber('--partitions', flags.partitions, 1);
  if (changes.length === 0 && partitions === null)
    throw new UsageError('no changes specified; use --config, --delete-config or --partitions');
  const options = { validateOnly: flags.dryRun ?? false };
  await inSession(flags, async (session) => {
    const { admin } = session;
    const errors = new Map<string, ClientError>();
    const take = (outcomes: readonly { readonly name: string; readonly error: ClientError | null }[]) => {
      for (const { name, error } of outcomes) if (error !== null) errors.set(name, error);
    };
    const wanted = await selectedTopics(session, names, flags);
    if (changes.length > 0) {
      const topics = wanted.map((name) => ({ type: ResourceType.TOPIC, name }));
      for (const topic of topics) await checkDeleted(admin, topic, changes);
      take(await alterConfigs(admin, topics, changes, options));
    }
    const rest = wanted.filter((name) => !errors.has(name));
    if (partitions !== null && rest.length > 0) take(await admin.createPartitions(rest, partitions, options));
    const results = [];
    for (const name of wanted) {
      const error = errors.get(name) ?? null;
      const missing = error?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && flags.ifExists === true;
      if (error !== null && !missing) {
        const explained = withNearestConfig(
          error,
          ResourceType.TOPIC,
          changes.map((change) => change.name),
        );
        session.fail(await withNearestTopic(session, explained, name));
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
