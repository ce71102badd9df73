import type { Network } from '../../io/network.ts';
import type { MetadataDelta } from '../../metadata/metadata-delta.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { TableRecord } from '../../metadata/record-table.ts';

const CONNECTION_RATE_QUOTA = 'connection_creation_rate';

/**
 * Tracks the per-IP connection rate quotas in the metadata, in connections per second. A quota set by host
 * name takes effect once the name has been resolved.
 */
export class IpConnectionRates {
  readonly #resolveHost: Network['resolveHost'];
  /** Keyed by the host as configured. */
  readonly #byHost = new Map<string, { rate: number; address: string | null }>();
  /** Keyed by address, then by host, since several hosts may resolve to the same address. */
  readonly #byAddress = new Map<string, Map<string, number>>();
  #defaultRate: number | null = null;

  constructor(resolveHost: Network['resolveHost']) {
    this.#resolveHost = resolveHost;
  }

  /** Applies the quota changes in a metadata delta. */
  applyDelta(delta: MetadataDelta, image: MetadataImage): void {
    for (const key of delta.clientQuotas?.changedKeys ?? []) {
      const current = image.clientQuotas.records.get(key);
      // A removed quota is found only in the previous image.
      const host = hostOf(current ?? delta.image.clientQuotas.records.get(key));
      const rate = current?.value.value ?? null;
      if (host === null) this.#defaultRate = rate;
      else if (host !== undefined) this.#set(host, rate);
    }
  }

  /**
   * Returns the lowest quota among the hosts that resolve to `address`, or else the default quota, or null if
   * there is neither.
   */
  quotaFor(address: string): number | null {
    const rates = this.#byAddress.get(address);
    return rates === undefined ? this.#defaultRate : Math.min(...rates.values());
  }

  #set(host: string, rate: number | null): void {
    const existing = this.#byHost.get(host);
    if (rate === null) {
      this.#byHost.delete(host);
      this.#setAddressRate(host, existing?.address ?? null, null);
    } else if (existing !== undefined) {
      existing.rate = rate;
      this.#setAddressRate(host, existing.address, rate);
    } else {
      const added = { rate, address: null as string | null };
      this.#byHost.set(host, added);
      this.#resolveHost(host, (address) => {
        // The quota was removed during the lookup.
        if (this.#byHost.get(host) !== added) return;
        added.address = address;
        this.#setAddressRate(host, address, added.rate);
      });
    }
  }

  #setAddressRate(host: string, address: string | null, rate: number | null): void {
    if (address === null) return;
    const rates = this.#byAddress.get(address) ?? new Map<string, number>();
    if (rate === null) rates.delete(host);
    else rates.set(host, rate);
    if (rates.size === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, rates);
  }
}

/**
 * Returns the host of a connection rate quota, null for the default quota, or undefined for any other kind of
 * quota.
 */
function hostOf(record: TableRecord<'ClientQuotaRecord'> | undefined): string | null | undefined {
  if (record?.value.key !== CONNECTION_RATE_QUOTA) return undefined;
  return record.value.entity.find(({ entityType }) => entityType === 'ip')?.entityName;
}
