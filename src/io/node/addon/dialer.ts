import type { Peer } from '../../network.ts';
import { ADDRESS_ATTEMPT_MS, type HostResolver } from '../host-resolver.ts';
import { isIpAddress } from '../ip-address.ts';
import type { Connection } from './connection.ts';

/** The operations that a `Dialer` needs from its network. */
export interface DialerHost {
  /** Starts an attempt. Returns an error code if it fails immediately. */
  connect(connection: Connection, address: string, port: number): string | null;
  /** Fails the current attempt. */
  abort(connection: Connection): void;
  /** Called when no address is left, with the last error code. */
  onFailed(connection: Connection, errorCode: string): void;
}

/**
 * Resolves the host of an outgoing connection and tries its addresses in order. The network reports the
 * outcome of an attempt through the connection's `endAttempt` and `nextAttempt`.
 */
export class Dialer {
  readonly #resolver: HostResolver;
  readonly #host: DialerHost;

  constructor(resolver: HostResolver, host: DialerHost) {
    this.#resolver = resolver;
    this.#host = host;
  }

  dial(connection: Connection, peer: Peer): void {
    if (isIpAddress(peer.host)) {
      this.#tryAddresses(connection, peer, [peer.host], '');
      return;
    }
    this.#resolver.resolve(peer.host, (error, resolved) => {
      if (connection.state === 'closed') return;
      const addresses = resolved.map((entry) => entry.address);
      this.#tryAddresses(connection, peer, addresses, error?.code ?? 'ENOTFOUND');
    });
  }

  #tryAddresses(connection: Connection, peer: Peer, addresses: readonly string[], lastError: string): void {
    const [address, ...others] = addresses;
    if (address === undefined) return this.#host.onFailed(connection, lastError);
    const tryOthers = (errorCode: string): void => this.#tryAddresses(connection, peer, others, errorCode);
    const errorCode = this.#host.connect(connection, address, peer.port);
    if (errorCode !== null) return tryOthers(errorCode);
    connection.nextAttempt = tryOthers;
    // An IP literal has no alternative addresses, so its attempt needs no tracking.
    if (address !== peer.host) this.#watchAttempt(connection, peer.host, address, others.length > 0);
    return undefined;
  }

  /**
   * Demotes the address if the attempt fails. If other addresses remain, also times out the attempt, so that
   * an address that drops packets does not block them.
   */
  #watchAttempt(connection: Connection, host: string, address: string, hasOthers: boolean): void {
    const abort = (): void => this.#host.abort(connection);
    const timer = hasOthers ? setTimeout(abort, ADDRESS_ATTEMPT_MS).unref() : undefined;
    connection.endAttempt = (isConnected) => {
      connection.endAttempt = null;
      clearTimeout(timer);
      if (!isConnected) this.#resolver.demote(host, address);
    };
  }
}
