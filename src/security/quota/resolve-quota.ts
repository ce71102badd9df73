import type { clientQuotaConfigs } from '../../config/tables/client-quota.ts';
import { clientQuotaKey, type RecordTable } from '../../metadata/record-table.ts';

/** The client quota records in the metadata image. */
export type QuotaTable = RecordTable<'ClientQuotaRecord'>;
export type QuotaName = keyof typeof clientQuotaConfigs;

/** The quota that applies to a client. */
export interface ResolvedQuota {
  readonly limit: number;
  /** Clients with the same key share the quota. */
  readonly meterKey: string;
}

/** Whether a quota is shared per user, per client ID, or per user and client ID. */
type QuotaScope = 'user' | 'client-id' | 'both';

/**
 * Resolves the named quota for a client, or returns null if none applies. Entities are tried in Kafka's order
 * of precedence, where a null name denotes the default entity. A client without an ID gets the default client
 * ID's quota.
 */
export function resolveQuota(
  table: QuotaTable,
  name: QuotaName,
  user: string,
  clientId: string,
): ResolvedQuota | null {
  const find = (scope: QuotaScope, ...entity: readonly [type: string, name: string | null][]) => {
    const names = entity.map(([entityType, entityName]) => ({ entityType, entityName }));
    const limit = table.records.get(clientQuotaKey({ entity: names, key: name }))?.value.value;
    return limit === undefined ? null : { limit, meterKey: meterKeyFor(scope, user, clientId) };
  };
  return (
    find('both', ['client-id', clientId], ['user', user]) ??
    find('both', ['client-id', null], ['user', user]) ??
    find('user', ['user', user]) ??
    find('both', ['client-id', clientId], ['user', null]) ??
    find('both', ['client-id', null], ['user', null]) ??
    find('user', ['user', null]) ??
    find('client-id', ['client-id', clientId]) ??
    find('client-id', ['client-id', null])
  );
}

function meterKeyFor(scope: QuotaScope, user: string, clientId: string): string {
  if (scope === 'user') return `u${user}`;
  // The length prefix keeps the concatenation of user and client ID unambiguous.
  return scope === 'client-id' ? `c${clientId}` : `b${user.length}:${user}${clientId}`;
}
