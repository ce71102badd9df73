import { finishSteps, type Steps } from '../../../base/steps.ts';
import { codecOf } from '../../../protocol/codec.ts';
import { ConsumerProtocolSubscription } from '../../../protocol/messages/consumer-protocol-subscription.ts';
import { ProtocolError } from '../../../protocol/protocol-error.ts';

/** Number of topics decoded per step, about a millisecond of work. */
const TOPICS_PER_STEP = 2000;
/**
 * Number of encoded topic lists cached to avoid decoding duplicates. Most groups have one distinct list, or
 * two during a rolling upgrade of their consumers.
 */
const MAX_CACHED_LISTS = 8;
/** Size of the version prefix of an embedded subscription (formats.md §13). */
const VERSION_BYTES = 2;

/**
 * The topics that a classic group's consumers subscribe to, parsed from their JoinGroup metadata. The
 * metadata can be megabytes, so it is parsed incrementally unless a caller needs the topics sooner.
 */
export class SubscribedTopics {
  #parser: Steps<ReadonlySet<string> | null> | null;
  #topics: ReadonlySet<string> | null = null;

  /** @param metadata each member's metadata for the group's selected protocol */
  constructor(metadata: readonly Buffer[]) {
    this.#parser = parseTopics(metadata);
  }

  /** Runs one parsing step. Returns true when parsing is complete. */
  advance(): boolean {
    const step = this.#parser?.next();
    if (step?.done !== true) return this.#parser === null;
    this.#parser = null;
    this.#topics = step.value;
    return true;
  }

  /** The union of all members' topics; null if any member's metadata is malformed. */
  get topics(): ReadonlySet<string> | null {
    if (this.#parser !== null) this.#topics = finishSteps(this.#parser);
    this.#parser = null;
    return this.#topics;
  }
}

/** Decodes every subscription as version 0, which is a prefix of all later versions. */
function* parseTopics(metadata: readonly Buffer[]): Steps<ReadonlySet<string> | null> {
  const topics = new Set<string>();
  const cachedLists: Buffer[] = [];
  let remaining = TOPICS_PER_STEP;
  for (const bytes of metadata) {
    if (cachedLists.some((list) => hasTopicList(bytes, list))) {
      remaining--;
    } else {
      const decoded = decodeTopics(bytes);
      if (decoded === null) return null;
      for (const topic of decoded) topics.add(topic);
      remaining -= 1 + decoded.length;
      if (cachedLists.length === MAX_CACHED_LISTS) cachedLists.shift();
      cachedLists.push(encodedTopicList(bytes));
    }
    if (remaining > 0) continue;
    remaining = TOPICS_PER_STEP;
    yield;
  }
  return topics;
}

function decodeTopics(bytes: Buffer): readonly string[] | null {
  if (bytes.length < VERSION_BYTES) return null;
  try {
    return codecOf(ConsumerProtocolSubscription, 0).decode(bytes, VERSION_BYTES).topics;
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}

/**
 * Returns the encoded topic list of a valid subscription: an int32 count, then each name with its int16
 * length.
 */
function encodedTopicList(bytes: Buffer): Buffer {
  let end = VERSION_BYTES + 4;
  for (let remaining = bytes.readInt32BE(VERSION_BYTES); remaining > 0; remaining--)
    end += 2 + bytes.readInt16BE(end);
  return bytes.subarray(VERSION_BYTES, end);
}

/** True if the subscription is valid and contains exactly this encoded topic list. */
function hasTopicList(bytes: Buffer, list: Buffer): boolean {
  const userDataPosition = VERSION_BYTES + list.length;
  if (bytes.length < userDataPosition + 4 || !bytes.subarray(VERSION_BYTES, userDataPosition).equals(list))
    return false;
  // The topics are followed by the user data, which has an int32 length of -1 if it is null.
  const length = bytes.readInt32BE(userDataPosition);
  return length >= -1 && userDataPosition + 4 + Math.max(length, 0) <= bytes.length;
}
