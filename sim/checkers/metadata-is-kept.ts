import type { Uuid } from '../../src/base/uuid.ts';
import { ConfigResourceType } from '../../src/metadata/configurations-image.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { describeChange, type MetadataChange } from '../cluster/cluster-events.ts';
import type { SimulationEvent } from '../events.ts';
import { type Checker, Violation } from './checker.ts';

interface Fact {
  readonly change: MetadataChange;
  /** Every image at or above this offset must contain the change. */
  readonly sinceOffset: number;
}

/**
 * An acknowledged metadata change is in every later image on every node. The active controller publishes a
 * change before acknowledging it, so the change is at or below the highest offset seen on any node by then. A
 * topic may disappear as soon as a client has requested its deletion.
 */
export class MetadataIsKept implements Checker {
  readonly invariant = 'an acknowledged metadata change is in every later image';
  readonly #facts = new Map<Uuid, Fact[]>();
  readonly #mayBeGone = new Set<Uuid>();
  /** Offsets already checked. One image per offset is enough because they are all equal. */
  readonly #seen = new Set<number>();
  #newest: MetadataImage | null = null;

  on(event: SimulationEvent): void {
    if (event.kind === 'change-asked' && event.change.type === 'delete')
      this.#mayBeGone.add(event.change.topicId);
    else if (event.kind === 'change-acknowledged') this.#acknowledged(event.change);
    else if (event.kind === 'image') this.#look(event.image, event.node);
  }

  #acknowledged(change: MetadataChange): void {
    const { topicId } = change;
    const image = this.#newest;
    const fact = { change, sinceOffset: image?.provenance.offset ?? 0 };
    // A deletion supersedes all earlier changes to the topic.
    const facts = change.type === 'delete' ? [] : (this.#facts.get(topicId) ?? []);
    facts.push(fact);
    this.#facts.set(topicId, facts);
    if (image !== null) this.#check(fact, image, 'the latest image');
  }

  #look(image: MetadataImage, node: string): void {
    const { offset } = image.provenance;
    if (this.#seen.has(offset)) return;
    this.#seen.add(offset);
    if (offset > (this.#newest?.provenance.offset ?? -1)) this.#newest = image;
    for (const facts of this.#facts.values())
      for (const fact of facts) if (fact.sinceOffset <= offset) this.#check(fact, image, node);
  }

  #check({ change, sinceOffset }: Fact, image: MetadataImage, where: string): void {
    if (hasChange(image, change, this.#mayBeGone.has(change.topicId))) return;
    throw new Violation(
      this.invariant,
      `${where} at offset ${image.provenance.offset} is missing a change acknowledged at offset ` +
        `${sinceOffset}: ${describeChange(change)}`,
    );
  }
}

/**
 * Whether the image reflects the change.
 * @param mayBeDeleted whether a client has requested deletion of the topic
 */
export function hasChange(image: MetadataImage, change: MetadataChange, mayBeGone: boolean): boolean {
  const topic = image.topics.byId(change.topicId);
  if (change.type === 'delete') return topic === undefined;
  if (topic === undefined) return mayBeGone;
  switch (change.type) {
    case 'create':
      return topic.name === change.name && topic.partitionCount >= change.partitions;
    case 'partitions':
      return topic.partitionCount >= change.count;
    case 'config':
      return image.configs.of(ConfigResourceType.TOPIC, topic.name).get(change.key) === change.value;
  }
}
