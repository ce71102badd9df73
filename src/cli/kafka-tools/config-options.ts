/** Parses the entities and changes of `kafka-configs`. */
import { type ConfigChange, ConfigOperation } from '../../client/admin/configs.ts';
import { parseChoice, UsageError } from '../command-options.ts';
import { parseConfigChanges } from '../configs/changes.ts';
import { readClientProperties } from '../profile/client-properties.ts';

export interface ConfigOptions {
  readonly entityType?: readonly string[];
  /** Pairs with `entityType` by position. Null stands for `--entity-default`. */
  readonly entityName?: readonly (string | null)[];
  /** The entities of options such as `--topic` and `--user-defaults`. */
  readonly shorthands?: readonly { readonly type: string; readonly name: string | null }[];
  readonly addConfig?: string;
  readonly addConfigFile?: string;
  readonly deleteConfig?: readonly string[];
}

export interface Entity {
  /** The value of `--entity-type`. */
  readonly type: string;
  /** The corresponding resource type of `odradek configs`, or quota entity type. */
  readonly kind: string;
  readonly hasQuotas: boolean;
  /** Null selects the default entity, and undefined all entities. */
  readonly name: string | null | undefined;
}

/** `--topic NAME` is short for `--entity-type topics --entity-name NAME`, and so on. */
export const ENTITY_TYPES = {
  topics: { shorthand: 'topic', kind: 'topic', hasQuotas: false, hasDefault: false },
  brokers: { shorthand: 'broker', kind: 'broker', hasQuotas: false, hasDefault: true },
  'broker-loggers': {
    shorthand: 'broker-logger',
    kind: 'broker-logger',
    hasQuotas: false,
    hasDefault: false,
  },
  groups: { shorthand: 'group', kind: 'group', hasQuotas: false, hasDefault: false },
  'client-metrics': {
    shorthand: 'client-metrics',
    kind: 'client-metrics',
    hasQuotas: false,
    hasDefault: false,
  },
  users: { shorthand: 'user', kind: 'user', hasQuotas: true, hasDefault: true },
  clients: { shorthand: 'client', kind: 'client-id', hasQuotas: true, hasDefault: true },
  ips: { shorthand: 'ip', kind: 'ip', hasQuotas: true, hasDefault: true },
};

/** @throws UsageError */
export function parseEntities({ shorthands = [], ...options }: ConfigOptions): [Entity, ...Entity[]] {
  if (shorthands.length > 0 && (options.entityType ?? options.entityName) !== undefined)
    throw new UsageError('the --entity options cannot be combined with options such as --topic and --user');
  const { entityType = shorthands.map(({ type }) => type), entityName = shorthands.map(({ name }) => name) } =
    options;
  const [first, ...others] = entityType.map((type, i) => {
    const { kind, hasQuotas, hasDefault } = parseChoice('--entity-type', type, ENTITY_TYPES);
    const name = entityName[i];
    if (name === '') throw new UsageError('--entity-name must not be empty');
    if (name === null && !hasDefault) throw new UsageError(`--entity-default is not supported with ${type}`);
    return { type, kind, hasQuotas, name };
  });
  if (first === undefined || entityName.length > entityType.length)
    throw new UsageError('specify an --entity-type for each entity');
  if (others.length > 0 && entityType.toSorted().join() !== 'clients,users')
    throw new UsageError('only the entity types users and clients can be combined');
  return [first, ...others];
}

/**
 * In `--add-config`, brackets enclose a value that contains commas, as in `a=1,b=[x,y]`.
 * @throws BrokerError
 */
export function parseChanges({ addConfig, addConfigFile, deleteConfig = [] }: ConfigOptions): ConfigChange[] {
  const pairs = addConfig?.match(/(?:\[[^\]]*\]|[^,])+/g) ?? [];
  // The usual error quotes the argument, which may be a password.
  if (pairs.some((pair) => pair.indexOf('=') < 1))
    throw new UsageError('invalid --add-config: expected name=value or name=[value,value]');
  const config = pairs.map((pair) => pair.replace(/^([^=]*=)\s*\[(.*)\]\s*$/s, '$1$2'));
  const file = addConfigFile === undefined ? [] : readClientProperties('--add-config-file', addConfigFile);
  const changes = [
    ...Array.from(file, ([name, value]) => ({ name, value, operation: ConfigOperation.SET })),
    ...parseConfigChanges({ config, deleteConfig }),
  ];
  if (changes.length === 0)
    throw new UsageError('--alter requires --add-config, --add-config-file or --delete-config');
  return changes;
}
