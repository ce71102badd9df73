import { ErrorCode } from '../../base/errors.ts';
import type { ConfigTable } from '../../config/definition.ts';
import { clientQuotaConfigs, ipQuotaConfigs } from '../../config/tables/client-quota.ts';
import type { ConfigType } from '../../config/values.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { isHost } from '../../metadata/cluster/host-names.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import { clientQuotaKey } from '../../metadata/record-table.ts';
import type { ControllerContext } from '../controller-context.ts';
import { type ApiError, type ControllerResult, apiError } from '../controller-request.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';

type Entry = ControllerApis[typeof ApiKey.ALTER_CLIENT_QUOTAS]['request']['entries'][number];
type Entity = Entry['entity'];

const ENTITY_TYPES: readonly string[] = ['user', 'client-id', 'ip'];
/** Maximum value of each integer config type. As a double, the largest LONG rounds up to 2 ** 63. */
const MAX_VALUES: Readonly<Partial<Record<ConfigType, number>>> = { INT: 2 ** 31 - 1, LONG: 2 ** 63 };
/** Tolerance for accepting a floating-point value as an integer, as in Kafka. */
const INTEGER_TOLERANCE = 1e-6;

/**
 * Handles AlterClientQuotas (KIP-546). If any operation on an entity is invalid, that entity is left
 * unchanged; the other entities are not affected.
 */
export function alterClientQuotas(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.ALTER_CLIENT_QUOTAS]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.ALTER_CLIENT_QUOTAS]['response']> {
  const counts = new Map<string, number>();
  // With an empty quota name, the key identifies just the entity.
  const keyOf = ({ entity }: Entry) => clientQuotaKey({ entity, key: '' });
  for (const entry of request.entries) counts.set(keyOf(entry), (counts.get(keyOf(entry)) ?? 0) + 1);
  const records: MetadataRecord[] = [];
  const processed = new Set<string>();
  const entries: ControllerApis[typeof ApiKey.ALTER_CLIENT_QUOTAS]['response']['entries'][number][] = [];
  for (const entry of request.entries) {
    const key = keyOf(entry);
    if (processed.has(key)) continue;
    processed.add(key);
    const isDuplicate = (counts.get(key) ?? 0) > 1;
    const changes = isDuplicate
      ? invalid('The entity is listed more than once in the request; none of its quotas were changed')
      : entityRecords(context, entry);
    const { entity } = entry;
    if ('errorCode' in changes) {
      entries.push({ ...changes, entity });
      continue;
    }
    records.push(...changes);
    entries.push({ ...apiError(ErrorCode.NONE), entity });
  }
  return {
    records: request.validateOnly ? [] : records,
    response: { throttleTimeMs: 0, entries },
  };
}

/** Returns the records that alter one entity, or an error if any operation is invalid. */
function entityRecords(context: ControllerContext, { entity, ops }: Entry): MetadataRecord[] | ApiError {
  const entityError = validateEntity(entity);
  if (entityError !== null) return invalid(entityError);
  const table: ConfigTable = entity[0]?.entityType === 'ip' ? ipQuotaConfigs : clientQuotaConfigs;
  const existing = context.state.image.clientQuotas.records;
  const records: MetadataRecord[] = [];
  const seen = new Set<string>();
  for (const { key, value, remove } of ops) {
    if (seen.has(key)) return invalid(`Duplicate quota key ${key}`);
    seen.add(key);
    const current = existing.get(clientQuotaKey({ entity, key }));
    if (remove) {
      if (current !== undefined)
        records.push(metadataRecord('ClientQuotaRecord', { entity, key, value: 0, remove }));
      continue;
    }
    const valueError = validateQuotaValue(table, key, value);
    if (valueError !== null) return invalid(valueError);
    if (current?.value.value !== value)
      records.push(metadataRecord('ClientQuotaRecord', { entity, key, value, remove }));
  }
  return records;
}

/** Returns an error message if the entity is invalid, or null. */
function validateEntity(entity: Entity): string | null {
  if (entity.length === 0) return 'Invalid empty client quota entity';
  const types = new Set<string>();
  for (const { entityType, entityName } of entity) {
    if (!ENTITY_TYPES.includes(entityType)) return `Unhandled client quota entity type: ${entityType}`;
    if (types.has(entityType)) return `Invalid client quota entity, duplicate entity entry ${entityType}`;
    if (entityName === '') return `Empty ${entityType} not supported`;
    if (entityType === 'ip' && entityName !== null && !isHost(entityName))
      return `${entityName} is not a valid IP or resolvable host.`;
    types.add(entityType);
  }
  if (types.has('ip') && types.size > 1)
    return 'Invalid quota entity combination, IP entity should not be combined with User or ClientId';
  return null;
}

/** Returns an error message if the quota key or value is invalid, or null. */
function validateQuotaValue(table: ConfigTable, key: string, value: number): string | null {
  const definition = Object.hasOwn(table, key) ? table[key] : undefined;
  if (definition === undefined) return `Invalid configuration key ${key}`;
  // The negated comparison also rejects NaN.
  if (!(value > 0)) return `Quota ${key} must be greater than 0`;
  const { type } = definition;
  const max = MAX_VALUES[type];
  if (max === undefined) return null;
  if (value > max)
    return `Proposed value for ${key} is too large for ${type === 'INT' ? 'an' : 'a'} ${type}.`;
  return value % 1 > INTEGER_TOLERANCE ? `${key} cannot be a fractional value.` : null;
}

function invalid(message: string): ApiError {
  return apiError(ErrorCode.INVALID_REQUEST, message);
}
