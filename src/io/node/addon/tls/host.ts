import type { Peer } from '../../../network.ts';
import type { NativeHandle, TlsBinding } from '../binding.ts';
import type { Connection } from '../connection.ts';

/** What TLS handshakes need from the network that owns their connections. */
export interface TlsHost {
  readonly binding: TlsBinding;
  readonly handle: NativeHandle;
  /** Opens a connection whose handshake has succeeded. `peer` defaults to the socket's remote address. */
  open(connection: Connection, peer?: Peer): void;
  /** Closes a connection immediately. */
  close(connection: Connection): void;
}
