import { appendItem } from '../../base/append-item.ts';
import { assert } from '../../base/assert.ts';

export interface GatedPipeline {
  /** Called when the pipeline may write its reserved appends. */
  onUncorked(): void;
}

/**
 * Defers the writes of all logs while the requests of one network poll are handled, so that several appends
 * to a log can be coalesced into one write. Shared by all logs of a `LogManager`.
 */
export class AppendGate {
  #depth = 0;
  #pipelines: GatedPipeline[] = [];

  get isCorked(): boolean {
    return this.#depth > 0;
  }

  /** Defers writes until the matching `uncork`. Calls may nest. */
  cork(): void {
    this.#depth++;
  }

  /** Undoes one `cork`. The outermost call resumes the pipelines in the order in which they were enqueued. */
  uncork(): void {
    assert(this.#depth > 0, 'uncork requires a matching cork');
    if (--this.#depth > 0) return;
    const pipelines = this.#pipelines;
    this.#pipelines = [];
    for (const pipeline of pipelines) pipeline.onUncorked();
  }

  /** Registers a pipeline to be notified once, on uncork. The caller must not enqueue it twice. */
  enqueue(pipeline: GatedPipeline): void {
    this.#pipelines = appendItem(this.#pipelines, pipeline);
  }
}
