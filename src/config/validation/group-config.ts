import type { BrokerConfig } from '../broker-config.ts';
import { parseConfigValue, defaultOf } from '../definition.ts';
import { dynamicGroupConfigs, type GroupConfigDefinition } from '../tables/group.ts';

/**
 * Group protocols that have a session timeout and a heartbeat interval. The timeout must exceed the interval,
 * or sessions would expire between heartbeats.
 */
const PROTOCOLS = ['consumer', 'share', 'streams'];

/**
 * Validates a group's configs together against the broker's bounds, like Kafka's `GroupConfig.validate`. An
 * unset config takes the default from its definition, not the broker's configured value. Returns an error
 * message for the client, or null.
 */
export function validateGroupConfigs(
  broker: BrokerConfig,
  entries: ReadonlyMap<string, string>,
): string | null {
  for (const name of entries.keys())
    if (!Object.hasOwn(dynamicGroupConfigs, name)) return `Unknown group config name: ${name}`;
  const values = new Map<string, unknown>();
  for (const [name, definition] of Object.entries<GroupConfigDefinition>(dynamicGroupConfigs)) {
    const text = entries.get(name);
    const parsed = text === undefined ? null : parseConfigValue(definition, text);
    if (parsed !== null && parsed.typed === null)
      return `Invalid value ${text} for configuration ${name}; ${parsed.problem}`;
    values.set(name, (parsed?.typed ?? defaultOf(definition))?.value);
  }
  for (const [name, { serverMin, serverMax }] of Object.entries<GroupConfigDefinition>(dynamicGroupConfigs)) {
    const value = values.get(name);
    if (typeof value !== 'number') continue;
    if (serverMin !== null && value < (broker.get(serverMin) as number))
      return `${name} must be greater than or equal to ${serverMin}`;
    if (serverMax !== null && value > (broker.get(serverMax) as number))
      return `${name} must be less than or equal to ${serverMax}`;
  }
  for (const protocol of PROTOCOLS) {
    const [session, heartbeat] = [`${protocol}.session.timeout.ms`, `${protocol}.heartbeat.interval.ms`];
    if ((values.get(session) as number) <= (values.get(heartbeat) as number))
      return `${session} must be greater than ${heartbeat}`;
  }
  return null;
}
