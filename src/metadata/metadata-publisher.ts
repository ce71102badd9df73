import type { MetadataDelta } from './metadata-delta.ts';
import type { MetadataImage } from './metadata-image.ts';

/**
 * Receives committed metadata in log order without gaps. The first delta starts from the empty image, and
 * each later one from the image of the previous call.
 */
export interface MetadataPublisher {
  /** Called with the new image and the already applied delta that produced it. Must not throw. */
  onMetadata(delta: MetadataDelta, image: MetadataImage): void;
}
