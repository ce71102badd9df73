import type { ConnectionId, FrameTable, Network } from '../../../src/io/network.ts';
import { apiByKey } from '../../../src/protocol/api-keys.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { encodeRequest, readCorrelationId, responseBodyStart } from '../../../src/protocol/headers.ts';
import type { InputOf, MessageOf, MessageSpec } from '../../../src/protocol/schema.ts';

/** The request and response schemas of an API. */
export interface TestApi<Q extends MessageSpec, R extends MessageSpec> {
  readonly request: Q;
  readonly response: R;
}

interface PendingResponse {
  readonly resolve: (frame: Buffer) => void;
  readonly reject: (error: Error) => void;
}

/** A low-level client that can send any API, version or raw bytes and never retries. */
export class TestClient {
  readonly #network: Network;
  readonly #connection: ConnectionId;
  readonly #pending = new Map<number, PendingResponse>();
  #nextCorrelationId = 1;
  /** Correlation IDs in the order their responses arrived. */
  readonly receivedCorrelationIds: number[] = [];
  /** The close reason, or null while the connection is open. */
  closeReason: string | null = null;
  #onOpen: (() => void) | null = null;
  #onClosed: (() => void) | null = null;
  readonly #opened: Promise<void>;
  readonly #closed: Promise<void>;

  constructor(network: Network, address: { readonly host: string; readonly port: number }) {
    this.#network = network;
    this.#opened = new Promise((resolve) => {
      this.#onOpen = resolve;
    });
    this.#closed = new Promise((resolve) => {
      this.#onClosed = resolve;
    });
    this.#connection = network.connect({
      ...address,
      limits: {
        maxFrameBytes: 200 << 20,
        budget: { maxBytes: 400 << 20, usedBytes: 0 },
      },
      handler: {
        onOpen: (connection) => {
          // Effectively disables flow control.
          network.setCredits(connection, 1_000_000);
          this.#onOpen?.();
        },
        onFrames: (frames) => this.#onFrames(frames),
        onClose: (_connection, reason) => {
          this.closeReason = reason;
          // A failed connect closes without opening, and `open` must still resolve.
          this.#onOpen?.();
          this.#onClosed?.();
          for (const { reject } of this.#pending.values()) reject(new Error(`connection closed: ${reason}`));
          this.#pending.clear();
        },
        onDrain() {},
      },
    });
  }

  /** Resolves when the connection is established or has failed. */
  open(): Promise<void> {
    return this.#opened;
  }

  /** Resolves when the connection is closed. */
  waitForClose(): Promise<void> {
    return this.#closed;
  }

  /** Sends a request and returns the decoded response. Rejects if the connection closes first. */
  async call<Q extends MessageSpec, R extends MessageSpec>(
    api: TestApi<Q, R>,
    version: number,
    body: InputOf<Q>,
    clientId = 'test',
  ): Promise<MessageOf<R>> {
    const frame = await this.exchange(api, version, body, clientId);
    const start = responseBodyStart(api, version, frame, 0, frame.length);
    return codecOf(api.response, version).decode(frame, start, frame.length);
  }

  /** Like `call`, but returns the raw response frame. */
  exchange<Q extends MessageSpec, R extends MessageSpec>(
    api: TestApi<Q, R>,
    version: number,
    body: InputOf<Q>,
    clientId = 'test',
  ): Promise<Buffer> {
    const correlationId = this.#nextCorrelationId++;
    const response = this.expectResponse(correlationId);
    this.#network.send(
      this.#connection,
      encodeRequest(api, version, correlationId, clientId, body).map((part) => Buffer.from(part as Buffer)),
    );
    return response;
  }

  /** Sends a request without waiting for a response. */
  sendOneWay<Q extends MessageSpec>(request: Q, version: number, body: InputOf<Q>): void {
    const parts = encodeRequest({ request }, version, this.#nextCorrelationId++, 'test', body);
    this.#network.send(
      this.#connection,
      parts.map((part) => Buffer.from(part as Buffer)),
    );
  }

  sendRaw(bytes: Buffer): void {
    this.#network.send(this.#connection, [bytes]);
  }

  /** Waits for the response frame with the given correlation ID. */
  expectResponse(correlationId: number): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      if (this.closeReason !== null) reject(new Error(`connection closed: ${this.closeReason}`));
      else this.#pending.set(correlationId, { resolve, reject });
    });
  }

  /** While false, responses stay in the socket. */
  setReading(isReading: boolean): void {
    this.#network.setCredits(this.#connection, isReading ? 1_000_000 : 0);
  }

  close(): void {
    this.#network.close(this.#connection, 'now');
  }

  /** Returns the highest version that the API's schema defines. */
  static latestVersion(apiKey: number): number {
    return apiByKey(apiKey)?.maxVersion ?? -1;
  }

  #onFrames(frames: FrameTable): void {
    for (let i = 0; i < frames.count; i++) {
      const frame = frames.retain(i);
      const correlationId = readCorrelationId(frame, 0, frame.length);
      this.receivedCorrelationIds.push(correlationId);
      this.#pending.get(correlationId)?.resolve(frame);
      this.#pending.delete(correlationId);
    }
  }
}
