import { ErrorCode } from '../../base/errors.ts';
import {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from '../../protocol/messages/alter-client-quotas.ts';
import {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from '../../protocol/messages/describe-client-quotas.ts';
import type { Admin } from './admin.ts';
import { defineCall } from '../apis.ts';
import { responseError } from '../client-error.ts';

const DESCRIBE_CLIENT_QUOTAS = defineCall(DescribeClientQuotasRequest, DescribeClientQuotasResponse);
const ALTER_CLIENT_QUOTAS = defineCall(AlterClientQuotasRequest, AlterClientQuotasResponse);

/** A user, a client ID, both, or an IP address. A null name denotes the default entity of that type. */
export interface QuotaEntity {
  readonly [entityType: string]: string | null;
}

export interface ClientQuotas {
  readonly entity: QuotaEntity;
  readonly quotas: Readonly<Record<string, number>>;
}

/** Match types of a DescribeClientQuotas filter component (KIP-546). */
const MATCH_EXACT = 0;
const MATCH_DEFAULT = 1;

/**
 * Returns the quotas of the entities that match every component of the filter. An empty filter matches all.
 * @param options `strict` excludes entities that have additional components.
 * @throws ClientError
 */
export async function describeClientQuotas(
  admin: Admin,
  filter: QuotaEntity,
  options: { readonly strict?: boolean } = {},
): Promise<ClientQuotas[]> {
  const components = Object.entries(filter).map(([entityType, match]) => ({
    entityType,
    matchType: match === null ? MATCH_DEFAULT : MATCH_EXACT,
    match,
  }));
  const response = await admin.request(DESCRIBE_CLIENT_QUOTAS, () => ({
    components,
    strict: options.strict ?? false,
  }));
  const { errorCode, errorMessage, entries } = response;
  if (errorCode !== ErrorCode.NONE) throw responseError('describe client quotas', errorCode, errorMessage);
  return (entries ?? []).map(({ entity, values }) => ({
    entity: Object.fromEntries(entity.map(({ entityType, entityName }) => [entityType, entityName])),
    quotas: Object.fromEntries(values.map(({ key, value }) => [key, value])),
  }));
}

/**
 * Sets the quotas of one entity. A null value removes the quota.
 * @throws ClientError
 */
export async function alterClientQuotas(
  admin: Admin,
  entity: QuotaEntity,
  quotas: Readonly<Record<string, number | null>>,
  options: { readonly validateOnly?: boolean } = {},
): Promise<void> {
  const entry = {
    entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
    ops: Object.entries(quotas).map(([key, value]) => ({ key, value: value ?? 0, remove: value === null })),
  };
  const request = { entries: [entry], validateOnly: options.validateOnly ?? false };
  const { entries } = await admin.request(ALTER_CLIENT_QUOTAS, () => request);
  for (const { errorCode, errorMessage } of entries)
    if (errorCode !== ErrorCode.NONE) throw responseError('alter client quotas', errorCode, errorMessage);
}
