import type { Uuid } from '../../../src/base/uuid.ts';
import { ConfigResourceType } from '../../../src/metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../../src/metadata/metadata-image.ts';
import { describeChange, type MetadataChange } from '../../cluster/cluster-events.ts';
import type { SimulationEvent } from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

interface AcknowledgedChange {
  readonly change: MetadataChange;
  /** Every image at or above this offset must contain the change. */
  readonly sinceOffset: number;
}

/**
 * An acknowledged metadata change is in every later image on every node. The active controller publishes a
 * change before acknowledging it, so the change is at or below the highest offset seen on any node by then. A
 * topic may disappear as soon as a client has requested its deletion.
 */
export class MetadataDurabilityChecker implements Checker {
  readonly invariant = 'an acknowledged metadata change is in every later image';
  readonly #changesByTopic = new Map<Uuid, AcknowledgedChange[]>();
  readonly #deletionRequested = new Set<Uuid>();
  /** Offsets already checked. One image per offset is enough because they are all equal. */
  readonly #checkedOffsets = new Set<number>();
  #latestImage: MetadataImage | null = null;

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'change-request' && event.change.type === 'delete')
      this.#deletionRequested.add(event.change.topicId);
    else if (event.kind === 'change-acknowledged') this.#onAcknowledged(event.change);
    else if (event.kind === 'image') this.#onImage(event.image, event.node);
  }

  #onAcknowledged(change: MetadataChange): void {
    const { topicId } = change;
    const image = this.#latestImage;
    const entry = { change, sinceOffset: image?.provenance.offset ?? 0 };
    // A deletion supersedes all earlier changes to the topic.
    const entries = change.type === 'delete' ? [] : (this.#changesByTopic.get(topicId) ?? []);
    entries.push(entry);
    this.#changesByTopic.set(topicId, entries);
    if (image !== null) this.#check(entry, image, 'the latest image');
  }

  #onImage(image: MetadataImage, node: string): void {
    const { offset } = image.provenance;
    if (this.#checkedOffsets.has(offset)) return;
    this.#checkedOffsets.add(offset);
    if (offset > (this.#latestImage?.provenance.offset ?? -1)) this.#latestImage = image;
    for (const entries of this.#changesByTopic.values())
      for (const entry of entries) if (entry.sinceOffset <= offset) this.#check(entry, image, node);
  }

  #check({ change, sinceOffset }: AcknowledgedChange, image: MetadataImage, source: string): void {
    if (hasChange(image, change, this.#deletionRequested.has(change.topicId))) return;
    throw new Violation(
      this.invariant,
      `${source} at offset ${image.provenance.offset} is missing a change acknowledged at offset ` +
        `${sinceOffset}: ${describeChange(change)}`,
    );
  }
}

/**
 * Whether the image reflects the change.
 * @param isDeletionRequested whether a client has requested deletion of the topic, in which case the topic
 * may be absent
 */
export function hasChange(
  image: MetadataImage,
  change: MetadataChange,
  isDeletionRequested: boolean,
): boolean {
  const topic = image.topics.byId(change.topicId);
  if (change.type === 'delete') return topic === undefined;
  if (topic === undefined) return isDeletionRequested;
  switch (change.type) {
    case 'create':
      return topic.name === change.name && topic.partitionCount >= change.partitions;
    case 'partitions':
      return topic.partitionCount >= change.count;
    case 'config':
      return image.configs.of(ConfigResourceType.TOPIC, topic.name).get(change.key) === change.value;
  }
}
