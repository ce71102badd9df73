import { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';

/**
 * The first few publications are retained and replayed to publishers that subscribe shortly after startup.
 */
const MAX_RETAINED_PUBLICATIONS = 8;

/** Delivers committed metadata to subscribers. */
export class MetadataFeed {
  readonly #subscribers: MetadataPublisher[] = [];
  #latest: MetadataPublication | null = null;
  /**
   * All publications since the empty image, or null once there have been more than
   * `MAX_RETAINED_PUBLICATIONS`.
   */
  #retained: MetadataPublication[] | null = [];

  /**
   * Adds a subscriber and immediately brings it up to date, either by replaying the retained publications or
   * with one delta from the empty image.
   */
  subscribe(publisher: MetadataPublisher): void {
    this.#subscribers.push(publisher);
    if (this.#latest === null) return;
    if (this.#retained !== null) {
      for (const { delta, image } of this.#retained) publisher.onMetadata(delta, image);
      return;
    }
    const { image } = this.#latest;
    const delta = MetadataDelta.fromEmpty(image);
    delta.apply(image.provenance);
    publisher.onMetadata(delta, image);
  }

  /** Notifies subscribers in subscription order. */
  publish(publication: MetadataPublication): void {
    this.#latest = publication;
    if (this.#retained !== null && this.#retained.push(publication) > MAX_RETAINED_PUBLICATIONS)
      this.#retained = null;
    // Iterate over a copy: a subscriber added by a callback already receives this publication from
    // `subscribe`.
    const subscribers = this.#subscribers.slice();
    for (const subscriber of subscribers) {
      subscriber.onMetadata(publication.delta, publication.image);
    }
  }
}
