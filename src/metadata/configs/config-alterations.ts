/** Validates and applies the operations of AlterConfigs and IncrementalAlterConfigs requests. */
import { ErrorCode } from '../../base/errors.ts';
import { printable } from '../../base/printable.ts';
import { brokerConfigByName } from '../../config/tables/broker.ts';
import { type ConfigDefinition, defaultOf } from '../../config/definition.ts';
import { clientMetricsConfigs } from '../../config/tables/client-metrics.ts';
import { dynamicGroupConfigs } from '../../config/tables/group.ts';
import { topicConfigs } from '../../config/tables/topic.ts';
import { ConfigResourceType } from './configurations-image.ts';

/** Protocol codes for IncrementalAlterConfigs operations. */
export const ConfigOperationType = { SET: 0, DELETE: 1, APPEND: 2, SUBTRACT: 3 } as const;

export interface ConfigOperation {
  readonly name: string;
  readonly configOperation: number;
  readonly value: string | null;
}

/** All operations on one resource. */
export interface ConfigAlteration {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly operations: readonly ConfigOperation[];
}

export interface ConfigAlterationError {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

/** Maximum size of a string in a metadata record. */
const MAX_VALUE_BYTES = 32_767;
/** Maximum length of a client-supplied config name when it is echoed in an error message. */
const MAX_ECHOED_NAME_LENGTH = 200;

/**
 * Converts an AlterConfigs request, which replaces all configs of a resource, into SET and DELETE operations.
 */
export function replacementOperations(
  currentConfigs: { keys(): Iterable<string> },
  configs: readonly { readonly name: string; readonly value: string | null }[],
): ConfigOperation[] {
  const names = new Set(configs.map(({ name }) => name));
  const removed = [...currentConfigs.keys()].filter((name) => !names.has(name)).sort();
  return [
    ...configs.map(({ name, value }) => ({ name, configOperation: ConfigOperationType.SET, value })),
    ...removed.map((name) => ({ name, configOperation: ConfigOperationType.DELETE, value: null })),
  ];
}

/**
 * Checks a request for duplicate resources, duplicate configs, unknown operations and missing values. Returns
 * an error or null for each resource.
 */
export function validateAlterations(
  alterations: readonly ConfigAlteration[],
): (ConfigAlterationError | null)[] {
  const counts = new Map<string, number>();
  const keyOf = ({ resourceType, resourceName }: ConfigAlteration): string =>
    `${resourceType}:${resourceName}`;
  for (const alteration of alterations) {
    counts.set(keyOf(alteration), (counts.get(keyOf(alteration)) ?? 0) + 1);
  }
  return alterations.map((alteration) =>
    counts.get(keyOf(alteration)) === 1
      ? validateOperations(alteration.operations)
      : invalidRequest('Each resource must appear at most once.'),
  );
}

function validateOperations(operations: readonly ConfigOperation[]): ConfigAlterationError | null {
  if (new Set(operations.map(({ name }) => name)).size < operations.length) {
    return invalidRequest('Error due to duplicate config keys');
  }
  for (const { name, configOperation, value } of operations) {
    const displayName = printable(name, MAX_ECHOED_NAME_LENGTH);
    if (configOperation < ConfigOperationType.SET || configOperation > ConfigOperationType.SUBTRACT) {
      return invalidRequest(`Unknown config operation type ${configOperation} for ${displayName}.`);
    }
    if (value === null && configOperation !== ConfigOperationType.DELETE) {
      return invalidRequest(`Null value not supported for : ${displayName}`);
    }
  }
  return null;
}

/**
 * Returns a resource's configs after the operations, or an error. The operations must have passed
 * `validateAlterations`.
 */
export function applyOperations(
  resourceType: number,
  currentConfigs: Iterable<readonly [string, string]>,
  operations: readonly ConfigOperation[],
): Map<string, string> | ConfigAlterationError {
  const result = new Map(currentConfigs);
  for (const { name, configOperation, value } of operations) {
    if (configOperation === ConfigOperationType.DELETE || value === null) {
      result.delete(name);
      continue;
    }
    const next =
      configOperation === ConfigOperationType.SET
        ? value
        : applyListOperation(resourceType, name, configOperation, result.get(name), value);
    if (typeof next !== 'string') return next;
    if (Buffer.byteLength(next) > MAX_VALUE_BYTES) {
      return invalidConfig(
        `The configuration value cannot be added because it exceeds the maximum value size of ${MAX_VALUE_BYTES} bytes.`,
      );
    }
    result.set(name, next);
  }
  return result;
}

/** Applies APPEND or SUBTRACT. As in Apache Kafka, only topic and broker configs support these operations. */
function applyListOperation(
  resourceType: number,
  name: string,
  configOperation: number,
  currentValue: string | undefined,
  value: string,
): string | ConfigAlterationError {
  const isAppend = configOperation === ConfigOperationType.APPEND;
  const definition = configDefinition(resourceType, name);
  const supportsListOperations =
    resourceType === ConfigResourceType.TOPIC || resourceType === ConfigResourceType.BROKER;
  if (definition?.type !== 'LIST' || !supportsListOperations) {
    const displayName = printable(name, MAX_ECHOED_NAME_LENGTH);
    return invalidConfig(
      `Can't ${isAppend ? 'APPEND' : 'SUBTRACT'} to key ${displayName} because its type is not LIST.`,
    );
  }
  const current = listElements(currentValue ?? defaultOf(definition)?.text ?? '');
  const operands = new Set(listElements(value));
  if (!isAppend) return current.filter((element) => !operands.has(element)).join(',');
  return [...new Set([...current, ...operands])].join(',');
}

/** Returns undefined if the resource type has no config with this name. */
export function configDefinition(resourceType: number, name: string): ConfigDefinition | undefined {
  if (resourceType === ConfigResourceType.BROKER) return brokerConfigByName(name);
  const table = CONFIG_TABLES[resourceType];
  return table !== undefined && Object.hasOwn(table, name) ? table[name] : undefined;
}

const CONFIG_TABLES: Readonly<Record<number, Readonly<Record<string, ConfigDefinition>>>> = {
  [ConfigResourceType.TOPIC]: topicConfigs,
  [ConfigResourceType.GROUP]: dynamicGroupConfigs,
  [ConfigResourceType.CLIENT_METRICS]: clientMetricsConfigs,
};

function listElements(text: string): string[] {
  return text
    .split(',')
    .map((element) => element.trim())
    .filter((element) => element !== '');
}

function invalidRequest(errorMessage: string): ConfigAlterationError {
  return { errorCode: ErrorCode.INVALID_REQUEST, errorMessage };
}

function invalidConfig(errorMessage: string): ConfigAlterationError {
  return { errorCode: ErrorCode.INVALID_CONFIG, errorMessage };
}
