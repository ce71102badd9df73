/** Diagnoses brokers that advertise an address that does not lead to them from this machine. */
import { BrokerError } from '../base/broker-error.ts';
import type { Admin } from '../client/admin/admin.ts';
import { ClientError, NotReadyError, WrongClusterError } from '../client/client-error.ts';
import type { BrokerAddress } from '../client/metadata-cache.ts';
import { formatAddress } from '../config/endpoints.ts';

/** The share of `--timeout` for which advertised addresses are tried: 5 s by default. */
const TIMEOUT_SHARE = 1 / 6;
const MIN_WAIT_MS = 2_000;
const CONFIRMATION_MS = 1_000;

/**
 * Returns an error if a bootstrap address works but no advertised address does. That cannot be an outage,
 * whereas a single unreachable broker may have just crashed.
 * @param warn called instead if an address is silent, because DNS, TLS or a proxy may be merely slow.
 */
export async function diagnoseAdvertisedListeners(
  admin: Admin,
  bootstrap: readonly string[],
  timeoutMs: number,
  warn: (line: string) => void,
): Promise<Error | null> {
  const brokers = admin.knownBrokers;
  const [first] = brokers;
  if (first === undefined || brokers.some((broker) => bootstrap.includes(formatAddress(broker)))) return null;
  const waitMs = Math.min(timeoutMs, Math.max(MIN_WAIT_MS, timeoutMs * TIMEOUT_SHARE));
  const tryBrokers = (withinMs: number): Promise<Error[]> =>
    Promise.any(brokers.map(({ nodeId }) => admin.apiVersions(nodeId, withinMs))).then(
      () => [],
      ({ errors }: AggregateError) => errors,
    );
  if ((await tryBrokers(waitMs)).length === 0) return null;
  const isUp = await admin.probe().then(
    () => true,
    () => false,
  );
  // A broker that was only paused or restarting responds at its advertised address now.
  const errors = isUp ? await tryBrokers(CONFIRMATION_MS) : [];
  const silent = brokers.find((_, i) => errors[i] instanceof NotReadyError);
  if (silent !== undefined) {
    warn(
      `odradek: still waiting for broker ${silent.nodeId} at ${formatAddress(silent)}; check that this ` +
        'client can reach its advertised.listeners',
    );
    return null;
  }
  const [cause] = errors;
  if (cause instanceof WrongClusterError) return cause;
  if (!(cause instanceof ClientError) || !cause.retriable) return null;
  return new BrokerError(
    'BROKER_UNREACHABLE',
    `the bootstrap server responded, but broker ${first.nodeId} advertises ${formatAddress(first)}, which ` +
      `is unreachable (${cause.message}); set the broker's advertised.listeners to an address that this ` +
      'client can reach',
  );
}

/** If the error is a failure to connect to a discovered address, adds where that address came from. */
export function withAdvertisedHint(
  error: Error,
  brokers: readonly BrokerAddress[],
  bootstrap: readonly string[],
): Error {
  if (!(error instanceof ClientError) || error.message.includes('advertised.listeners')) return error;
  const broker = brokers.find(({ host, port }) => error.message.includes(`connect to ${host}:${port}:`));
  if (broker === undefined || bootstrap.includes(formatAddress(broker))) return error;
  return new BrokerError(
    'BROKER_UNREACHABLE',
    `${error.message}; check that broker ${broker.nodeId} is running and that this client can reach its ` +
      'advertised.listeners',
  );
}
