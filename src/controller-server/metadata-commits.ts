import { assert } from '../base/assert.ts';
import { ErrorCode } from '../base/errors.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';

/** Maximum number of requests waiting for a commit. Further requests are rejected. */
export const MAX_WAITING_ANSWERS = 10_000;

/** Called once, with `NONE` when the awaited offset is committed or with the error that ended the wait. */
export type CommitCallback = (errorCode: ErrorCode) => void;

/** Holds images and responses until the metadata log has committed the records that they depend on. */
export class MetadataCommits {
  /** Exclusive. */
  committedEndOffset = 0;
  #publications: { readonly endOffset: number; readonly publication: MetadataPublication }[] = [];
  #answers: { readonly endOffset: number; readonly done: CommitCallback }[] = [];
  readonly #publish: (publication: MetadataPublication) => void;

  constructor(publish: (publication: MetadataPublication) => void) {
    this.#publish = publish;
  }

  /** Whether a response is waiting for an offset that is already committed. */
  get hasDueAnswer(): boolean {
    const [first] = this.#answers;
    return first !== undefined && first.endOffset <= this.committedEndOffset;
  }

  /** Whether new requests should be rejected. */
  get isFull(): boolean {
    return this.#answers.length >= MAX_WAITING_ANSWERS;
  }

  /**
   * Publishes an image once `endOffset` (exclusive) is committed. Offsets must not decrease between calls.
   */
  addPublication(endOffset: number, publication: MetadataPublication): void {
    assert(endOffset > this.committedEndOffset, 'cannot add a publication at or below the committed offset');
    this.#publications.push({ endOffset, publication });
  }

  /** Calls `done` once `endOffset` (exclusive) is committed. Offsets must not decrease between calls. */
  addAnswer(endOffset: number, done: CommitCallback): void {
    const last = this.#answers.at(-1);
    assert(last === undefined || last.endOffset <= endOffset, 'responses must be added in offset order');
    this.#answers.push({ endOffset, done });
  }

  /** Advances the committed end offset. Images are published before responses are sent. */
  commit(endOffset: number): void {
    assert(endOffset >= this.committedEndOffset, 'the committed end offset must not decrease');
    this.committedEndOffset = endOffset;
    const due = this.#publications.filter((entry) => entry.endOffset <= endOffset);
    this.#publications = this.#publications.slice(due.length);
    for (const { publication } of due) this.#publish(publication);
    this.answerDue();
  }

  /** Completes the responses whose offset is committed. */
  answerDue(): void {
    const count = this.#answers.findIndex(({ endOffset }) => endOffset > this.committedEndOffset);
    for (const { done } of this.#answers.splice(0, count < 0 ? this.#answers.length : count)) {
      done(ErrorCode.NONE);
    }
  }

  /**
   * Drops all pending entries after a loss of leadership. Returns the callbacks, which the caller must fail.
   */
  abandon(): CommitCallback[] {
    this.#publications = [];
    return this.#answers.splice(0).map(({ done }) => done);
  }
}
