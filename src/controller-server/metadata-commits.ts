import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';

/** Maximum number of callbacks waiting for a commit. While it is reached, new requests are rejected. */
export const MAX_PENDING_RESPONSES = 10_000;

/** Called once, with `NONE` when the awaited offset is committed or with the error that ended the wait. */
export type CommitCallback = (errorCode: ErrorCode) => void;

/** Holds images and responses until the metadata log has committed the records that they depend on. */
export class MetadataCommits {
  /** End offset of the committed part of the log (exclusive). */
  committedEndOffset = 0;
  #publications: { readonly endOffset: number; readonly publication: MetadataPublication }[] = [];
  #responses: { readonly endOffset: number; readonly done: CommitCallback }[] = [];
  readonly #publish: (publication: MetadataPublication) => void;

  constructor(publish: (publication: MetadataPublication) => void) {
    this.#publish = publish;
  }

  /** Whether a response is waiting for an offset that is already committed. */
  get hasReadyResponse(): boolean {
    const [first] = this.#responses;
    return first !== undefined && first.endOffset <= this.committedEndOffset;
  }

  /** Whether new requests should be rejected. */
  get isFull(): boolean {
    return this.#responses.length >= MAX_PENDING_RESPONSES;
  }

  /**
   * Publishes an image once `endOffset` (exclusive) is committed. Offsets must not decrease between calls.
   */
  addPublication(endOffset: number, publication: MetadataPublication): void {
    assert(endOffset > this.committedEndOffset, 'cannot add a publication at or below the committed offset');
    this.#publications.push({ endOffset, publication });
  }

  /**
   * Queues `done` until `endOffset` (exclusive) is committed. It is called by a later `commit` or
   * `completeReady`, even if the offset is already committed. Offsets must not decrease between calls.
   */
  awaitCommit(endOffset: number, done: CommitCallback): void {
    const last = this.#responses.at(-1);
    assert(last === undefined || last.endOffset <= endOffset, 'responses must be added in offset order');
    this.#responses.push({ endOffset, done });
  }

  /** Advances the committed end offset. Images are published before responses are sent. */
  commit(endOffset: number): void {
    assert(endOffset >= this.committedEndOffset, 'the committed end offset must not decrease');
    this.committedEndOffset = endOffset;
    const ready = this.#publications.filter((entry) => entry.endOffset <= endOffset);
    this.#publications = this.#publications.slice(ready.length);
    for (const { publication } of ready) this.#publish(publication);
    this.completeReady();
  }

  /** Completes the responses whose offset is committed. */
  completeReady(): void {
    const count = this.#responses.findIndex(({ endOffset }) => endOffset > this.committedEndOffset);
    for (const { done } of this.#responses.splice(0, count < 0 ? this.#responses.length : count)) {
      done(ErrorCode.NONE);
    }
  }

  /**
   * Drops all pending entries after a loss of leadership. Returns the callbacks, which the caller must fail.
   */
  abandon(): CommitCallback[] {
    this.#publications = [];
    return this.#responses.splice(0).map(({ done }) => done);
  }
}
