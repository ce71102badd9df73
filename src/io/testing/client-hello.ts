import { Duplex } from 'node:stream';
import tls from 'node:tls';

/** Returns the bytes with which a TLS client starts its handshake. */
export async function clientHello(): Promise<Buffer> {
  const { promise, resolve } = Promise.withResolvers<Buffer>();
  const client = tls.connect({ socket: new Duplex({ read: () => undefined, write: resolve }) });
  const hello = await promise;
  client.destroy();
  return hello;
}
