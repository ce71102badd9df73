import { once } from 'node:events';
import net from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { ErrorCode } from '../../src/base/errors.ts';
import type { Uuid } from '../../src/base/uuid.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../src/records/batch.ts';
import { fetchedPartition, fetchFrame } from '../requests.ts';

/** The default of `max.partition.fetch.bytes`. */
const FETCH_BYTES = 1 << 20;
const SIZE_PREFIX_BYTES = 4;
const MAX_EMPTY_RESPONSES = 60;

/**
 * Reads partition 0 with one fetch in flight, like the Java consumer, but parses only the batch headers. It
 * wraps around at `endOffset`, so it always reads the data that was used least recently.
 */
export class RemoteConsumer {
  readonly #topicId: Uuid;
  readonly #endOffset: number;
  readonly #socket: net.Socket;
  readonly #buffer = Buffer.allocUnsafe(2 * FETCH_BYTES);
  #receivedBytes = 0;
  #offset = 0;

  constructor(port: number, topicId: Uuid, endOffset: number) {
    this.#topicId = topicId;
    this.#endOffset = endOffset;
    const onread = {
      buffer: () => this.#buffer.subarray(this.#receivedBytes),
      callback: (lengthBytes: number) => this.#onRead(lengthBytes),
    };
    this.#socket = net.connect({ host: '127.0.0.1', port, noDelay: true, onread });
    this.#socket.on('end', () => this.#socket.destroy(new Error('the broker closed the connection')));
  }

  /** Reads up to the end offset, and returns the number of bytes. */
  readToEnd(): Promise<number> {
    return this.readUntil((bytes) => bytes > 0 && this.#offset === 0);
  }

  /** @throws Error on an error code or a gap in the offsets */
  async readUntil(isDone: (bytes: number) => boolean, bytesPerSecond = Infinity): Promise<number> {
    const startMs = performance.now();
    let bytes = 0;
    let emptyResponses = 0;
    while (!isDone(bytes)) {
      const fetchedBytes = await this.#fetch();
      emptyResponses = fetchedBytes === 0 ? emptyResponses + 1 : 0;
      if (emptyResponses > MAX_EMPTY_RESPONSES) throw new Error(`no records at offset ${this.#offset}`);
      bytes += fetchedBytes;
      const aheadMs = startMs + (1000 * bytes) / bytesPerSecond - performance.now();
      if (aheadMs > 0) await sleep(aheadMs);
    }
    return bytes;
  }

  close(): void {
    this.#socket.destroy();
  }

  /** Returns the size of the complete batches in the response. */
  async #fetch(): Promise<number> {
    this.#socket.write(
      fetchFrame({ topicId: this.#topicId, partition: 0, offset: this.#offset, maxBytes: FETCH_BYTES }),
    );
    const [response] = (await once(this.#socket, 'response')) as [Buffer];
    const { errorCode, records } = fetchedPartition(response);
    if (errorCode !== ErrorCode.NONE) throw new Error(`error code ${errorCode} at offset ${this.#offset}`);
    const batch = new BatchView();
    let position = 0;
    while (position + BATCH_HEADER_BYTES <= records.length) {
      batch.moveTo(records, position);
      if (position + batch.sizeBytes > records.length) break;
      if (batch.baseOffset !== this.#offset)
        throw new Error(`expected offset ${this.#offset}, but received ${batch.baseOffset}`);
      this.#offset = batch.endOffset;
      position += batch.sizeBytes;
    }
    if (this.#offset >= this.#endOffset) this.#offset = 0;
    return position;
  }

  #onRead(lengthBytes: number): boolean {
    const end = this.#receivedBytes + lengthBytes;
    const isComplete = end >= SIZE_PREFIX_BYTES && end === SIZE_PREFIX_BYTES + this.#buffer.readInt32BE(0);
    this.#receivedBytes = isComplete ? 0 : end;
    if (isComplete) this.#socket.emit('response', this.#buffer.subarray(0, end));
    return true;
  }
}
