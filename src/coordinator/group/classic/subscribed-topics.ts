import { finishSteps, type Steps } from '../../../base/steps.ts';
import { codecOf } from '../../../protocol/codec.ts';
import { ConsumerProtocolSubscription } from '../../../protocol/messages/consumer-protocol-subscription.ts';
import { ProtocolError } from '../../../protocol/protocol-error.ts';

/** Number of topics decoded per step, about a millisecond of work. */
const TOPICS_A_STEP = 2000;
/**
 * Number of encoded topic lists cached to avoid decoding duplicates. Most groups have one distinct list, or
 * two during a rolling upgrade of their consumers.
 */
const KNOWN_LISTS = 8;
/** Size of the version prefix of an embedded subscription (docs/formats.md §19). */
const VERSION_BYTES = 2;

/**
 * The topics that a classic group's consumers subscribe to, parsed from their JoinGroup metadata. The
 * metadata can be megabytes, so it is parsed incrementally unless a caller needs the topics sooner.
 */
export class SubscribedTopics {
  #reading: Steps<ReadonlySet<string> | null> | null;
  #topics: ReadonlySet<string> | null = null;

  /** @param metadata each member's metadata for the group's selected protocol */
  constructor(metadata: readonly Buffer[]) {
    this.#reading = readTopics(metadata);
  }

  /** Runs one parsing step. Returns true when parsing is complete. */
  advance(): boolean {
    const step = this.#reading?.next();
    if (step?.done !== true) return this.#reading === null;
    this.#reading = null;
    this.#topics = step.value;
    return true;
  }

  /** The union of all members' topics; null if any member's metadata is malformed. */
  get topics(): ReadonlySet<string> | null {
    if (this.#reading !== null) this.#topics = finishSteps(this.#reading);
    this.#reading = null;
    return this.#topics;
  }
}

/** Decodes every subscription as version 0, which is a prefix of all later versions. */
function* readTopics(metadata: readonly Buffer[]): Steps<ReadonlySet<string> | null> {
  const topics = new Set<string>();
  const known: Buffer[] = [];
  let left = TOPICS_A_STEP;
  for (const bytes of metadata) {
    if (known.some((list) => beginsWith(bytes, list))) {
      left--;
    } else {
      const read = decodeTopics(bytes);
      if (read === null) return null;
      for (const topic of read) topics.add(topic);
      left -= 1 + read.length;
      if (known.length === KNOWN_LISTS) known.shift();
      known.push(listOf(bytes));
    }
    if (left > 0) continue;
    left = TOPICS_A_STEP;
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

/** Returns the encoded topic list of a valid subscription. */
function listOf(bytes: Buffer): Buffer {
  let end = VERSION_BYTES + 4;
  for (let left = bytes.readInt32BE(VERSION_BYTES); left > 0; left--) end += 2 + bytes.readInt16BE(end);
  return bytes.subarray(VERSION_BYTES, end);
}

/** True if the subscription is valid and contains exactly this encoded topic list. */
function beginsWith(bytes: Buffer, list: Buffer): boolean {
  const userData = VERSION_BYTES + list.length;
  if (bytes.length < userData + 4 || !bytes.subarray(VERSION_BYTES, userData).equals(list)) return false;
  const length = bytes.readInt32BE(userData);
  return length >= -1 && userData + 4 + Math.max(length, 0) <= bytes.length;
}
