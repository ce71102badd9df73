import type net from 'node:net';

/** The subset of a socket's internal handle that is used here. */
interface Handle {
  useUserBuffer?(buffer: Buffer): void;
}

/** The internal symbols under which Node stores a socket's `onread` option. */
interface ReadSymbols {
  readonly buffer: symbol;
  readonly callback: symbol;
}

/** Undefined until looked up; null if this Node version does not have them. */
let symbols: ReadSymbols | null | undefined;

/**
 * Makes a TLS socket decrypt each record into `buffer` and call `onRead` with its length. This avoids
 * allocating a buffer and emitting an event per record, which costs several times more than the decryption.
 * Node only exposes this (`onread`) for outgoing connections, so internal APIs are used.
 * @param buffer may be shared by all sockets, because each record is consumed before the next is decrypted
 * @returns false if the socket is plaintext or has already buffered data, or if this Node version lacks the
 * internal APIs. The socket then emits `data` events as usual.
 */
export function readDirectly(
  socket: net.Socket,
  buffer: Buffer,
  onRead: (lengthBytes: number) => void,
): boolean {
  if (!('encrypted' in socket) || socket.readableLength > 0) return false;
  const handle = Reflect.get(socket, '_handle') as Handle | null;
  if (symbols === undefined) symbols = findSymbols(socket);
  if (symbols === null || handle?.useUserBuffer === undefined) return false;
  Reflect.set(socket, symbols.buffer, buffer);
  Reflect.set(socket, symbols.callback, onRead);
  handle.useUserBuffer(buffer);
  return true;
}

function findSymbols(socket: net.Socket): ReadSymbols | null {
  const ownSymbols = Object.getOwnPropertySymbols(socket);
  const buffer = ownSymbols.find(({ description }) => description === 'kBuffer');
  const callback = ownSymbols.find(({ description }) => description === 'kBufferCb');
  return buffer === undefined || callback === undefined ? null : { buffer, callback };
}
