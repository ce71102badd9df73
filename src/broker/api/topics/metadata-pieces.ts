/** Incremental encoding of Metadata responses that are too large for one event loop iteration. */
import type { Steps } from '../../../base/steps.ts';
import { TopicImage } from '../../../metadata/topics-image.ts';
import { responseHead } from '../../../protocol/headers.ts';
import { MetadataResponse } from '../../../protocol/messages/metadata.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { elementSpec, SplitEncoding } from '../../../protocol/split-encoding.ts';
import { GatheredParts } from '../../../server/gathered-parts.ts';

/** Maximum topics and partitions to describe and encode before yielding; about a millisecond of work. */
export const MAX_PARTITIONS_AT_ONCE = 500;

const WHOLE = new SplitEncoding(MetadataResponse, 'topics');
const TOPIC = new SplitEncoding(elementSpec(MetadataResponse, 'topics'), 'partitions');

type Response = InputOf<typeof MetadataResponse>;
type TopicAnswer = Response['topics'][number];

export interface LargeAnswer {
  /** The response without its topics. */
  readonly envelope: Response;
  readonly version: number;
  readonly correlationId: number;
  /** Existing topics, and error responses for the rest. */
  readonly items: readonly (TopicImage | TopicAnswer)[];
  /** Describes a topic with the partitions in `[from, end)`. */
  readonly describe: (topic: TopicImage, from: number, end: number) => TopicAnswer;
  readonly isCancelled: () => boolean;
}

/** Encodes the complete response frame. Returns null if the request was cancelled. */
export function* encodeInSteps(answer: LargeAnswer): Steps<Buffer[] | null> {
  const { envelope, version, correlationId, items } = answer;
  const parts = new GatheredParts();
  parts.add(WHOLE.head(version, envelope, items.length));
  let sinceBreak = 0;
  for (const item of items) {
    if (item instanceof TopicImage && item.partitionCount > MAX_PARTITIONS_AT_ONCE) {
      yield* encodeLargeTopic(answer, item, parts);
      if (answer.isCancelled()) return null;
    } else if (item instanceof TopicImage) {
      parts.add(WHOLE.elements(version, [answer.describe(item, 0, item.partitionCount)]));
      sinceBreak += item.partitionCount;
    } else {
      parts.add(WHOLE.elements(version, [item]));
    }
    if (++sinceBreak < MAX_PARTITIONS_AT_ONCE) continue;
    sinceBreak = 0;
    yield;
    if (answer.isCancelled()) return null;
  }
  parts.add(WHOLE.tail(version, envelope));
  const body = parts.finish();
  const bodyBytes = body.reduce((sum, { length }) => sum + length, 0);
  return [responseHead({ response: MetadataResponse }, version, correlationId, bodyBytes), ...body];
}

function* encodeLargeTopic(answer: LargeAnswer, topic: TopicImage, parts: GatheredParts): Steps<void> {
  const { version, describe } = answer;
  const named = describe(topic, 0, 0);
  const { partitionCount } = topic;
  parts.add(TOPIC.head(version, named, partitionCount));
  for (let from = 0; from < partitionCount; from += MAX_PARTITIONS_AT_ONCE) {
    const end = Math.min(from + MAX_PARTITIONS_AT_ONCE, partitionCount);
    parts.add(TOPIC.elements(version, describe(topic, from, end).partitions));
    yield;
    if (answer.isCancelled()) return;
  }
  parts.add(TOPIC.tail(version, named));
}
