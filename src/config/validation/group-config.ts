import type { BrokerConfig } from '../broker-config.ts';
import { parseConfigValue } from '../definition.ts';
import { dynamicGroupConfigs, type GroupConfigDefinition, type GroupConfigName } from '../tables/group.ts';
import { SERVER_ASSIGNORS } from './assignors.ts';

/**
 * Group protocols that have a session timeout and a heartbeat interval. The timeout must exceed the interval,
 * or sessions would expire between heartbeats.
 */
const PROTOCOLS = ['consumer', 'share', 'streams'] as const;

/** The parsed values of the configs that a group sets. */
type GroupValues = ReadonlyMap<GroupConfigName, unknown>;

/**
 * Validates a group's configs together against the broker's bounds, like Kafka's `GroupConfig.validate`.
 * Returns an error message for the client, or null.
 */
export function validateGroupConfigs(
  broker: BrokerConfig,
  entries: ReadonlyMap<string, string>,
): string | null {
  const values = new Map<GroupConfigName, unknown>();
  for (const [name, text] of entries) {
    if (!isGroupConfig(name)) return `Unknown group config name: ${name}`;
    const { typed, problem } = parseConfigValue(dynamicGroupConfigs[name], text);
    if (typed === null) return `Invalid value ${text} for configuration ${name}; ${problem}`;
    values.set(name, typed.value);
  }
  const tags =
    entries
      .get('streams.rack.aware.assignment.tags')
      ?.split(',')
      .map((tag) => tag.trim()) ?? [];
  if (new Set(tags).size < tags.length)
    return 'streams.rack.aware.assignment.tags lists a tag more than once';
  const deadLetterTopic = values.get('errors.deadletterqueue.topic.name');
  if (typeof deadLetterTopic === 'string' && deadLetterTopic.startsWith('__'))
    return 'errors.deadletterqueue.topic.name must not start with __, which is reserved for internal topics';
  return boundsProblem(broker, values) ?? assignorProblem(broker, values) ?? sessionProblem(broker, values);
}

function isGroupConfig(name: string): name is GroupConfigName {
  return Object.hasOwn(dynamicGroupConfigs, name);
}

function boundsProblem(broker: BrokerConfig, values: GroupValues): string | null {
  for (const [name, value] of values) {
    const { serverMin, serverMax }: GroupConfigDefinition = dynamicGroupConfigs[name];
    if (typeof value !== 'number') continue;
    if (serverMin !== null && value < (broker.get(serverMin) as number))
      return `${name} must be greater than or equal to ${serverMin}`;
    if (serverMax !== null && value > (broker.get(serverMax) as number))
      return `${name} must be less than or equal to ${serverMax}`;
  }
  return null;
}

function assignorProblem(broker: BrokerConfig, values: GroupValues): string | null {
  const assignor = values.get('streams.assignor.name');
  if (typeof assignor !== 'string') return null;
  const shortNames = SERVER_ASSIGNORS['group.streams.assignors'];
  const allowed = broker.get('group.streams.assignors').map((name) => shortNames.get(name));
  return allowed.includes(assignor)
    ? null
    : `streams.assignor.name names the unknown assignor ${assignor}; allowed: ${allowed.join(', ')}`;
}

/** A value that the group does not set is the broker's. */
function sessionProblem(broker: BrokerConfig, values: GroupValues): string | null {
  for (const protocol of PROTOCOLS) {
    const session = `${protocol}.session.timeout.ms` as const;
    const heartbeat = `${protocol}.heartbeat.interval.ms` as const;
    const valueOf = (name: typeof session | typeof heartbeat): number =>
      (values.get(name) as number | undefined) ?? broker.get(`group.${name}`);
    if (valueOf(session) <= valueOf(heartbeat)) return `${session} must be greater than ${heartbeat}`;
  }
  return null;
}
