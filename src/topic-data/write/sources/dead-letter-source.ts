/** Returns dead letters to the topics that their headers name. */
import { ClientError } from '../../../client/client-error.ts';
import { isSystemTopic } from '../replay/destinations.ts';
import type { Conversion, ReplaySource } from '../replay/source.ts';
import type { SourceContext } from './context.ts';
import { type DeadLetterOrigin, findOrigins, stripDeadLetterHeaders } from './dead-letter-headers.ts';
import { OriginalRecords } from './original-records.ts';
import { openRange, type Selection } from './range-source.ts';
import { type StoredRecord, toOutgoingRecord } from './stored-record.ts';

export interface DeadLetterReplay {
  readonly kind: 'dead-letters';
  readonly topic: string;
  readonly selection: Selection;
  /** Replaces the topics that the headers name. */
  readonly to?: string | undefined;
}

const TOPIC_NAME = /^[\w.-]{1,249}$/;
/** Spring's default suffixes, `-dlt` and `.DLT`, and their common variants. */
const DEAD_LETTER_TOPIC = /^(.+)[._-]dl[tq]$/i;
/** Duplicates are detected among this many dead letters. */
const MAX_TRACKED_ORIGINS = 20_000;
/** How far a producer's clock may be ahead of the broker's. */
const MAX_CLOCK_SKEW_MS = 60_000;

export async function openDeadLetters(
  replay: DeadLetterReplay,
  context: SourceContext,
): Promise<ReplaySource> {
  const reader = await context.openReader(replay.topic);
  if (replay.to !== undefined) await context.destinations.require(replay.to);
  return await openRange(reader, replay.selection, context, () => {
    const router = new DeadLetterRouter(replay, context);
    return (letter) => router.convert(letter);
  });
}

class DeadLetterRouter {
  readonly #replay: DeadLetterReplay;
  readonly #context: SourceContext;
  readonly #originals: OriginalRecords;
  readonly #seen = new Set<string>();

  constructor(replay: DeadLetterReplay, context: SourceContext) {
    this.#replay = replay;
    this.#context = context;
    this.#originals = new OriginalRecords(context);
  }

  async convert(letter: StoredRecord): Promise<Conversion> {
    const { to } = this.#replay;
    const origins = findOrigins(letter.headers);
    const origin = origins.find((each) => each.topic === to) ?? origins.at(-1) ?? null;
    const topic = to ?? origin?.topic;
    if (topic === undefined) return { skipReason: 'No header names the source topic' };
    if (!TOPIC_NAME.test(origin?.topic ?? topic))
      return { skipReason: 'The header of the source topic is not a valid topic name' };
    if (to === undefined && origins.length > 1)
      return {
        skipReason: `The headers name several source topics, the last being ${topic}; choose a destination`,
      };
    // Any producer to the dead-letter topic can set these headers.
    if (origin !== null && isSystemTopic(origin.topic))
      return { skipReason: `The source is the internal topic ${origin.topic}` };
    if (to === undefined && topic === this.#replay.topic)
      return { skipReason: 'The source is the dead-letter topic itself' };

    const warnings: string[] = [];
    const restored =
      origin?.convention === 'share-group' ? await this.#restore(letter, origin, warnings) : letter;
    if (typeof restored === 'string') return { skipReason: restored };
    if (to === undefined && origin?.convention === 'spring') {
      const conflict = await this.#checkSpringOrigin(letter, origin, warnings);
      if (conflict !== null)
        return { skipReason: `The headers name ${topic}, but ${conflict}; choose a destination` };
    }
    if (origin !== null && this.#isDuplicate(origin))
      warnings.push('An earlier dead letter has the same source offset; both are written');

    const { destinations, options } = this.#context;
    const found = await destinations.find(topic);
    // Such a record fails instead of being skipped, so that resuming retries it.
    if (found instanceof ClientError) return { record: { ...restored, topic } };
    if (found.isInternal && to === undefined)
      return { skipReason: `The source is the internal topic ${topic}` };
    const partition = origin?.partition ?? null;
    const hasPartition = partition !== null && partition < found.partitionCount;
    const keepsPartition = (options.partitioning ?? (topic === origin?.topic ? 'keep' : 'key')) === 'keep';
    if (keepsPartition && !hasPartition)
      warnings.push('The source partition is unknown or missing, so the record is partitioned by key');
    const record = toOutgoingRecord(
      {
        ...restored,
        partition: partition ?? letter.partition,
        headers: restored === letter ? stripDeadLetterHeaders(letter.headers) : restored.headers,
      },
      found,
      {
        partitioning: keepsPartition && hasPartition ? 'keep' : 'key',
        timestamps: options.timestamps ?? 'now',
      },
    );
    return { record, warnings };
  }

  /**
   * A share group's dead letter never has the original's headers, and may lack its key and value, so the
   * original is preferred. Returns a string if neither can be replayed.
   */
  async #restore(
    letter: StoredRecord,
    origin: DeadLetterOrigin,
    warnings: string[],
  ): Promise<StoredRecord | string> {
    const original = await this.#originals.find(origin);
    if (letter.key === null && letter.value === null) {
      const prefix = 'The dead letter has no copy of the record.';
      if (typeof original === 'string') return `${prefix} ${original}`;
      if (origin.topicId !== null && origin.leaderEpoch !== null) return original;
      if (original.timestampMs > letter.timestampMs + MAX_CLOCK_SKEW_MS)
        return `${prefix} The record at its source offset is newer, so the topic may have been recreated`;
      warnings.push(
        `The dead letter has no copy and no topic ID or leader epoch; if ${origin.topic} was recreated or ` +
          'truncated, another record is written',
      );
      return original;
    }
    if (typeof original !== 'string' && hasSameContent(original, letter)) return original;
    warnings.push('The original record is unavailable, so its copy is written without headers');
    return letter;
  }

  /**
   * Without `appendOriginalHeaders`, Spring keeps headers that were forwarded from another record. Returns
   * what contradicts them, or null.
   */
  async #checkSpringOrigin(
    letter: StoredRecord,
    origin: DeadLetterOrigin,
    warnings: string[],
  ): Promise<string | null> {
    const named = DEAD_LETTER_TOPIC.exec(this.#replay.topic)?.[1];
    const isNamedAfterOrigin = named === origin.topic;
    if (named !== undefined && !isNamedAfterOrigin) {
      const exists = !((await this.#context.destinations.find(named)) instanceof ClientError);
      if (exists) return `the dead-letter topic is named after ${named}`;
    }
    const original = await this.#originals.find(origin);
    const isDifferent = typeof original !== 'string' && !hasSameContent(original, letter);
    if (isDifferent && !isNamedAfterOrigin) return 'the record at that offset is different';
    // Neither result is proof: Spring reserializes records, and an application may forward one unchanged.
    if (isDifferent)
      warnings.push(`The original in ${origin.topic} differs; it was reserialized, or the headers are stale`);
    else if (!isNamedAfterOrigin || typeof original === 'string')
      warnings.push(`Check that ${origin.topic} is the source, because Spring can keep forwarded headers`);
    return null;
  }

  #isDuplicate({ topic, partition, offset }: DeadLetterOrigin): boolean {
    if (partition === null || offset === null) return false;
    const id = `${topic}/${partition}/${offset}`;
    if (this.#seen.has(id)) return true;
    if (this.#seen.size >= MAX_TRACKED_ORIGINS) this.#seen.clear();
    this.#seen.add(id);
    return false;
  }
}

function hasSameContent(a: StoredRecord, b: StoredRecord): boolean {
  return isEqual(a.key, b.key) && isEqual(a.value, b.value);
}

function isEqual(a: Buffer | null, b: Buffer | null): boolean {
  return a === null || b === null ? a === b : a.equals(b);
}
