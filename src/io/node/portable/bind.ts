import type net from 'node:net';
import { BrokerError } from '../../../base/broker-error.ts';

export interface BindOptions {
  /** Empty for all interfaces. */
  readonly host: string;
  readonly port: number;
  /** Length of the kernel's accept queue; defaults to 511. */
  readonly backlog?: number;
}

/**
 * Starts listening and resolves with the bound port. Rejects with `LISTEN_FAILED`, also if the server is
 * closed first.
 */
export function bind(server: net.Server, { host, port, backlog }: BindOptions): Promise<number> {
  return new Promise((resolve, reject) => {
    const fail = (error: NodeJS.ErrnoException): void => {
      const reason = describeError(error.code ?? error.message);
      const message = `cannot listen on ${host || 'all addresses'}, port ${port}: ${reason}`;
      reject(new BrokerError('LISTEN_FAILED', message));
    };
    // Once the server is listening, an error affects only a single accept, and the client sees that failure.
    server.on('error', fail);
    server.once('close', () => fail(new Error('the listener was closed')));
    // Like Java, prefer IPv4 for localhost. `exclusive` keeps a cluster worker from sharing the port.
    const address = host === '' ? {} : { host: host === 'localhost' ? '127.0.0.1' : host };
    try {
      server.listen({ ...address, port, backlog, exclusive: true }, () =>
        resolve((server.address() as net.AddressInfo).port),
      );
    } catch (error) {
      // Node throws on a malformed host or port.
      fail(error as Error);
    }
  });
}

function describeError(code: string): string {
  if (code === 'EADDRINUSE') return `${code}, the address is already in use`;
  if (code === 'EADDRNOTAVAIL') return `${code}, the address is not assigned to this host`;
  if (code === 'EACCES') return `${code}, ports below 1024 require privileges`;
  if (code === 'ENOTFOUND') return `${code}, the host name cannot be resolved`;
  return code;
}
