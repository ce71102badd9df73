import type { Compute } from '../../io/compute.ts';
import { ApiError } from '../http/api-error.ts';
import type { StreamPosition } from './messages.ts';

/** Lets a repeated request continue a stream if it reproduces the bytes that were already sent. */
export class StreamProgress {
  position: StreamPosition = { sizeBytes: 0, crc: 0 };
  readonly #compute: Pick<Compute, 'crc32c'>;
  readonly #resumeAt: StreamPosition;

  constructor(compute: Pick<Compute, 'crc32c'>, resumeAt: StreamPosition) {
    this.#compute = compute;
    this.#resumeAt = resumeAt;
  }

  get isCatchingUp(): boolean {
    return this.position.sizeBytes < this.#resumeAt.sizeBytes;
  }

  /**
   * Returns the part of the next bytes that has not been sent.
   * @throws ApiError if the stream has changed
   */
  advance(bytes: Uint8Array): Uint8Array {
    const sentBytes = Math.max(0, this.#resumeAt.sizeBytes - this.position.sizeBytes);
    if (sentBytes > 0) this.#add(bytes.subarray(0, sentBytes));
    if (this.position.sizeBytes === this.#resumeAt.sizeBytes && this.position.crc !== this.#resumeAt.crc)
      throw streamChanged();
    const unsent = bytes.subarray(sentBytes);
    this.#add(unsent);
    return unsent;
  }

  /** @throws ApiError if the stream is shorter than what was sent */
  end(): void {
    if (this.isCatchingUp) throw streamChanged();
  }

  #add({ buffer, byteOffset, length }: Uint8Array): void {
    this.position = {
      sizeBytes: this.position.sizeBytes + length,
      crc: this.#compute.crc32c(Buffer.from(buffer, byteOffset, length), 0, length, this.position.crc),
    };
  }
}

function streamChanged(): ApiError {
  return new ApiError(
    503,
    'WORKER_FAILED',
    'The response cannot be resumed, because its records have changed',
  );
}
