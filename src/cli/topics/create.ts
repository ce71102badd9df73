import { ErrorCode } from '../../base/errors.ts';
import { ResourceType } from '../../client/admin/configs.ts';
import {
  type ConnectionFlags,
  type ForceFlags,
  expandUnits,
  parseKeyValuePairs,
  parseInteger,
} from '../command-options.ts';
import { withConfigSuggestion } from '../configs/changes.ts';
import { withSession } from '../session.ts';
import { checkRisks } from './risks.ts';

export interface NewTopicFlags {
  readonly partitions?: string;
  readonly replicationFactor?: string;
  readonly config?: readonly string[];
}

export interface CreateTopicsFlags extends ConnectionFlags, ForceFlags, NewTopicFlags {
  readonly ifNotExists?: boolean;
  readonly dryRun?: boolean;
}

/** The protocol encodes the replication factor as an int16. */
const MAX_REPLICATION_FACTOR = 32_767;

/** Implements `odradek topics create`. */
export async function createTopics(names: readonly string[], flags: CreateTopicsFlags): Promise<void> {
  const topicOptions = parseNewTopic(flags);
  const validateOnly = flags.dryRun ?? false;
  await withSession(flags, async (session) => {
    const topics = names.map((name) => ({ name, ...topicOptions }));
    await checkRisks(
      session,
      topics.map((topic) => ({ kind: 'create-topic', topic })),
      flags,
    );
    const outcomes = await session.admin.createTopics(topics, { validateOnly });
    const results = outcomes.map(({ name, topicId, error }) => {
      const existed = error?.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS && flags.ifNotExists === true;
      if (error !== null && !existed)
        session.fail(withConfigSuggestion(error, ResourceType.TOPIC, Object.keys(topicOptions.configs)));
      return { name, topicId, created: error === null && !validateOnly, existed, error };
    });
    if (session.json) {
      const rows = results.map((result) => ({ ...result, error: result.error?.message ?? null }));
      session.out(JSON.stringify(rows, null, 2));
      return;
    }
    for (const { name, existed, error } of results) {
      if (existed) session.out(`Topic ${name} already exists.`);
      else if (error === null)
        session.out(validateOnly ? `Would create topic ${name}.` : `Created topic ${name}.`);
    }
  });
}

/** @throws UsageError */
export function parseNewTopic(flags: NewTopicFlags) {
  return {
    ...(flags.partitions === undefined
      ? {}
      : { numPartitions: parseInteger('--partitions', flags.partitions, 1) }),
    ...(flags.replicationFactor === undefined
      ? {}
      : {
          replicationFactor: parseInteger(
            '--replication-factor',
            flags.replicationFactor,
            1,
            MAX_REPLICATION_FACTOR,
          ),
        }),
    configs: Object.fromEntries(
      Object.entries(parseKeyValuePairs('--config', flags.config ?? [])).map(([name, value]) => [
        name,
        expandUnits(name, value),
      ]),
    ),
  };
}
