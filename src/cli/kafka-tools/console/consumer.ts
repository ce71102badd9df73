/** Defines `kafka-console-consumer`. */
import type { Command } from 'commander';
import { isRetriable } from '../../../base/errors.ts';
import { parseChoice, parseInteger, UsageError } from '../../command-options.ts';
import { checkTopics, consumeRecords, ISOLATION_LEVELS } from '../../consume/consume.ts';
import { parseStartPosition } from '../../consume/offset-ranges.ts';
import type { TopicFinder } from '../../consume/subscription.ts';
import { withSession } from '../../session.ts';
import { visibleTopics } from '../../topics/matching.ts';
import { type ToolFlags, toolWithOptions } from '../tool.ts';
import { compileJavaPattern } from '../topic-pattern.ts';
import { createFormatter } from './formatter.ts';
import { isEnabled, parseProperties, type Properties, resolveClient } from './properties.ts';

interface ConsumerFlags extends ToolFlags {
  readonly topic?: string;
  readonly include?: string;
  readonly group?: string;
  readonly partition?: string;
  readonly offset?: string;
  readonly fromBeginning?: boolean;
  readonly maxMessages?: string;
  readonly timeoutMs?: string;
  readonly isolationLevel?: string;
  readonly commandProperty?: readonly string[];
  readonly consumerProperty?: readonly string[];
  readonly formatter?: string;
  readonly formatterProperty?: readonly string[];
  readonly property?: readonly string[];
  readonly keyDeserializer?: string;
  readonly valueDeserializer?: string;
}

const CLIENT_PROPERTIES = [
  'allow.auto.create.topics',
  'auto.offset.reset',
  'client.rack',
  'enable.auto.commit',
  'group.id',
  'isolation.level',
  'session.timeout.ms',
];
const OFFSET_RESETS = { earliest: 'earliest', latest: 'latest' } as const;

export function consoleConsumerTool(): Command {
  return toolWithOptions([
    '--bootstrap-server <host:port>',
    '--consumer.config, --command-config <file>',
    '--topic <topic>',
    '--whitelist, --include <regex>',
    '--group <group>',
    '--partition <partition>',
    '--offset <offset>',
    '--from-beginning',
    '--max-messages <count>',
    '--timeout-ms <ms>',
    '--isolation-level <level>',
    '--command-property <name=value>...',
    '--consumer-property <name=value>...',
    '--formatter <class>',
    '--formatter-property <name=value>...',
    '--property <name=value>...',
    '--key-deserializer <class>',
    '--value-deserializer <class>',
  ]).action(runConsumer);
}

function runConsumer(flags: ConsumerFlags): Promise<void> {
  if ((flags.topic === undefined) === (flags.include === undefined))
    throw new UsageError('specify either --topic or --include');
  const { connection, properties } = resolveClient(
    flags,
    parseProperties(flags.consumerProperty, flags.commandProperty),
    CLIENT_PROPERTIES,
  );
  const isolation = flags.isolationLevel ?? properties.get('isolation.level') ?? 'read_uncommitted';
  const plan = {
    ...parsePosition(flags, properties),
    group: parseGroup(flags, properties),
    maxMessages: parseLimit('--max-messages', flags.maxMessages),
    idleTimeoutMs: parseLimit('--timeout-ms', flags.timeoutMs) ?? Number.POSITIVE_INFINITY,
    isolationLevel: parseChoice('--isolation-level', isolation, ISOLATION_LEVELS),
    rack: properties.get('client.rack'),
    follow: true,
    ignoresDeletedTopics: true,
    formatRecord: createFormatter(parseFormat(flags)),
  };
  const find = createTopicFinder(flags, isEnabled(properties, 'allow.auto.create.topics', true));
  return withSession(connection, async (session) => {
    let isWaiting = false;
    const findTopics: TopicFinder = async (admin) => {
      const topics = (await find(admin)).filter(({ errorCode }) => !isRetriable(errorCode));
      checkTopics(topics, plan.partitions);
      if (topics.length === 0 && !isWaiting)
        session.note(`odradek: waiting for topic ${flags.topic ?? flags.include} to be created`);
      isWaiting = topics.length === 0;
      return topics;
    };
    const count = await consumeRecords(session, { ...plan, findTopics });
    session.note(`Processed a total of ${count} messages`);
  });
}

function parsePosition({ partition, offset, fromBeginning = false }: ConsumerFlags, properties: Properties) {
  const byDefault = fromBeginning ? 'earliest' : 'latest';
  const offsetReset = parseChoice(
    'auto.offset.reset',
    properties.get('auto.offset.reset') ?? byDefault,
    OFFSET_RESETS,
  );
  if (fromBeginning && (offsetReset !== 'earliest' || offset !== undefined))
    throw new UsageError('--from-beginning cannot be combined with --offset or auto.offset.reset=latest');
  if (partition === undefined && offset !== undefined) throw new UsageError('--offset requires --partition');
  // For `odradek consume`, a negative offset counts from the end.
  if (offset?.startsWith('-')) throw new UsageError('--offset must not be negative');
  const explicit =
    partition === undefined ? null : parseStartPosition({ offset: offset?.toLowerCase() ?? byDefault });
  return {
    partitions: partition === undefined ? null : [parseInteger('--partition', partition)],
    start: explicit ?? { kind: offsetReset },
    offsetReset,
  };
}

/** Without a group ID, Kafka joins a random group and commits nothing, which is equivalent to no group. */
function parseGroup({ group, partition }: ConsumerFlags, properties: Properties) {
  const groupId = properties.get('group.id') ?? group;
  if (groupId === undefined) return null;
  if (groupId !== (group ?? groupId)) throw new UsageError('--group and group.id name different groups');
  if (partition !== undefined) throw new UsageError('--partition cannot be combined with a group');
  const commits = isEnabled(properties, 'enable.auto.commit', true) ? 'all' : 'none';
  const sessionTimeoutMs = parseInteger(
    'session.timeout.ms',
    properties.get('session.timeout.ms') ?? '45000',
  );
  return { groupId, sessionTimeoutMs, commits } as const;
}

function parseLimit(option: string, text = '-1'): number | null {
  return text === '-1' ? null : parseInteger(option, text);
}

function parseFormat({ formatter, keyDeserializer, valueDeserializer, ...flags }: ConsumerFlags): Properties {
  if (formatter !== undefined && !formatter.endsWith('.DefaultMessageFormatter'))
    throw new UsageError(`--formatter ${formatter} is not supported`);
  const format = new Map(parseProperties(flags.property, flags.formatterProperty));
  if (keyDeserializer !== undefined) format.set('key.deserializer', keyDeserializer);
  if (valueDeserializer !== undefined) format.set('value.deserializer', valueDeserializer);
  return format;
}

function createTopicFinder({ topic, include = '' }: ConsumerFlags, allowAutoCreate: boolean): TopicFinder {
  if (topic !== undefined) return (admin) => admin.describeTopics([topic], { allowAutoCreate });
  const matches = compileJavaPattern(include);
  return async (admin) => visibleTopics(await admin.describeTopics(null), false).filter(matches);
}
