import { Admin } from '../../client/admin/admin.ts';
import type { ClientOptions, ClientPorts } from '../../client/cluster.ts';
import type { SecurityPorts } from '../../io/secrets.ts';

export type GatewayPorts = ClientPorts & SecurityPorts;

/** A request to the cluster is retried for this long before the HTTP request fails. */
export const CLUSTER_TIMEOUT_MS = 10_000;

interface Closeable {
  close(): unknown;
}

/**
 * The Kafka identity behind an HTTP request. All of its clients authenticate with the caller's own
 * credentials, so the cluster applies the caller's ACLs and quotas.
 */
export class Caller {
  /** The user name or certificate subject, or null on a cluster without authentication. */
  readonly name: string | null;
  readonly ports: GatewayPorts;
  /** Options for a client that a request creates and closes itself, such as a consumer. */
  readonly clientOptions: ClientOptions;
  /** Shared by the caller's requests, which must not close it. */
  readonly admin: Admin;
  readonly #shared = new Map<(caller: Caller) => Closeable, Closeable>();
  readonly #closed = new AbortController();
  #keepAliveUntilMs = -Infinity;

  constructor(name: string | null, ports: GatewayPorts, clientOptions: ClientOptions) {
    this.name = name;
    this.ports = ports;
    this.clientOptions = clientOptions;
    this.admin = new Admin(ports, {
      ...clientOptions,
      timeoutMs: CLUSTER_TIMEOUT_MS,
      requestTimeoutMs: CLUSTER_TIMEOUT_MS,
    });
  }

  /** Aborted when the caller is closed. */
  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  /**
   * Returns the caller's instance of a client or cache, which is created on first use and closed with the
   * caller. `create` is the key, so it must be a module-level function.
   */
  shared<T extends Closeable>(create: (caller: Caller) => T): T {
    const existing = this.#shared.get(create) as T | undefined;
    if (existing !== undefined) return existing;
    const created = create(this);
    if (this.signal.aborted) created.close();
    else this.#shared.set(create, created);
    return created;
  }

  get isKeptAlive(): boolean {
    return this.ports.clock.monotonicMs() < this.#keepAliveUntilMs;
  }

  /** Exempts the caller from the idle timeout, for background work. Replaces an earlier duration. */
  keepAlive(durationMs: number): void {
    this.#keepAliveUntilMs = this.ports.clock.monotonicMs() + durationMs;
  }

  close(): void {
    this.#closed.abort();
    this.admin.close();
    for (const resource of this.#shared.values()) resource.close();
    this.#shared.clear();
  }
}
