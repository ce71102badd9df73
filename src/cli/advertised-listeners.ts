/** Diagnoses brokers that advertise an address that this machine cannot reach. */
import { BrokerError } from '../base/broker-error.ts';
import type { Admin } from '../client/admin/admin.ts';
import { ClientError } from '../client/client-error.ts';
import type { BrokerAddress } from '../client/metadata-cache.ts';
import { formatAddress } from '../config/endpoints.ts';

/** The share of `--timeout` for which advertised addresses are tried: 5 s by default. */
const TIMEOUT_SHARE = 1 / 6;
const MIN_WAIT_MS = 2_000;

export class AdvertisedListeners {
  /** The brokers whose advertised address is not a bootstrap address. */
  readonly #discovered: readonly BrokerAddress[];
  readonly #brokerCount: number;

  constructor(brokers: readonly BrokerAddress[], bootstrap: readonly string[]) {
    this.#discovered = brokers.filter((broker) => !bootstrap.includes(formatAddress(broker)));
    this.#brokerCount = brokers.length;
  }

  /**
   * Returns an error if a bootstrap address works but no advertised address does. That cannot be an outage,
   * whereas a single unreachable broker may have just crashed.
   * @throws ClientError if the bootstrap addresses have become unreachable too
   */
  async diagnose(admin: Admin, timeoutMs: number): Promise<BrokerError | null> {
    const [first] = this.#discovered;
    if (first === undefined || this.#discovered.length < this.#brokerCount) return null;
    const waitMs = Math.min(timeoutMs, Math.max(MIN_WAIT_MS, timeoutMs * TIMEOUT_SHARE));
    try {
      await Promise.any(this.#discovered.map(({ nodeId }) => admin.apiVersions(nodeId, waitMs)));
      return null;
    } catch (error) {
      await admin.probe();
      const [cause] = (error as AggregateError).errors as Error[];
      return new BrokerError(
        'BROKER_UNREACHABLE',
        `the bootstrap server responded, but broker ${first.nodeId} advertises ${formatAddress(first)}, which ` +
          `is unreachable (${cause?.message}); set the broker's advertised.listeners to an address that this ` +
          'client can reach',
      );
    }
  }

  /** If the error names an advertised address, adds where that address came from. */
  explain(error: Error): Error {
    if (!(error instanceof ClientError) || error.reason === 'BROKER_ANSWER') return error;
    const words = error.message.split(/:? /);
    const broker = this.#discovered.find(({ host, port }) => words.includes(`${host}:${port}`));
    if (broker === undefined) return error;
    return new BrokerError(
      'BROKER_UNREACHABLE',
      `${error.message}; check that broker ${broker.nodeId} is running and that this client can reach its ` +
        'advertised.listeners',
    );
  }
}
