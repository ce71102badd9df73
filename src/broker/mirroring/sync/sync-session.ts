import { type ErrorCode, errorName } from '../../../base/errors.ts';
import { isOperationalError } from '../../../base/printable.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type { TimerHandle } from '../../../io/clock.ts';
import { BucketCatalog } from '../../../mirroring/bucket/bucket-catalog.ts';
import { ClusterCatalog } from '../../../mirroring/catalog/cluster-catalog.ts';
import { blocker } from '../../../mirroring/catalog/problems.ts';
import {
  type SourceCatalog,
  SourceError,
  type SourceTopic,
  type SourceTopics,
} from '../../../mirroring/source-catalog.ts';
import type { BrokerCommand } from '../../../protocol/mirrors/mirror-commands.ts';
import type { MirrorProblem, MirrorProgress } from '../../../protocol/mirrors/mirror-status.ts';
import type { MirrorContext } from '../mirror-context.ts';
import type { MirrorPeers } from '../requests/mirror-peers.ts';
import type { MirroredTopic, MirroredTopics } from './mirrored-topics.ts';

const PROGRESS_TIMEOUT_MS = 3000;

type Unaddressed<Command> = Command extends unknown ? Omit<Command, 'mirror' | 'salt'> : never;

export interface CommandResult {
  readonly errorCode: ErrorCode;
  readonly message: string;
}

export interface MatchedTopics {
  /** The topics that are still the ones that the mirror attached. */
  readonly matches: ReadonlyMap<MirroredTopic, SourceTopic>;
  readonly problems: readonly MirrorProblem[];
}

class ClosedError extends Error {
  readonly code = 'MIRROR_SYNC_CLOSED';
}

/**
 * The source connection and the timers of one cutover request, or of one period in which a broker is
 * responsible for a mirror. Once it is closed, its operations reject, which ends the tasks that use it.
 */
export class SyncSession {
  readonly context: MirrorContext;
  readonly topics: MirroredTopics;
  readonly #peers: MirrorPeers;
  readonly #timers = new Map<TimerHandle, () => void>();
  #catalog: SourceCatalog | null = null;
  #isClosed = false;

  constructor(context: MirrorContext, peers: MirrorPeers, topics: MirroredTopics) {
    this.context = context;
    this.#peers = peers;
    this.topics = topics;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isBucket(): boolean {
    return this.context.settings.source.kind === 'bucket';
  }

  get nowMs(): number {
    return this.context.ports.clock.monotonicMs();
  }

  get peers(): MirrorPeers {
    this.#requireOpen();
    return this.#peers;
  }

  /** @throws SourceError */
  get catalog(): SourceCatalog {
    this.#requireOpen();
    this.#catalog ??= this.#openCatalog();
    return this.#catalog;
  }

  /** Null for a bucket. */
  get cluster(): ClusterCatalog | null {
    const { catalog } = this;
    return catalog instanceof ClusterCatalog ? catalog : null;
  }

  submit(command: Unaddressed<BrokerCommand>): Promise<CommandResult> {
    const { name: mirror, salt } = this.context.definition;
    return new Promise((resolve) => {
      this.#requireOpen();
      this.context.submit({ ...command, mirror, salt }, (errorCode, message) =>
        resolve({ errorCode, message: message ?? errorName(errorCode) }),
      );
    });
  }

  /** Ends early if the session is closed. */
  async sleep(durationMs: number): Promise<void> {
    await this.within(durationMs, new Promise<never>(() => {}));
  }

  /** Resolves with null after the timeout, or when the session is closed. `work` is not canceled. */
  async within<T>(timeoutMs: number, work: Promise<T>): Promise<T | null> {
    if (this.#isClosed) return await Promise.race([Promise.resolve(null), work]);
    const { clock } = this.context.ports;
    const { promise, resolve } = Promise.withResolvers<null>();
    const expire = (): void => resolve(null);
    const timer = clock.schedule(this.nowMs + timeoutMs, expire);
    this.#timers.set(timer, expire);
    try {
      return await Promise.race([work, promise]);
    } finally {
      if (this.#timers.delete(timer)) clock.cancel(timer);
    }
  }

  /** By topic and partition, with holes where the leader did not report. */
  async progress(topics: Iterable<MirroredTopic>): Promise<Map<string, (MirrorProgress | undefined)[]>> {
    const images = new Map(Array.from(topics, (topic) => [topic.topic, this.topics.imageOf(topic)]));
    const byTopic = new Map(Array.from(images.keys(), (name): [string, MirrorProgress[]] => [name, []]));
    const leaders = new Set<number>();
    for (const image of images.values()) image?.partitions.forEach(({ leader }) => leaders.add(leader));
    leaders.delete(-1);
    const collect = async (leader: number): Promise<void> => {
      const request = this.peers.progress(leader, this.context.definition.name).catch(asOperationalError);
      const reports = await this.within(PROGRESS_TIMEOUT_MS, request);
      for (const report of Array.isArray(reports) ? reports : []) {
        const { topic, partition } = report;
        if (images.get(topic)?.partition(partition)?.leader === leader)
          (byTopic.get(topic) as MirrorProgress[])[partition] = report;
      }
    };
    await Promise.all(Array.from(leaders, collect));
    return byTopic;
  }

  /** Call this after reading offsets, which name their topics but do not identify them. */
  async identify(topics: readonly MirroredTopic[]): Promise<MatchedTopics> {
    const { cluster, context } = this;
    if (cluster !== null) return this.match(topics, await cluster.identify(topics.map(({ topic }) => topic)));
    // A narrower selection would evict the other topics' manifests from the bucket's cache.
    const isSelected = (name: string): boolean =>
      this.topics.get(name) !== undefined || context.settings.includesTopic(name);
    return this.match(topics, await this.catalog.topics(isSelected));
  }

  isOtherCluster({ clusterId }: SourceTopics): boolean {
    const expected = this.context.definition.sourceClusterId;
    return clusterId !== expected && !(this.isBucket && (clusterId === '' || expected === ''));
  }

  /** The problems include those of the listing. */
  match(topics: readonly MirroredTopic[], listing: SourceTopics): MatchedTopics {
    const matches = new Map<MirroredTopic, SourceTopic>();
    if (this.isOtherCluster(listing)) {
      const message =
        `The source is now cluster ${listing.clusterId} instead of ${this.context.definition.sourceClusterId}, ` +
        "so nothing is copied. Correct the source's address, or fail over.";
      return { matches, problems: [blocker('source-cluster-changed', null, message)] };
    }
    const sources = new Map(listing.topics.map((source) => [source.name, source]));
    const explained = new Set(listing.problems.map(({ topic }) => topic));
    const problems = [...listing.problems];
    for (const topic of topics) {
      const source = sources.get(topic.topic);
      if (source !== undefined && !isRecreated(topic, source)) matches.set(topic, source);
      else if (source !== undefined) problems.push(recreatedProblem(topic));
      else if (!explained.has(topic.topic)) problems.push(deletedProblem(topic));
    }
    return { matches, problems };
  }

  /** Describes the failure of a task. */
  problemOf(error: unknown): MirrorProblem {
    if (error instanceof SourceError) return blocker('source-unavailable', null, error.message);
    if (!(error instanceof Error && isOperationalError(error))) {
      const mirror = this.context.definition.name;
      this.context.logger.warn('Mirror synchronization failed', {
        event: 'mirror.sync_failed',
        mirror,
        error,
      });
    }
    return blocker('destination-unavailable', null, error instanceof Error ? error.message : String(error));
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const [timer, expire] of this.#timers) {
      this.context.ports.clock.cancel(timer);
      expire();
    }
    this.#timers.clear();
    this.#catalog?.close();
  }

  #requireOpen(): void {
    if (this.#isClosed) throw new ClosedError('The mirror was changed, or the broker is shutting down.');
  }

  #openCatalog(): SourceCatalog {
    const { ports, definition, metadataCache } = this.context;
    try {
      const access = this.context.openSource();
      if (access.kind === 'cluster') return new ClusterCatalog(ports, access.options);
      return new BucketCatalog({
        ports,
        store: access.store,
        keyPrefix: access.keyPrefix,
        backupId: definition.sourceClusterId,
        isLocalTopic: (topicId) => metadataCache.image.topics.byId(topicId) !== undefined,
      });
    } catch (error) {
      throw new SourceError(`Cannot connect to the source: ${asOperationalError(error).message}`);
    }
  }
}

/** Rethrows a programming error. */
export function asOperationalError(error: unknown): Error {
  if (error instanceof Error && isOperationalError(error)) return error;
  throw error;
}

/** A source that is being upgraded to Kafka 2.8 may or may not report an ID. */
function isRecreated({ sourceTopicId }: MirroredTopic, { topicId }: SourceTopic): boolean {
  return sourceTopicId !== topicId && sourceTopicId !== ZERO_UUID && topicId !== ZERO_UUID;
}

function recreatedProblem({ topic }: MirroredTopic): MirrorProblem {
  const message =
    `Topic ${topic} was recreated on the source, so its configs and group offsets are no longer copied. ` +
    'Fail it over to keep this copy, or delete it here to mirror the new topic.';
  return blocker('source-recreated', topic, message);
}

function deletedProblem({ topic }: MirroredTopic): MirrorProblem {
  const message =
    `Topic ${topic} was deleted on the source, or the mirror may no longer describe it. ` +
    'This copy is kept: fail it over, or delete it here.';
  return blocker('source-deleted', topic, message);
}
