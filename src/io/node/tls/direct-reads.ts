import type net from 'node:net';

/** What is used of a socket's handle. */
interface Handle {
  useUserBuffer?(buffer: Buffer): void;
}

/** What a socket's `onread` option sets: its names in Node, as far as this version has them. */
interface ReadSymbols {
  readonly buffer: symbol;
  readonly callback: symbol;
}

/** Null once they were looked for in vain. */
let symbols: ReadSymbols | null | undefined;

/**
 * Has a secured socket decrypt each record into `buffer` and call `take` with its length, instead of making a
 * new buffer and an event for each: these cost several times what decrypting does. Node offers that for
 * outgoing connections alone (`onread`); accepted ones have the same means, though not documented. False
 * where this version of Node has none, and for plain sockets: then `data` events come as usual.
 * @param buffer shared by all sockets, since each record is taken before the next is decrypted
 */
export function readDirectly(
  socket: net.Socket,
  buffer: Buffer,
  take: (lengthBytes: number) => void,
): boolean {
  if (!('encrypted' in socket) || socket.readableLength > 0) return false;
  const handle = Reflect.get(socket, '_handle') as Handle | null;
  if (symbols === undefined) symbols = findSymbols(socket);
  if (symbols === null || handle?.useUserBuffer === undefined) return false;
  Reflect.set(socket, symbols.buffer, buffer);
  Reflect.set(socket, symbols.callback, take);
  handle.useUserBuffer(buffer);
  return true;
}

function findSymbols(socket: net.Socket): ReadSymbols | null {
  const all = Object.getOwnPropertySymbols(socket);
  const buffer = all.find(({ description }) => description === 'kBuffer');
  const callback = all.find(({ description }) => description === 'kBufferCb');
  return buffer === undefined || callback === undefined ? null : { buffer, callback };
}
