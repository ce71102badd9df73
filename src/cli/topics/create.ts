import { ErrorCode } from '../../base/errors.ts';
import { ResourceType } from '../../client/configs.ts';
import { type ConnectionFlags, settingsOf, wholeNumber } from '../command-options.ts';
import { withNearestConfig } from '../configs/changes.ts';
import { inSession } from '../session.ts';

export interface CreateFlags extends ConnectionFlags {
  readonly partitions?: string;
  readonly replicationFactor?: string;
  readonly config?: readonly string[];
  readonly ifNotExists?: boolean;
  readonly dryRun?: boolean;
}

/** The protocol encodes the replication factor as an int16. */
const MAX_REPLICATION_FACTOR = 32_767;

/** Implements `odradek topics create`. */
export async function createTopics(names: readonly string[], flags: CreateFlags): Promise<void> {
  const shape = {
    ...(flags.partitions === undefined
      ? {}
      : { numPartitions: wholeNumber('--partitions', flags.partitions, 1) }),
    ...(flags.replicationFactor === undefined
      ? {}
      : {
          replicationFactor: wholeNumber(
            '--replication-factor',
            flags.replicationFactor,
            1,
            MAX_REPLICATION_FACTOR,
          ),
        }),
    configs: settingsOf('--config', flags.config ?? []),
  };
  const validateOnly = flags.dryRun ?? false;
  await inSession(flags, async (session) => {
    const topics = names.map((name) => ({ name, ...shape }));
    const outcomes = await session.admin.createTopics(topics, { validateOnly });
    const results = outcomes.map(({ name, topicId, error }) => {
      const existed = error?.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS && flags.ifNotExists === true;
      if (error !== null && !existed)
        session.fail(withNearestConfig(error, ResourceType.TOPIC, Object.keys(shape.configs)));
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
