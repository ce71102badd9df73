import type net from 'node:net';
import type { ConnectionOptions, TLSSocket } from 'node:tls';
import type { TlsClient, TlsClientSettings } from '../../tls.ts';
import { ReloadingContext } from './reloading-context.ts';
import { describeHandshakeError } from './handshake-errors.ts';
import type { TrustAnchors } from './trust-anchors.ts';

/** Opens outgoing TLS connections using the current keys and settings. */
export class TlsConnector {
  readonly #contexts = new WeakMap<TlsClient, ReloadingContext<TlsClientSettings>>();

  /**
   * Starts connecting; the socket emits `secureConnect` when the handshake succeeds. All failures, including
   * invalid local keys or certificates, are emitted as socket errors.
   */
  connect(tls: TlsClient, address: { readonly host: string; readonly port: number }): net.Socket {
    let context = this.#contexts.get(tls);
    try {
      if (context === undefined) this.#contexts.set(tls, (context = new ReloadingContext(tls)));
    } catch (error) {
      const { Socket } = process.getBuiltinModule('node:net');
      return new Socket().destroy(error as Error);
    }
    const { context: secureContext, settings, trust } = context.current;
    const options: ConnectionOptions & { readonly allowHalfOpen: boolean } = {
      ...address,
      secureContext,
      ...(process.getBuiltinModule('node:net').isIP(address.host) === 0 && { servername: address.host }),
      // If OpenSSL might wrongly reject a server that the truststore trusts, `recheckServer` decides instead.
      rejectUnauthorized: trust?.needsRecheck !== true,
      allowHalfOpen: true,
      ...(!settings.checksHostName && { checkServerIdentity: () => undefined }),
    };
    const socket = process.getBuiltinModule('node:tls').connect(options);
    if (trust?.needsRecheck === true)
      socket.prependOnceListener('secureConnect', () => {
        const error = recheckServer(socket, trust, settings.checksHostName ? address.host : null);
        if (error !== undefined) socket.destroy(error);
      });
    // Prepended, so that the caller's listeners see the rewritten message.
    socket.prependListener('error', (error: NodeJS.ErrnoException) => {
      error.message = describeHandshakeError(error, 'server');
    });
    return socket;
  }
}

/**
 * Returns the reason to reject the server, if any.
 * @param host null skips host name verification
 */
function recheckServer(socket: TLSSocket, trust: TrustAnchors, host: string | null): Error | undefined {
  if (socket.authorized) return undefined;
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined || !trust.recheck(certificate, 'server'))
    return Object.assign(new Error(), { code: String(socket.authorizationError) });
  if (host === null) return undefined;
  return process.getBuiltinModule('node:tls').checkServerIdentity(host, certificate.toLegacyObject());
}
