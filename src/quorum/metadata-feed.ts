import { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';

/**
 * The first few publications are retained and replayed to publishers that subscribe shortly after startup.
 */
const MAX_KEPT = 8;

/** Delivers committed metadata to subscribers. */
export class MetadataFeed {
  readonly #subscribers: MetadataPublisher[] = [];
  #newest: MetadataPublication | null = null;
  /**
   * All publications since the empty image, or null once there have been more than
   * `MAX_RETAINED_PUBLICATIONS`.
   */
  #kept: MetadataPublication[] | null = [];

  /** See `MetadataSource.subscribe`. */
  subscribe(publisher: MetadataPublisher): void {
    this.#subscribers.push(publisher);
    if (this.#newest === null) return;
    if (this.#kept !== null) {
      for (const { delta, image } of this.#kept) publisher.onMetadata(delta, image);
      return;
    }
    const { image } = this.#newest;
    const delta = MetadataDelta.fromNothing(image);
    delta.apply(image.provenance);
    publisher.onMetadata(delta, image);
  }

  /** Notifies subscribers in subscription order. */
  publish(publication: MetadataPublication): void {
    this.#newest = publication;
    if (this.#kept !== null && this.#kept.push(publication) > MAX_KEPT) this.#kept = null;
    // Iterate over a copy: a subscriber added by a callback already receives this publication from
    // `subscribe`.
    const subscribers = this.#subscribers.slice();
    for (const subscriber of subscribers) {
      subscriber.onMetadata(publication.delta, publication.image);
    }
  }
}
