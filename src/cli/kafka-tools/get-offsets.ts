/** Defines `kafka-get-offsets`. */
import type { Command } from 'commander';
import { BrokerError } from '../../base/broker-error.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import { withSession } from '../session.ts';
import { visibleTopics } from '../topics/matching.ts';
import { CONNECTION_OPTIONS, toolConnection, type ToolFlags, toolWithOptions } from './tool.ts';
import { compileTopicPattern } from './topic-pattern.ts';

interface GetOffsetsFlags extends ToolFlags {
  readonly topic?: string;
  readonly partitions?: string;
  readonly topicPartitions?: string;
  readonly time?: string;
  readonly excludeInternalTopics?: boolean;
}

type PartitionFilter = (topic: TopicInfo, partition: number) => boolean;

const NAMED_TIMES: ReadonlyMap<string, number> = new Map([
  ['earliest', OffsetSpec.EARLIEST],
  ['latest', OffsetSpec.LATEST],
  ['max-timestamp', OffsetSpec.MAX_TIMESTAMP],
  ['earliest-local', OffsetSpec.EARLIEST_LOCAL],
  ['latest-tiered', OffsetSpec.LATEST_TIERED],
  ['earliest-pending-upload', OffsetSpec.EARLIEST_PENDING_UPLOAD],
]);

export function getOffsetsTool(): Command {
  return toolWithOptions([
    ...CONNECTION_OPTIONS,
    '--broker-list <host:port>',
    '--topic <pattern>',
    '--partitions <partition,...>',
    '--topic-partitions <pattern:range,...>',
    '--time <time>',
    '--exclude-internal-topics',
  ]).action(printOffsets);
}

function printOffsets(flags: GetOffsetsFlags): Promise<void> {
  const { time = 'latest' } = flags;
  const timestampMs =
    NAMED_TIMES.get(time) ??
    parseInteger('--time', time, OffsetSpec.EARLIEST_PENDING_UPLOAD, Number.MAX_SAFE_INTEGER);
  const filters = parseFilters(flags);
  return withSession(toolConnection(flags), async (session) => {
    const topics = visibleTopics(
      await session.admin.describeTopics(null),
      flags.excludeInternalTopics !== true,
    );
    const queries = topics.flatMap((topic) =>
      topic.partitions
        .filter(({ partition }) => filters.some((matches) => matches(topic, partition)))
        .map(({ partition }) => ({ topic: topic.name, partition, timestampMs })),
    );
    if (queries.length === 0) throw new BrokerError('NO_MATCH', 'no partition matches the filters');
    const results = await session.admin.listOffsets(queries, undefined, { allowLeaderless: true });
    for (const { topic, partition, offset, error } of results) {
      if (error !== null) session.fail(error);
      else if (offset >= 0) session.out(`${topic}:${partition}:${offset}`);
    }
  });
}

function parseFilters({ topic, partitions, topicPartitions }: GetOffsetsFlags): PartitionFilter[] {
  if (topicPartitions === undefined)
    return splitList(partitions ?? '').map((range) => parseFilter(topic, range));
  if ((topic ?? partitions) !== undefined)
    throw new UsageError('--topic-partitions cannot be combined with --topic or --partitions');
  return splitList(topicPartitions).map((rule) => {
    const [pattern, ...range] = rule.split(':');
    return parseFilter(pattern || undefined, range.join(':'));
  });
}

/** An empty entry selects everything, so trailing commas must not produce one. */
function splitList(text: string): string[] {
  return text.replace(/,+$/, '').split(',');
}

/** @param range a partition, or `start-end` with an exclusive end. An empty bound is unlimited. */
function parseFilter(pattern: string | undefined, range: string): PartitionFilter {
  const [, start, end] = /^(\d*)(?:-(\d*))?$/.exec(range) ?? [];
  if (start === undefined) throw new UsageError(`invalid partitions "${range}": expected N or START-END`);
  const first = Number(start);
  const limit = end === undefined && start !== '' ? first + 1 : Number(end || Number.POSITIVE_INFINITY);
  const matches = compileTopicPattern(pattern);
  return (topic, partition) => matches(topic) && partition >= first && partition < limit;
}
