import { assert } from '../base/assert.ts';
import type { Steps } from '../base/steps.ts';
import type { MetadataImage, MetadataProvenance } from '../metadata/metadata-image.ts';
import { type LoaderState, MetadataLoader, type MetadataPublication } from '../metadata/metadata-loader.ts';
import type { MetadataRecord } from '../metadata/metadata-record.ts';
import type { MetadataReplayer } from './metadata-replay.ts';

/** The replay target of a follower, which must also be able to jump to a snapshot. */
export interface FollowerReplayer extends MetadataReplayer {
  /**
   * Replaces the state with `image`, which must be newer than the last released state. Discards unreleased
   * changes.
   */
  loadSnapshot(image: MetadataImage): Steps<MetadataPublication>;
}

/** The metadata state of an observer: only the image, without the indexes that a controller needs. */
export class MetadataReplica implements FollowerReplayer {
  readonly #loader = new MetadataLoader();
  /** The state at the last `release`, which is the only rollback target. */
  #released: LoaderState = this.#loader.state;

  get nextOffset(): number {
    return this.#loader.image.provenance.offset + 1;
  }

  replay(record: MetadataRecord, offset: number): void {
    this.#loader.replay(record, offset);
  }

  *completeBatchInSteps(provenance: MetadataProvenance): Steps<MetadataPublication> {
    return yield* this.#loader.completeInSteps(provenance);
  }

  *loadSnapshot(image: MetadataImage): Steps<MetadataPublication> {
    this.#loader.restore(this.#released);
    yield* this.#loader.replaySnapshot(image);
    return yield* this.completeBatchInSteps(image.provenance);
  }

  /** Marks all completed batches as published. They can no longer be rolled back. */
  release(): void {
    this.#released = this.#loader.state;
  }

  /** Only supports rolling back to the last released state. */
  rollbackTo(offset: number): void {
    assert(
      offset === this.#released.image.provenance.offset,
      'a metadata replica can only roll back to the published offset',
    );
    this.#loader.restore(this.#released);
  }
}
