import { principalParts } from '../../protocol/principal-bytes.ts';
import type { MeteredRequest } from '../quotas.ts';
import { findQuota, type FoundQuota, type QuotaName, type QuotaTable } from './find-quota.ts';

/** The quotas resolved for a connection, valid for one quota table, principal and client ID. */
interface Limits {
  readonly table: QuotaTable;
  readonly principal: string;
  readonly clientId: string;
  /** Filled in lazily. Null means that no quota applies. */
  readonly found: Partial<Record<QuotaName, FoundQuota | null>>;
}

/**
 * Returns the named quota for the request's client, or null if none applies. The result is cached on the
 * connection to avoid a lookup per request, and is recomputed on the next request after the quotas change.
 */
export function limitOf(
  { clientId, connection }: MeteredRequest,
  table: QuotaTable,
  name: QuotaName,
): FoundQuota | null {
  const { principal } = connection;
  let limits = connection.quotaLimits as Limits | null | undefined;
  if (limits?.table !== table || limits.clientId !== clientId || limits.principal !== principal)
    connection.quotaLimits = limits = { table, principal, clientId, found: {} };
  const known = limits.found[name];
  if (known !== undefined) return known;
  const [, user] = principalParts(principal);
  return (limits.found[name] = findQuota(table, name, user, clientId));
}
