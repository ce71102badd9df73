import { type Socket, connect } from 'node:net';
import { ApiKey } from '../../../src/protocol/api-keys.ts';

/**
 * A plain TCP connection that sends arbitrary bytes and splits the input into frames. Used for malformed
 * requests and readiness probes.
 */
export class RawConnection {
  readonly #socket: Socket;
  #received = Buffer.alloc(0);
  #isClosed = false;
  #waiters: (() => void)[] = [];

  private constructor(socket: Socket) {
    this.#socket = socket;
    const wake = () => {
      for (const waiter of this.#waiters.splice(0)) waiter();
    };
    socket.on('data', (chunk: Buffer) => {
      this.#received = Buffer.concat([this.#received, chunk]);
      wake();
    });
    // A reset is a normal way for the peer to close the connection; `closed` reports it.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#isClosed = true;
      wake();
    });
  }

  /** @throws Error from the OS if the connection fails. */
  static open(port: number, host = '127.0.0.1'): Promise<RawConnection> {
    return new Promise((resolve, reject) => {
      const socket = connect({ port, host, noDelay: true });
      socket.once('error', reject);
      socket.once('connect', () => {
        socket.off('error', reject);
        resolve(new RawConnection(socket));
      });
    });
  }

  /** Whether either side has closed the connection. */
  get closed(): boolean {
    return this.#isClosed;
  }

  /** Sends the bytes without framing. */
  write(bytes: Buffer): void {
    this.#socket.write(bytes);
  }

  /** Sends `content` with a size prefix. */
  writeFrame(content: Buffer): void {
    this.write(frame(content));
  }

  /**
   * Returns the next frame without its size prefix.
   * @throws Error on timeout or if the connection closes first.
   */
  async readFrame(timeoutMs: number): Promise<Buffer> {
    const deadlineMs = performance.now() + timeoutMs;
    for (;;) {
      const size = this.#received.length >= 4 ? this.#received.readInt32BE(0) : Number.POSITIVE_INFINITY;
      if (this.#received.length >= 4 + size) {
        const content = Buffer.from(this.#received.subarray(4, 4 + size));
        this.#received = this.#received.subarray(4 + size);
        return content;
      }
      if (this.#isClosed)
        throw new Error(`the connection ended after ${this.#received.length} bytes of a frame`);
      if (!(await this.#nextEvent(deadlineMs))) throw new Error(`no frame within ${timeoutMs} ms`);
    }
  }

  /** Returns whether the connection closes within `timeoutMs`. */
  async waitForClose(timeoutMs: number): Promise<boolean> {
    const deadlineMs = performance.now() + timeoutMs;
    while (!this.#isClosed) if (!(await this.#nextEvent(deadlineMs))) return false;
    return true;
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Resolves with true on the next socket event, or with false at the deadline. */
  #nextEvent(deadlineMs: number): Promise<boolean> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(false), Math.max(0, deadlineMs - performance.now()));
      this.#waiters.push(() => {
        clearTimeout(timer);
        resolve(true);
      });
    });
  }
}

/** Prepends the int32 size prefix. */
export function frame(content: Buffer): Buffer {
  const out = Buffer.alloc(4 + content.length);
  out.writeInt32BE(content.length, 0);
  content.copy(out, 4);
  return out;
}

/** Prepends a v1 request header to `body`. */
export function request(apiKey: number, apiVersion: number, correlationId: number, body: Buffer): Buffer {
  const clientId = Buffer.from('raw');
  const header = Buffer.alloc(10 + clientId.length);
  header.writeInt16BE(apiKey, 0);
  header.writeInt16BE(apiVersion, 2);
  header.writeInt32BE(correlationId, 4);
  header.writeInt16BE(clientId.length, 8);
  clientId.copy(header, 10);
  return Buffer.concat([header, body]);
}

/** Returns an ApiVersions v0 request, the smallest valid request. */
export function apiVersionsRequest(correlationId: number): Buffer {
  return request(ApiKey.API_VERSIONS, 0, correlationId, Buffer.alloc(0));
}

/** Generous enough for a busy broker. */
const RESPONSE_TIMEOUT_MS = 20_000;
const PROBE_CORRELATION_ID = 7;

/** Whether the broker responds successfully to an ApiVersions request. */
export async function isResponsive(
  port: number,
  timeoutMs = RESPONSE_TIMEOUT_MS,
  host = '127.0.0.1',
): Promise<boolean> {
  let connection: RawConnection | null = null;
  try {
    connection = await RawConnection.open(port, host);
    connection.writeFrame(apiVersionsRequest(PROBE_CORRELATION_ID));
    const content = await connection.readFrame(timeoutMs);
    // The response starts with the correlation ID and the error code.
    return content.readInt32BE(0) === PROBE_CORRELATION_ID && content.readInt16BE(4) === 0;
  } catch {
    return false;
  } finally {
    connection?.close();
  }
}
