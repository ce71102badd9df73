import { ErrorCode } from '../../../base/errors.ts';
import type { Uuid } from '../../../base/uuid.ts';
import { type CoordinatorResult, writeResult } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import type { Draft } from '../modern/draft.ts';
import { ShareGroup } from './share-group.ts';
import { groupEpochRecord, storedTopicsRecord } from './share-records.ts';
import { type StoredTopic, withoutPartitions, withoutTopics, withPartitions } from './stored-topics.ts';

/** A start offset that the partition leader resolves with `share.auto.offset.reset`. */
export const UNINITIALIZED_OFFSET = -1;
const MAX_DELETED_GROUPS = 100;

export interface ChangedTopic extends StoredTopic {
  /** The start offset of each partition. Empty for a deletion. */
  readonly startOffsets: readonly number[];
}

/** A request for the share coordinators. The broker sends it and reports the result to `complete`. */
export interface StateChange {
  readonly kind: 'initialize' | 'delete';
  readonly groupId: string;
  readonly stateEpoch: number;
  readonly topics: readonly ChangedTopic[];
}

/**
 * Tracks the creation and deletion of share partition state. A change is recorded in the group before it is
 * sent, so that no state is orphaned, and again when it has succeeded. A group has one change in flight at a
 * time. Each initialization has a higher state epoch than the last, so a delayed duplicate is fenced and
 * cannot reset a partition that is in use.
 */
export class StateChanges {
  readonly #state: GroupState;
  readonly #inFlight = new Map<string, { readonly change: StateChange; readonly startedMs: number }>();
  /** The last epochs of recently deleted groups, oldest first. A leader may still hold their state. */
  readonly #deletedEpochs = new Map<string, number>();
  /** The highest epoch that has been evicted from `#deletedEpochs`. */
  #evictedEpoch = 0;

  constructor(state: GroupState) {
    this.#state = state;
  }

  /** Ensures that the state epochs of a later group with the same id do not restart. */
  onGroupDeleted({ groupId, groupEpoch }: ShareGroup): void {
    this.#deletedEpochs.set(groupId, Math.max(groupEpoch, this.#deletedEpochs.get(groupId) ?? 0));
    for (const [oldestId, epoch] of this.#deletedEpochs) {
      if (this.#deletedEpochs.size <= MAX_DELETED_GROUPS) break;
      this.#deletedEpochs.delete(oldestId);
      this.#evictedEpoch = Math.max(this.#evictedEpoch, epoch);
    }
  }

  isBusy(groupId: string): boolean {
    const startedMs = this.#inFlight.get(groupId)?.startedMs ?? -Infinity;
    const retryMs = this.#state.config.broker().get('group.share.initialize.retry.interval.ms');
    return this.#state.context.nowMs - startedMs < retryMs;
  }

  /** Returns the partitions of the subscribed topics that have no state yet. */
  uninitialized(group: ShareGroup): ChangedTopic[] {
    const { topics } = this.#state.metadata();
    const missing: ChangedTopic[] = [];
    for (const topicName of group.data.subscribedTopics.keys()) {
      const topic = topics.byName(topicName);
      if (topic === undefined) continue;
      const initialized = group.data.storedTopics.initialized.get(topic.id)?.partitions ?? [];
      if (initialized.length >= topic.partitionCount) continue;
      const known = new Set(initialized);
      const partitions = [...Array(topic.partitionCount).keys()].filter((index) => !known.has(index));
      // A partition that is added to a topic in use is read from its start, so that no record is skipped.
      const startOffset = known.size > 0 ? 0 : UNINITIALIZED_OFFSET;
      missing.push({
        topicId: topic.id,
        topicName,
        partitions,
        startOffsets: partitions.map(() => startOffset),
      });
    }
    return missing;
  }

  /** @param usedEpoch the group epoch before the draft, which an earlier initialization may have used */
  initialize(draft: Draft<ShareGroup>, topics: readonly ChangedTopic[], usedEpoch: number): StateChange {
    const { groupId, groupEpoch, metadataHash, storedTopics } = draft.group.data;
    const lastEpoch = Math.max(usedEpoch, this.#deletedEpochs.get(groupId) ?? 0, this.#evictedEpoch);
    if (groupEpoch <= lastEpoch) draft.push(groupEpochRecord(groupId, lastEpoch + 1, metadataHash));
    draft.push(
      storedTopicsRecord(groupId, {
        initializing: withPartitions(storedTopics.initializing, topics),
        initialized: storedTopics.initialized,
        deleting: withoutTopics(storedTopics.deleting, idsOf(topics)),
      }),
    );
    return this.#start({ kind: 'initialize', groupId, stateEpoch: draft.group.groupEpoch, topics });
  }

  delete(draft: Draft<ShareGroup>, topicIds: readonly Uuid[]): StateChange {
    const { groupId, groupEpoch, storedTopics } = draft.group.data;
    const { initializing, initialized, deleting } = storedTopics;
    const topics = topicIds.map((topicId): ChangedTopic => {
      const { topicName } = (initialized.get(topicId) ??
        initializing.get(topicId) ??
        deleting.get(topicId)) as StoredTopic;
      // An interrupted deletion has not recorded its partitions.
      const count = deleting.has(topicId)
        ? (this.#state.metadata().topics.byId(topicId)?.partitionCount ?? 0)
        : 0;
      const partitions = new Set([
        ...(initialized.get(topicId)?.partitions ?? []),
        ...(initializing.get(topicId)?.partitions ?? []),
        ...Array(count).keys(),
      ]);
      return { topicId, topicName, partitions: [...partitions], startOffsets: [] };
    });
    draft.push(
      storedTopicsRecord(groupId, {
        initializing: withoutTopics(initializing, topicIds),
        initialized: withoutTopics(initialized, topicIds),
        deleting: withPartitions(deleting, topics),
      }),
    );
    return this.#start({ kind: 'delete', groupId, stateEpoch: groupEpoch, topics });
  }

  /**
   * Returns the result of an operation that may have started a change. The change is dropped if the write
   * fails.
   */
  result<R>(draft: Draft<ShareGroup>, change: StateChange | null, response: R): CoordinatorResult<R> {
    const result = writeResult(draft.records, response);
    if (change === null) return result;
    const onSettled = (errorCode: ErrorCode): void => {
      if (errorCode !== ErrorCode.NONE) this.#end(change);
    };
    return { ...result, onSettled };
  }

  /**
   * Records the topics for which a change has succeeded. The others are retried by the next heartbeat or by
   * the client. The response is false if the change has been superseded.
   */
  complete(change: StateChange, succeeded: ReadonlySet<Uuid>): CoordinatorResult<boolean> {
    const group = this.#state.groups.get(change.groupId);
    if (!this.#end(change) || !(group instanceof ShareGroup)) return writeResult([], false);
    const stored = group.data.storedTopics;
    // A topic that has been deleted in the meantime is in neither list.
    const pending = change.kind === 'delete' ? stored.deleting : stored.initializing;
    const topics = change.topics.filter(({ topicId }) => succeeded.has(topicId) && pending.has(topicId));
    if (topics.length === 0) return writeResult([], true);
    const next =
      change.kind === 'delete'
        ? { ...stored, deleting: withoutTopics(stored.deleting, idsOf(topics)) }
        : {
            ...stored,
            initializing: withoutPartitions(stored.initializing, topics),
            initialized: withPartitions(stored.initialized, topics),
          };
    return writeResult([storedTopicsRecord(change.groupId, next)], true);
  }

  #start(change: StateChange): StateChange {
    this.#inFlight.set(change.groupId, { change, startedMs: this.#state.context.nowMs });
    return change;
  }

  #end(change: StateChange): boolean {
    return this.#inFlight.get(change.groupId)?.change === change && this.#inFlight.delete(change.groupId);
  }
}

function idsOf(topics: readonly StoredTopic[]): Uuid[] {
  return topics.map(({ topicId }) => topicId);
}
