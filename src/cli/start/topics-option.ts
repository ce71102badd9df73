import type { NewTopic } from '../../client/admin/admin.ts';
import { parseInteger, UsageError } from '../command-options.ts';

/**
 * Option parser for `--topics`, a comma-separated list of `name[:partitions[:replication-factor]]`.
 * @throws UsageError
 */
export function collectTopics(list: string, previous: readonly NewTopic[] = []): NewTopic[] {
  const topics = list.split(',').map((entry) => {
    const [, name, partitions, replicas] = /^([\w.-]+)(?::(\d+)(?::(\d{1,4}))?)?$/.exec(entry.trim()) ?? [];
    if (name === undefined)
      throw new UsageError(`invalid --topics "${entry}": expected name[:partitions[:replication-factor]]`);
    return {
      name,
      ...(partitions === undefined ? {} : { numPartitions: parseInteger('partition count', partitions, 1) }),
      ...(replicas === undefined
        ? {}
        : { replicationFactor: parseInteger('replication factor', replicas, 1) }),
    };
  });
  return [...previous, ...topics];
}
