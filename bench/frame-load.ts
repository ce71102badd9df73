/** A load generator for large frames that, unlike `limits/load.c`, also supports TLS. */
import net from 'node:net';
import tls from 'node:tls';

const READ_BUFFER_BYTES = 1 << 20;
const SIZE_PREFIX_BYTES = 4;

export interface FrameLoad {
  readonly port: number;
  /** The CA certificate to trust; null for plaintext. */
  readonly ca: string | null;
  /** The size-prefixed requests of each connection, which are sent in a cycle. */
  readonly frames: readonly (readonly Buffer[])[];
  readonly requestsPerConnection: number;
  /** Requests in flight on each connection. */
  readonly depth: number;
}

/** Sends the requests and returns the total size of the responses, whose content is discarded. */
export async function runFrameLoad(load: FrameLoad): Promise<number> {
  const sizes = await Promise.all(load.frames.map((frames) => runConnection(load, frames)));
  return sizes.reduce((sum, bytes) => sum + bytes, 0);
}

function runConnection(load: FrameLoad, frames: readonly Buffer[]): Promise<number> {
  const { port, ca, requestsPerConnection, depth } = load;
  return new Promise((resolve, reject) => {
    let sent = 0;
    let responses = 0;
    let responseBytes = 0;
    const sendNext = (): void => {
      if (sent < requestsPerConnection) socket.write(frames[sent++ % frames.length] as Buffer);
    };
    const buffer = Buffer.allocUnsafe(READ_BUFFER_BYTES);
    const consume = frameCounter((sizeBytes) => {
      responseBytes += sizeBytes;
      if (++responses < requestsPerConnection) return sendNext();
      socket.destroy();
      return resolve(responseBytes);
    });
    const callback = (length: number): boolean => {
      consume(buffer, length);
      return true;
    };
    const options = { host: '127.0.0.1', port, onread: { buffer, callback } };
    const socket = ca === null ? net.connect(options) : tls.connect({ ...options, ca });
    socket.setNoDelay(true);
    socket.on('error', reject);
    socket.on('end', () => reject(new Error('the broker closed the connection')));
    for (let i = 0; i < depth; i++) sendNext();
  });
}

/** Returns a function that consumes a stream in chunks and calls `onFrame` at the end of each frame. */
function frameCounter(onFrame: (sizeBytes: number) => void): (chunk: Buffer, length: number) => void {
  let prefixBytes = 0;
  let sizeBytes = 0;
  let receivedBytes = 0;
  return (chunk, length) => {
    for (let position = 0; position < length;) {
      if (prefixBytes < SIZE_PREFIX_BYTES) {
        sizeBytes = sizeBytes * 256 + chunk.readUInt8(position++);
        prefixBytes++;
        continue;
      }
      const step = Math.min(sizeBytes - receivedBytes, length - position);
      position += step;
      receivedBytes += step;
      if (receivedBytes < sizeBytes) return;
      onFrame(sizeBytes);
      prefixBytes = sizeBytes = receivedBytes = 0;
    }
  };
}
