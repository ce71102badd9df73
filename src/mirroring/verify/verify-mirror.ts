import { isOperationalError } from '../../base/printable.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import type { MirrorSettings } from '../../config/mirror/mirror-settings.ts';
import type { Compute } from '../../io/compute.ts';
import {
  isWritablePhase,
  type OffsetRange,
  type SkippedOffsets,
} from '../../protocol/mirrors/mirror-state.ts';
import type { MirrorDescription, MirrorTopicDescription } from '../../protocol/mirrors/mirror-status.ts';
import { isBlocker } from '../catalog/problems.ts';
import { sourceProducerId } from '../copy/source-batches.ts';
import { SourceError, type SourceTopic } from '../source-catalog.ts';
import {
  type ComparedLog,
  compareLogs,
  type ComparisonResult,
  emptyResult,
  type Inconclusive,
} from './compare-logs.ts';
import { forEachConcurrently } from './for-each-concurrently.ts';
import { contains } from './log-cursor.ts';
import type { LogReader } from './log-reader.ts';
import type { ReadableSide } from './readable-side.ts';

export interface VerifyOptions {
  readonly compute: Compute;
  readonly mirror: MirrorDescription;
  readonly settings: MirrorSettings;
  /** Null selects the mirror's topics, and those of the source that it should have. */
  readonly topics: readonly string[] | null;
  readonly source: ReadableSide;
  readonly destination: ReadableSide;
  readonly onRead?: (topic: string, partition: number, offset: number) => void;
}

/** `verified`, or why a partition's `tombstones-unchecked` warning remains. */
export type GapVerdict = 'verified' | 'failed' | 'not-caught-up' | Inconclusive;

export interface PartitionVerification extends ComparisonResult {
  readonly topic: string;
  readonly partition: number;
  /** Null if the partition has no such warning. */
  gaps: GapVerdict | null;
}

export interface Verification {
  readonly verdict: 'identical' | 'different' | 'incomplete';
  readonly partitions: readonly PartitionVerification[];
  /** What could not be compared, and why. */
  readonly errors: readonly string[];
}

type OpenLog = ComparedLog & { close(): void };

interface TopicPair {
  readonly state: MirrorTopicDescription;
  readonly original: SourceTopic;
  readonly copy: SourceTopic;
}

/** Each holds one of a `BucketSource`'s downloads, so this must stay below their limit. */
const MAX_CONCURRENT_PARTITIONS = 4;
/** About 100 MB, so compacted partitions are compared one at a time. */
const MAX_KEYS = 250_000;

/** @throws SourceError if the topics of either side cannot be listed, or the source is another cluster */
export async function verifyMirror(options: VerifyOptions): Promise<Verification> {
  const { mirror, settings, topics } = options;
  const states = new Map(mirror.topics.map((state) => [state.name, state]));
  const isSelected = (name: string): boolean =>
    topics?.includes(name) ?? (states.has(name) || settings.includesTopic(name));
  const source = await options.source.catalog.topics(isSelected);
  if (mirror.sourceClusterId !== '' && source.clusterId !== mirror.sourceClusterId)
    throw new SourceError(
      `the source has cluster ID ${source.clusterId}, but the mirror copies ${mirror.sourceClusterId}`,
    );
  const originals = new Map(source.topics.map((topic) => [topic.name, topic]));
  const destination = await options.destination.catalog.topics(isSelected);
  const copies = new Map(destination.topics.map((topic) => [topic.name, topic]));
  const partitions: PartitionVerification[] = [];
  const errors = source.problems.filter(isBlocker).map(({ message }) => message);
  for (const name of [...new Set(topics ?? [...states.keys(), ...originals.keys()])].sort())
    await collectError(errors, name, () =>
      verifyTopic(options, pair(states.get(name), originals.get(name), copies.get(name)), partitions, errors),
    );
  if (partitions.length === 0 && errors.length === 0) errors.push('The mirror has no topics');
  if (partitions.some(({ differenceCount }) => differenceCount > 0))
    return { verdict: 'different', partitions, errors };
  const isVacuous =
    partitions.every(({ identicalCount }) => identicalCount === 0) &&
    partitions.some(({ uncompared }) => uncompared.length > 0);
  if (isVacuous) errors.push('The source and the destination have no records in common');
  return { verdict: errors.length > 0 ? 'incomplete' : 'identical', partitions, errors };
}

function pair(state?: MirrorTopicDescription, original?: SourceTopic, copy?: SourceTopic): TopicPair {
  if (state === undefined) throw new SourceError('the topic is not mirrored');
  if (original === undefined) throw new SourceError('the topic is deleted or hidden on the source');
  if (copy?.topicId !== state.topicId)
    throw new SourceError('the topic is deleted or hidden on the destination');
  if (state.sourceTopicId !== ZERO_UUID && state.sourceTopicId !== original.topicId)
    throw new SourceError('the topic was recreated on the source');
  return { state, original, copy };
}

async function verifyTopic(
  options: VerifyOptions,
  { state, original, copy }: TopicPair,
  partitions: PartitionVerification[],
  errors: string[],
): Promise<void> {
  const { compute, mirror, settings } = options;
  // In this order, because the source must have everything that the destination has.
  const copies = await openLogs(options, 'destination', copy);
  const originals = await openLogs(options, 'source', original);
  const isCompacted = [original, copy].some(({ configs }) =>
    configs?.get('cleanup.policy')?.includes('compact'),
  );
  const indexes = Array.from({ length: original.partitionCount }, (_, partition) => partition);
  await forEachConcurrently(indexes, isCompacted ? 1 : MAX_CONCURRENT_PARTITIONS, (partition) =>
    collectError(errors, `${state.name}-${partition}`, async () => {
      const [source, destination] = [originals.get(partition), copies.get(partition)];
      const {
        seal = null,
        stop = null,
        skipped = null,
        adoptedOffset = null,
        unverifiedMs = null,
        progress,
      } = state.partitions[partition] ?? {};
      const isWritable = isWritablePhase(state.phase);
      if (source === undefined) throw new SourceError('the partition is unavailable on the source');
      if (destination === undefined && partition < copy.partitionCount)
        throw new SourceError('the partition is unavailable on the destination');
      if (destination === undefined || (isWritable && seal === null))
        throw new SourceError('the partition is not mirrored');
      const gaps = unverifiedMs === null ? null : 'failed';
      const result: PartitionVerification = { topic: state.name, partition, ...emptyResult(), gaps };
      partitions.push(result);
      const comparison = {
        compute,
        source: skipped === null ? source : { ...source, read: tolerating(skipped, source.read) },
        destination,
        isCompacted,
        isWritable,
        skipped: skipped === null ? [] : rangesOf(skipped),
        sealOffset: isWritable || seal?.generation === state.generation ? (seal?.endOffset ?? null) : null,
        hasLocalRetention: isWritable || settings.retention === 'local',
        sourceProducerId: (id: number) => sourceProducerId(id, mirror.salt),
        adoptedOffset: adoptedOffset ?? 0,
        maxKeys: MAX_KEYS,
      };
      const inconclusive = await compareLogs(comparison, result).finally(() => source.close());
      if (stop !== null && !isWritable) throw new SourceError(`the partition has stopped (${stop.cause})`);
      if (state.phase === 'promoted' && result.uncompared.some(({ reason }) => reason === 'after-cutover'))
        throw new SourceError('the source has received records since the promotion');
      if (unverifiedMs === null || result.differenceCount > 0) return;
      // Until a later sync point, the leader records no further gaps. This state predates the comparison.
      const isCaughtUp = isWritable || (progress?.syncedMs ?? -Infinity) >= unverifiedMs;
      result.gaps = isCaughtUp ? (inconclusive ?? 'verified') : 'not-caught-up';
    }),
  );
}

/** An operator may have skipped offsets because their object is corrupt. */
function tolerating(skipped: SkippedOffsets, read: LogReader): LogReader {
  const ranges = rangesOf(skipped);
  const unlistedCount = ranges.reduce(
    (rest, { startOffset, endOffset }) => rest - (endOffset - startOffset),
    skipped.totalCount,
  );
  return (offset) =>
    read(offset).catch((error: unknown) => {
      if (!(error instanceof SourceError)) throw error;
      const range = ranges.find((each) => contains([each], offset));
      if (range !== undefined) return { missingEndOffset: range.endOffset };
      if (unlistedCount <= 0 || ranges.some(({ startOffset }) => startOffset <= offset)) throw error;
      throw new SourceError(
        `${error.message} (the mirror may have skipped it, but records only its last ${ranges.length} gaps)`,
      );
    });
}

function rangesOf(skipped: SkippedOffsets): OffsetRange[] {
  return [...skipped.earlier, skipped];
}

async function openLogs(
  options: VerifyOptions,
  side: 'source' | 'destination',
  topic: SourceTopic,
): Promise<Map<number, OpenLog>> {
  const nameSide = (error: Error): never => {
    throw isOperationalError(error) ? new SourceError(`on the ${side}: ${error.message}`) : error;
  };
  const logs = new Map<number, OpenLog>();
  for (const offsets of await options[side].offsets(topic).catch(nameSide)) {
    const reader = options[side].reader(topic, offsets.partition);
    logs.set(offsets.partition, {
      ...offsets,
      close: () => reader.close?.(),
      read(offset) {
        options.onRead?.(topic.name, offsets.partition, offset);
        return reader.read(offset).catch(nameSide);
      },
    });
  }
  return logs;
}

async function collectError(errors: string[], subject: string, action: () => Promise<void>): Promise<void> {
  try {
    await action();
  } catch (error) {
    if (!(error instanceof Error) || !isOperationalError(error)) throw error;
    errors.push(`${subject}: ${error.message}`);
  }
}
