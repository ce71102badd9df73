/** Incremental encoding of Metadata responses that are too large for one event loop iteration. */
import type { Steps } from '../../../base/steps.ts';
import { TopicImage } from '../../../metadata/topics/topics-image.ts';
import { encodeResponseHeader } from '../../../protocol/headers.ts';
import { MetadataResponse } from '../../../protocol/messages/metadata.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { elementSpec, SplitEncoder } from '../../../protocol/split-encoder.ts';
import { ChunkCoalescer } from '../../../server/chunk-coalescer.ts';

/** Maximum topics and partitions to describe and encode before yielding; about a millisecond of work. */
export const MAX_PARTITIONS_PER_STEP = 500;

const RESPONSE_ENCODING = new SplitEncoder(MetadataResponse, 'topics');
const TOPIC_ENCODING = new SplitEncoder(elementSpec(MetadataResponse, 'topics'), 'partitions');

type Response = InputOf<typeof MetadataResponse>;
type TopicResponse = Response['topics'][number];

export interface LargeMetadataResponse {
  /** The response without its topics. */
  readonly baseResponse: Response;
  readonly version: number;
  readonly correlationId: number;
  /** Existing topics, and error responses for the rest. */
  readonly items: readonly (TopicImage | TopicResponse)[];
  /** Describes a topic with the partitions in `[from, end)`. */
  readonly describe: (topic: TopicImage, from: number, end: number) => TopicResponse;
  readonly isCancelled: () => boolean;
}

/** Encodes the complete response frame. Returns null if the request was cancelled. */
export function* encodeInSteps(response: LargeMetadataResponse): Steps<Buffer[] | null> {
  const { baseResponse, version, correlationId, items } = response;
  const parts = new ChunkCoalescer();
  parts.add(RESPONSE_ENCODING.head(version, baseResponse, items.length));
  let countSinceYield = 0;
  for (const item of items) {
    if (item instanceof TopicImage && item.partitionCount > MAX_PARTITIONS_PER_STEP) {
      yield* encodeLargeTopic(response, item, parts);
      if (response.isCancelled()) return null;
    } else if (item instanceof TopicImage) {
      parts.add(RESPONSE_ENCODING.elements(version, [response.describe(item, 0, item.partitionCount)]));
      countSinceYield += item.partitionCount;
    } else {
      parts.add(RESPONSE_ENCODING.elements(version, [item]));
    }
    if (++countSinceYield < MAX_PARTITIONS_PER_STEP) continue;
    countSinceYield = 0;
    yield;
    if (response.isCancelled()) return null;
  }
  parts.add(RESPONSE_ENCODING.tail(version, baseResponse));
  const body = parts.finish();
  const bodyBytes = body.reduce((sum, { length }) => sum + length, 0);
  return [encodeResponseHeader({ response: MetadataResponse }, version, correlationId, bodyBytes), ...body];
}

function* encodeLargeTopic(
  response: LargeMetadataResponse,
  topic: TopicImage,
  parts: ChunkCoalescer,
): Steps<void> {
  const { version, describe } = response;
  const topicHeader = describe(topic, 0, 0);
  const { partitionCount } = topic;
  parts.add(TOPIC_ENCODING.head(version, topicHeader, partitionCount));
  for (let from = 0; from < partitionCount; from += MAX_PARTITIONS_PER_STEP) {
    const end = Math.min(from + MAX_PARTITIONS_PER_STEP, partitionCount);
    parts.add(TOPIC_ENCODING.elements(version, describe(topic, from, end).partitions));
    yield;
    if (response.isCancelled()) return;
  }
  parts.add(TOPIC_ENCODING.tail(version, topicHeader));
}
