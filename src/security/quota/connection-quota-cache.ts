import { splitPrincipal } from '../../protocol/principal-bytes.ts';
import type { MeteredRequest } from '../quotas.ts';
import { resolveQuota, type ResolvedQuota, type QuotaName, type QuotaTable } from './resolve-quota.ts';

/** The quotas resolved for a connection, valid for one quota table, principal and client ID. */
interface QuotaCache {
  readonly table: QuotaTable;
  readonly principal: string;
  readonly clientId: string;
  /** Filled in lazily. Null means that no quota applies. */
  readonly quotas: Partial<Record<QuotaName, ResolvedQuota | null>>;
}

/**
 * Returns the named quota for the request's client, or null if none applies. The result is cached on the
 * connection to avoid a lookup per request, and is recomputed on the next request after the quotas change.
 */
export function cachedQuota(
  { clientId, connection }: MeteredRequest,
  table: QuotaTable,
  name: QuotaName,
): ResolvedQuota | null {
  const { principal } = connection;
  let cache = connection.quotaCache as QuotaCache | null | undefined;
  if (cache?.table !== table || cache.clientId !== clientId || cache.principal !== principal)
    connection.quotaCache = cache = { table, principal, clientId, quotas: {} };
  const cached = cache.quotas[name];
  if (cached !== undefined) return cached;
  const [, user] = splitPrincipal(principal);
  return (cache.quotas[name] = resolveQuota(table, name, user, clientId));
}
