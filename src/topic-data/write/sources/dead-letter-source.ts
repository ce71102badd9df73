/** Returns dead letters to the topics that their headers name. */
import { ClientError } from '../../../client/client-error.ts';
import { isSystemTopic } from '../destination.ts';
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
  const destination = replay.to === undefined ? null : await context.destinations.require(replay.to);
  const source = await openRange(reader, context, {
    selection: replay.selection,
    // The chosen destination may be the one that the headers name.
    route: ['dead-letters'],
    to: destination === null ? undefined : [destination.topic, destination.topicId],
    followsSource: replay.to !== replay.topic,
    newConverter() {
      const router = new DeadLetterRouter(replay, context);
      return (letter) => router.convert(letter);
    },
  });
  return { ...source, mayRefuse: destination !== null && context.options.force !== true };
}

/** Where a dead letter returns to. */
export interface Route {
  readonly topic: string;
  /** With the source's partition, and without the dead-letter headers. */
  readonly record: StoredRecord;
  /** Whether `record` was read from the source instead of the dead letter. */
  readonly isOriginal: boolean;
  readonly partitioning: 'keep' | 'key';
  readonly warnings: readonly string[];
}

export class DeadLetterRouter {
  readonly #replay: Pick<DeadLetterReplay, 'topic' | 'to'>;
  readonly #context: SourceContext;
  readonly #originals: OriginalRecords;
  readonly #seen = new Set<string>();

  constructor(replay: Pick<DeadLetterReplay, 'topic' | 'to'>, context: SourceContext) {
    this.#replay = replay;
    this.#context = context;
    this.#originals = new OriginalRecords(context);
  }

  async convert(letter: StoredRecord): Promise<Conversion> {
    const route = await this.route(letter);
    if ('skipReason' in route) return route;
    const { topic, partitioning, warnings } = route;
    const record = toOutgoingRecord(route.record, topic);
    const destination = await this.#context.destinations.find(topic);
    // Such a record fails instead of being skipped, so that resuming retries it.
    if (destination instanceof ClientError) return { record };
    // A dead letter that returns to its source was there before, whatever its encoding.
    if (this.#replay.to !== undefined) {
      const source = { topic: this.#replay.topic, headers: letter.headers };
      await this.#context.requireSchema(record, source, letter);
    }
    return {
      record: this.#context.place(record, destination, { partitioning, timestamps: 'now' }),
      warnings,
    };
  }

  async route(letter: StoredRecord): Promise<Route | { readonly skipReason: string }> {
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
    const found = await this.#context.destinations.find(topic);
    const destination = found instanceof ClientError ? null : found;
    if (destination?.isInternal === true && to === undefined)
      return { skipReason: `The source is the internal topic ${topic}` };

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

    const partition = origin?.partition ?? null;
    const isSource = topic === origin?.topic;
    const hasPartition = partition !== null && partition < (destination?.partitionCount ?? 0);
    if (isSource && !hasPartition && this.#context.options.partitioning === undefined)
      warnings.push('The source partition is unknown or missing, so the record is partitioned by key');
    const isOriginal = restored !== letter;
    const headers = isOriginal ? restored.headers : stripDeadLetterHeaders(letter.headers);
    const record = { ...restored, partition: partition ?? letter.partition, headers };
    return { topic, record, isOriginal, partitioning: isSource && hasPartition ? 'keep' : 'key', warnings };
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
      if (this.#replay.to !== undefined) return original;
      return (
        `${prefix} Nor does it show whether ${origin.topic} was recreated or truncated since; if it was not, ` +
        'choose it as the destination'
      );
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
    if (typeof original === 'string' && !isNamedAfterOrigin)
      return "neither the original record nor the dead-letter topic's name confirms that";
    // Spring reserializes records.
    if (isDifferent) warnings.push(`The record differs from its original in ${origin.topic}`);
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
