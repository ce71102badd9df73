/** ListOffsets with a tagged field through which periodic samplers avoid reads from remote storage. */
import { ListOffsetsRequest } from '../messages/list-offsets.ts';
import { bool, message, type MessageOf } from '../schema.ts';

/** Far above the tags that Kafka assigns. Kafka and earlier releases ignore it. */
const ESTIMATE_TAG = 16_000;

export const OffsetEstimatesRequest = message(ListOffsetsRequest, () => ({
  ...ListOffsetsRequest.fields(),
  /** A lookup that ends in a remote segment returns the segment's last offset and largest timestamp. */
  estimatesRemote: bool('6+', { tag: ESTIMATE_TAG, default: false, ignorable: true }),
}));
export type OffsetEstimatesRequest = MessageOf<typeof OffsetEstimatesRequest>;
