import { errorName } from '../../src/base/errors.ts';

/** A partition, formatted as `topic-partition`. */
type PartitionName = string;

export type Verdict = 'accept' | 'release' | 'reject' | 'renew';

/** A record batch as a client decoded it. */
export interface SeenBatch {
  readonly offset: number;
  readonly endOffset: number;
  readonly crc: number;
}

/** A record in the log at the end of a run. Transaction markers are not records. */
export interface LoggedRecord {
  readonly offset: number;
  readonly key: string;
  readonly timeMs: number;
  readonly isAborted: boolean;
}

/** One request of a member to a partition leader. */
export interface ShareCall {
  /** Names the member and the broker. */
  readonly link: string;
  /** Differs for each share session of a link. */
  readonly session: number;
  readonly sentMs: number;
}

/** What the members of a share group observe. Times are monotonic. */
export type ShareEvent =
  | {
      readonly kind: 'share-acquired';
      readonly call: ShareCall;
      readonly partition: PartitionName;
      readonly atMs: number;
      /** The leader's epoch, or null if it changed while the request was in flight. */
      readonly leaderEpoch: number | null;
      /** The delivery count of each acquired offset. */
      readonly offsets: ReadonlyMap<number, number>;
      readonly batches: readonly SeenBatch[];
    }
  /** Emitted with the outcome `sent`, and again when the request completes. */
  | {
      readonly kind: 'share-acknowledgement';
      readonly call: ShareCall;
      readonly partition: PartitionName;
      readonly atMs: number;
      readonly outcome: 'sent' | 'confirmed' | 'refused' | 'unknown';
      readonly verdicts: ReadonlyMap<number, Verdict>;
    }
  /** The broker found the request's session, or opened it. */
  | { readonly kind: 'share-session-alive'; readonly call: ShareCall; readonly atMs: number }
  /** A fetch may have acquired records unseen: its response was lost, or took longer than a lock lasts. */
  | { readonly kind: 'share-fetch-lost'; readonly call: ShareCall; readonly partition: PartitionName }
  | {
      readonly kind: 'share-error';
      readonly member: string;
      readonly source: 'heartbeat' | 'session' | 'fetch' | 'acknowledgement';
      readonly errorCode: number;
    }
  /** From DescribeShareGroupOffsets. */
  | {
      readonly kind: 'share-start-offset';
      readonly partition: PartitionName;
      readonly offset: number;
      readonly atMs: number;
    }
  /** The partition's log and its dead letters, after the lag has reached 0. */
  | {
      readonly kind: 'share-audit';
      readonly partition: PartitionName;
      readonly batches: readonly SeenBatch[];
      readonly records: readonly LoggedRecord[];
      readonly deadLetters: readonly { readonly offset: number; readonly key: string | null }[];
    };

/** Formats an event as a trace line. */
export function describeShareEvent(event: ShareEvent): string {
  switch (event.kind) {
    case 'share-acquired':
      return `${event.call.link} acquired ${event.partition} in epoch ${event.leaderEpoch}: ${ranges(event.offsets)}`;
    case 'share-acknowledgement':
      return `${event.call.link} acknowledgement ${event.outcome}, ${event.partition}: ${ranges(event.verdicts)}`;
    case 'share-session-alive':
      return `${event.call.link} is in session ${event.call.session}`;
    case 'share-fetch-lost':
      return `${event.call.link} lost a fetch from ${event.partition}`;
    case 'share-error':
      return `${event.member} got ${event.source} error ${errorName(event.errorCode)}`;
    case 'share-start-offset':
      return `the group's start offset in ${event.partition} is ${event.offset}`;
    case 'share-audit':
      return `audit ${event.partition}: ${event.records.length} records, ${event.deadLetters.length} dead letters`;
  }
}

/** Merges consecutive offsets that have the same value. The offsets must be in ascending order. */
export function toRanges<T>(values: ReadonlyMap<number, T>): { first: number; last: number; value: T }[] {
  const merged: { first: number; last: number; value: T }[] = [];
  for (const [offset, value] of values) {
    const previous = merged.at(-1);
    if (previous?.last === offset - 1 && previous.value === value) previous.last = offset;
    else merged.push({ first: offset, last: offset, value });
  }
  return merged;
}

function ranges(values: ReadonlyMap<number, number | string>): string {
  return toRanges(values)
    .map(({ first, last, value }) => `${first}-${last}#${value}`)
    .join(' ');
}
