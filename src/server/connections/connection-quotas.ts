import { SampledRate } from '../../base/sampled-rate.ts';
import type { MemoryShare } from '../../base/memory-budget.ts';
import { RecentMap } from '../../security/quota/recent-map.ts';
import type { IpConnectionRates } from './ip-connection-rates.ts';

/**
 * Maximum number of addresses whose connection rate is tracked. The least recently used are evicted first.
 */
const MAX_TRACKED_ADDRESSES = 100_000;
/** The server's own state for a connection. */
const CONNECTION_BYTES = 3 * 1024;

/** The connection limits of one listener. */
export interface ListenerQuota {
  /** `max.connections` */
  readonly maxConnections: number;
  /** New connections per second (`max.connection.creation.rate`). */
  readonly maxRate: number;
}

/** The current connection limits. */
export interface ConnectionQuotaSettings extends ListenerQuota {
  readonly listeners: ReadonlyMap<string, ListenerQuota>;
  /** `max.connections.per.ip` */
  readonly maxPerAddress: number;
  /** `max.connections.per.ip.overrides`, keyed by resolved address. */
  readonly maxPerAddressOverrides: ReadonlyMap<string, number>;
  /** Per-IP `connection_creation_rate` quotas, if any. */
  readonly addressRates?: IpConnectionRates;
}

export interface ConnectionQuotasOptions {
  readonly settings: ConnectionQuotaSettings;
  /** This listener is exempt from the broker-wide limits, unless it is the only one. */
  readonly interBrokerListener: string | null;
  /** `quota.window.num`, and `quota.window.size.seconds` in milliseconds. */
  readonly sampleCount: number;
  readonly sampleMs: number;
  /** A broker-wide limit, like `max.connections`. */
  readonly memory?: MemoryShare | undefined;
  /** `Network.socketBytes` by listener name. */
  readonly socketBytes?: ReadonlyMap<string, number>;
}

/** Counts a broker's connections and enforces their limits, following Kafka's `ConnectionQuotas`. */
export class ConnectionQuotas {
  readonly #options: ConnectionQuotasOptions;
  #settings: ConnectionQuotaSettings;
  #total = 0;
  readonly #countByListener = new Map<string, number>();
  readonly #countByAddress = new Map<string, number>();
  readonly #brokerRate: SampledRate;
  readonly #rateByListener = new Map<string, SampledRate>();
  readonly #rateByAddress: RecentMap<SampledRate>;

  constructor(options: ConnectionQuotasOptions) {
    this.#options = options;
    this.#settings = options.settings;
    this.#brokerRate = this.#createRate();
    const idleMs = options.sampleCount * options.sampleMs;
    this.#rateByAddress = new RecentMap({ idleMs, maxEntries: MAX_TRACKED_ADDRESSES });
    options.memory?.track(() => this.#memoryBytes());
  }

  #memoryBytes(): number {
    let bytes = 0;
    for (const [listener, count] of this.#countByListener)
      bytes += count * (CONNECTION_BYTES + (this.#options.socketBytes?.get(listener) ?? 0));
    return bytes;
  }

  /**
   * Applies new limits. Existing connections over a limit stay open, except for those counted by `excess`.
   */
  configure(settings: ConnectionQuotaSettings): void {
    this.#settings = settings;
  }

  /**
   * Records a new connection and returns how long it must wait to satisfy the broker and listener rate
   * limits.
   */
  recordConnection(listener: string, nowMs: number): number {
    const brokerDelayMs = this.isProtected(listener)
      ? 0
      : this.#recordAndGetDelayMs(this.#brokerRate, this.#settings.maxRate, nowMs);
    let rate = this.#rateByListener.get(listener);
    if (rate === undefined) this.#rateByListener.set(listener, (rate = this.#createRate()));
    return Math.max(brokerDelayMs, this.#recordAndGetDelayMs(rate, this.#quotaOf(listener).maxRate, nowMs));
  }

  /**
   * Records a new connection against its address's rate quota. Must be called after `recordConnection`.
   * @returns 0 if the connection is within the quota. Otherwise the delay after which to close it; the
   * connection is then removed from all rate measurements.
   */
  recordForAddress(listener: string, address: string, nowMs: number): number {
    const maxRate = this.#settings.addressRates?.quotaFor(address) ?? null;
    if (maxRate === null) return 0;
    const rate =
      this.#rateByAddress.get(address, nowMs) ?? this.#rateByAddress.add(address, this.#createRate(), nowMs);
    const throttleMs = this.#recordAndGetDelayMs(rate, maxRate, nowMs);
    if (throttleMs === 0) return 0;
    rate.record(-1, nowMs);
    this.#rateByListener.get(listener)?.record(-1, nowMs);
    if (!this.isProtected(listener)) this.#brokerRate.record(-1, nowMs);
    return throttleMs;
  }

  /** Whether both the listener and the broker can take another connection. */
  hasCapacity(listener: string): boolean {
    if ((this.#countByListener.get(listener) ?? 0) >= this.#quotaOf(listener).maxConnections) return false;
    if (this.isProtected(listener)) return true;
    if (this.#total >= this.#settings.maxConnections) return false;
    const { memory, interBrokerListener } = this.#options;
    return (listener === interBrokerListener ? memory?.admitGrowth() : memory?.admitNew()) ?? true;
  }

  /**
   * Whether the listener's newest connections use the memory that is reserved for followers. On a single
   * listener, a follower looks like a client until it fetches.
   */
  usesFollowerReserve(listener: string): boolean {
    const { memory, interBrokerListener } = this.#options;
    if (memory === undefined || listener !== interBrokerListener || this.isProtected(listener)) return false;
    return memory.usedBytes > memory.limitBytes;
  }

  /**
   * Counts a connection until `remove` is called. Returns false if its address is over the limit. The
   * connection is counted even then, and the caller must close it.
   */
  add(listener: string, address: string): boolean {
    const count = this.#countByAddress.get(address) ?? 0;
    this.#countByAddress.set(address, count + 1);
    this.#countByListener.set(listener, (this.#countByListener.get(listener) ?? 0) + 1);
    this.#total++;
    return count < this.maxConnectionsFor(address);
  }

  remove(listener: string, address: string): void {
    const count = this.#countByAddress.get(address) ?? 0;
    if (count > 1) this.#countByAddress.set(address, count - 1);
    else this.#countByAddress.delete(address);
    this.#countByListener.set(listener, (this.#countByListener.get(listener) ?? 1) - 1);
    this.#total--;
  }

  /** Maximum concurrent connections from an address. */
  maxConnectionsFor(address: string): number {
    return this.#settings.maxPerAddressOverrides.get(address) ?? this.#settings.maxPerAddress;
  }

  /**
   * Number of connections over the broker-wide limit. That many must be closed on unprotected listeners,
   * least recently active first.
   */
  get excess(): number {
    return Math.max(0, this.#total - this.#settings.maxConnections);
  }

  /** Whether the listener is exempt from the broker-wide limits. */
  isProtected(listener: string): boolean {
    return listener === this.#options.interBrokerListener && this.#settings.listeners.size > 1;
  }

  #quotaOf(listener: string): ListenerQuota {
    return this.#settings.listeners.get(listener) ?? this.#settings;
  }

  #createRate(): SampledRate {
    return new SampledRate(this.#options.sampleCount, this.#options.sampleMs);
  }

  #recordAndGetDelayMs(rate: SampledRate, maxRate: number, nowMs: number): number {
    rate.record(1, nowMs);
    // As in Kafka, the delay is capped at `quota.window.size.seconds`.
    return Math.min(rate.delayMs(maxRate, nowMs), this.#options.sampleMs);
  }
}
