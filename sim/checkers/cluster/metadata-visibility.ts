import type { MetadataImage } from '../../../src/metadata/metadata-image.ts';
import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';
import { hasChange } from './metadata-durability.ts';

/**
 * A broker that acknowledges a metadata change already has it in its own image, so the client can rely on it
 * in its next request. Checked only after healing, because during faults the broker may time out waiting for
 * the change.
 */
export class MetadataVisibilityChecker implements Checker {
  readonly invariant = 'a broker applies a metadata change before acknowledging it';
  readonly #images = new Map<string, MetadataImage>();
  readonly #deletionRequested = new Set<string>();
  #isHealed = false;

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'healed') this.#isHealed = true;
    else if (event.kind === 'image') this.#images.set(event.node, event.image);
    else if (event.kind === 'change-request' && event.change.type === 'delete')
      this.#deletionRequested.add(event.change.topicId);
    else if (event.kind === 'change-acknowledged' && this.#isHealed) {
      const { broker, change } = event;
      const image = this.#images.get(broker);
      if (image === undefined || !hasChange(image, change, this.#deletionRequested.has(change.topicId)))
        throw new Violation(
          this.invariant,
          `${broker} is at offset ${image?.provenance.offset ?? -1} and has not applied the ` +
            `${change.type} change for topic ${change.topicId}`,
        );
    }
  }
}
