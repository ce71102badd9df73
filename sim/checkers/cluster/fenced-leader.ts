import type { MetadataImage } from '../../../src/metadata/metadata-image.ts';
import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/** A partition has an unfenced leader or no leader. A cluster with a single broker is exempt. */
export class FencedLeaderChecker implements Checker {
  readonly invariant = 'a fenced broker is not a partition leader';
  #newestOffset = -1;

  onEvent(event: SimulationEvent): void {
    if (event.kind !== 'image') return;
    const { image, node } = event;
    // Check only an image that is newer than any seen so far, and exempt a cluster with a single broker.
    if (image.provenance.offset <= this.#newestOffset || image.cluster.brokers.size < 2) return;
    this.#newestOffset = image.provenance.offset;
    this.#checkImage(image, node);
  }

  #checkImage(image: MetadataImage, node: string): void {
    for (const topic of image.topics.all()) {
      for (const [partition, { leader }] of topic.partitions) {
        if (leader < 0 || image.cluster.isUnfenced(leader)) continue;
        throw new Violation(
          this.invariant,
          `fenced broker ${leader} leads ${topic.name}-${partition} in the image at offset ` +
            `${image.provenance.offset} on ${node}`,
        );
      }
    }
  }
}
