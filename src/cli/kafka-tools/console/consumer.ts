/** Defines `kafka-console-consumer`. */
import type { Command } from 'commander';
import { ErrorCode, isRetriable } from '../../../base/errors.ts';
import { responseError } from '../../../client/client-error.ts';
import { parseChoice, parseInteger, UsageError } from '../../command-options.ts';
import { consumeRecords, ISOLATION_LEVELS } from '../../consume/consume.ts';
import { parseStartPosition } from '../../consume/offset-ranges.ts';
import { type Session, withSession } from '../../session.ts';
import { createTopicMatcher, visibleTopics } from '../../topics/matching.ts';
import { CONNECTION_OPTIONS, type ToolFlags, toolWithOptions } from '../tool.ts';
import { pollUntil } from '../wait.ts';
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
  readonly 'consumer.config'?: string;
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
    ...CONNECTION_OPTIONS,
    '--topic <topic>',
    '--include <regex>',
    '--group <group>',
    '--partition <partition>',
    '--offset <offset>',
    '--from-beginning',
    '--max-messages <count>',
    '--timeout-ms <ms>',
    '--isolation-level <level>',
    '--consumer.config <file>',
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
    { commandConfig: flags['consumer.config'], ...flags },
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
    decode: null,
  };
  const format = parseFormat(flags);
  return withSession(connection, async (session) => {
    const find = () => findTopics(session, flags, isEnabled(properties, 'allow.auto.create.topics', true));
    let topics = await find();
    // All records of a topic that is created later are new.
    const start =
      topics.length === 0 && plan.start.kind === 'latest' ? ({ kind: 'earliest' } as const) : plan.start;
    if (topics.length === 0) {
      session.note(`odradek: waiting for topic ${flags.topic ?? flags.include} to be created`);
      topics = await pollUntil(session, find, ({ length }) => length > 0, plan.idleTimeoutMs);
    }
    const timestampTypes = isEnabled(format, 'print.timestamp')
      ? await fetchTimestampTypes(session, topics)
      : [];
    const formatRecord = createFormatter(format, new Map(timestampTypes));
    const count =
      topics.length === 0 ? 0 : await consumeRecords(session, { ...plan, start, topics, formatRecord });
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
  if (!isEnabled(properties, 'enable.auto.commit', true))
    throw new UsageError('enable.auto.commit=false is not supported with a group');
  const sessionTimeoutMs = parseInteger(
    'session.timeout.ms',
    properties.get('session.timeout.ms') ?? '45000',
  );
  return { groupId, sessionTimeoutMs, commitsStartOffsets: true };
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

/** Returns the selected topics that exist. */
async function findTopics(
  { admin }: Session,
  flags: ConsumerFlags,
  allowAutoCreate: boolean,
): Promise<string[]> {
  const topics =
    flags.topic === undefined
      ? visibleTopics(await admin.describeTopics(null), false).filter(
          createTopicMatcher([flags.include ?? '']),
        )
      : await admin.describeTopics([flags.topic], { allowAutoCreate });
  return topics.flatMap(({ name, errorCode }) => {
    if (errorCode === ErrorCode.NONE) return [name];
    if (isRetriable(errorCode)) return [];
    throw responseError(`topic ${name}`, errorCode);
  });
}

async function fetchTimestampTypes(
  { admin }: Session,
  topics: readonly string[],
): Promise<[string, string][]> {
  return (await admin.describeTopicConfigs(topics)).flatMap(
    ({ name: topic, configs }): [string, string][] => {
      const type = configs.find(({ name }) => name === 'message.timestamp.type')?.value;
      return type ? [[topic, type]] : [];
    },
  );
}
