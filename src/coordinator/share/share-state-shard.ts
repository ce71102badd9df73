import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { TimelineMap } from '../../base/timeline/timeline.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { ExtendedSnapshotValue, ExtendedUpdateValue } from '../../protocol/extensions/share-state.ts';
import { ShareSnapshotKey } from '../../protocol/records/share-snapshot.ts';
import { ShareUpdateKey } from '../../protocol/records/share-update.ts';
import {
  type CoordinatorRecord,
  coordinatorRecord,
  RecordTypes,
  recordType,
} from '../runtime/coordinator-record.ts';
import {
  type CoordinatorResult,
  nonAtomicWriteResult,
  responseResult,
  writeResult,
} from '../runtime/coordinator-result.ts';
import type { Coordinator, ShardContext } from '../runtime/coordinator.ts';
import {
  coordinatorKey,
  type DeliveryState,
  MAX_EPOCH_HISTORY,
  type SharePartitionKey,
  type StateOperation,
  type StateResult,
  type StateWrite,
  type StoredState,
} from './share-state.ts';
import { combineBatches } from './state-batches.ts';

/** Type 0: the complete state of a share partition. Its tombstone deletes the state. */
const SHARE_SNAPSHOT = recordType(ShareSnapshotKey, ExtendedSnapshotValue, 0);
/** Type 1: a change since the last snapshot. */
const SHARE_UPDATE = recordType(ShareUpdateKey, ExtendedUpdateValue, 0);

/** The record types of `__share_group_state`. */
export const SHARE_STATE_RECORD_TYPES = new RecordTypes([SHARE_SNAPSHOT, SHARE_UPDATE]);

export interface ShareStateConfig {
  /** `share.coordinator.snapshot.update.records.per.snapshot`. */
  readonly updatesPerSnapshot: number;
  /** `share.coordinator.cold.partition.snapshot.interval.ms`. */
  readonly coldSnapshotIntervalMs: number;
}

export interface KeyedState extends StoredState {
  readonly key: SharePartitionKey;
}

interface Entry extends KeyedState {
  readonly snapshotEpoch: number;
  /** Offset of the latest snapshot. The partition's earlier records are redundant. */
  readonly snapshotOffset: number;
  readonly updatesSinceSnapshot: number;
  /** The two differ if the latest snapshot only repeats an idle partition's state. */
  readonly createTimestamp: number;
  readonly writeTimestamp: number;
}

const OK: StateResult = { errorCode: ErrorCode.NONE };
const NO_STATE: StateResult = {
  ...OK,
  startOffset: -1,
  deliveryCompleteCount: -1,
  leaderEpoch: 0,
  stateEpoch: 0,
};

const ENTRY_BYTES = 1000;

/**
 * The share coordinator for one partition of `__share_group_state`. The topic is not compacted, because
 * updates depend on the records before them. Instead, it is pruned up to the oldest snapshot still needed.
 */
export class ShareStateShard implements Coordinator {
  readonly #context: ShardContext;
  readonly #config: ShareStateConfig;
  readonly #metadata: () => MetadataImage;
  readonly #entries: TimelineMap<string, Entry>;

  constructor(context: ShardContext, config: ShareStateConfig, metadata: () => MetadataImage) {
    this.#context = context;
    this.#config = config;
    this.#metadata = metadata;
    this.#entries = context.timeline.createMap();
  }

  get memoryBytes(): number {
    return this.#entries.size * ENTRY_BYTES;
  }

  /** Returns the committed state of all share partitions, as a snapshot. */
  states(): Iterable<KeyedState> {
    return this.#context.committed(this.#entries).values();
  }

  /** Rejections are responses too, because they may depend on records that are not committed yet. */
  handle(key: SharePartitionKey, operation: StateOperation): CoordinatorResult<StateResult> {
    const entry = this.#entries.get(coordinatorKey(key));
    const rejection = validate(key, operation, entry);
    if (rejection !== null) return responseResult(rejection);
    const partition = this.#metadata().topics.partition(key.topicId, key.partition);
    if (partition === undefined) return responseResult({ errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION });
    switch (operation.kind) {
      case 'initialize': {
        const { stateEpoch, startOffset } = operation;
        const deliveryCompleteCount = startOffset === -1 ? -1 : 0;
        const state = {
          stateEpoch,
          startOffset,
          deliveryCompleteCount,
          leaderEpoch: 0,
          writerEpoch: startOffset === -1 ? -1 : partition.leaderEpoch,
          epochHistory: [],
          stateBatches: [],
        };
        return writeResult([this.#snapshot(key, state, entry)], OK);
      }
      case 'read':
        return this.#read(entry as Entry, operation.leaderEpoch);
      case 'summarize':
        return responseResult(entry === undefined ? NO_STATE : { ...OK, ...storedStateOf(entry) });
      case 'write':
        return writeResult([this.#write(entry as Entry, operation)], OK);
      case 'delete':
        return writeResult(entry === undefined ? [] : [tombstone(key)], OK);
    }
  }

  /**
   * A new leader's epoch is stored before it gets the state, so that its predecessor cannot write afterward.
   */
  #read(entry: Entry, leaderEpoch: number): CoordinatorResult<StateResult> {
    const records =
      leaderEpoch === entry.leaderEpoch
        ? []
        : [this.#update(entry, { ...entry, stateBatches: [] }, leaderEpoch)];
    return writeResult(records, { ...OK, ...storedStateOf(entry) });
  }

  /** A delayed duplicate of a truncation no longer has a higher epoch, and is merged like any other write. */
  #write(entry: Entry, write: StateWrite): CoordinatorRecord {
    const { key, stateEpoch, leaderEpoch } = entry;
    if (write.truncates && write.writerEpoch > entry.writerEpoch)
      return this.#snapshot(key, { ...write, stateEpoch, leaderEpoch }, entry);
    return this.#update(entry, write, leaderEpoch);
  }

  /** A delayed write may carry an older start offset, count or epoch, none of which may move backward. */
  #update(entry: Entry, change: StoredState, leaderEpoch: number): CoordinatorRecord {
    const startOffset = Math.max(change.startOffset, entry.startOffset);
    const countOf = (state: DeliveryState): number =>
      state.startOffset === startOffset ? state.deliveryCompleteCount : -1;
    const deliveryCompleteCount = Math.max(countOf(change), countOf(entry));
    const writerEpoch = change.writerEpoch < 0 ? -1 : Math.max(change.writerEpoch, entry.writerEpoch);
    // Only a writer's first update stores its history.
    const keepsHistory =
      writerEpoch === entry.writerEpoch &&
      (entry.epochHistory.length > 0 || writerEpoch !== change.writerEpoch);
    const { epochHistory } = keepsHistory ? entry : change;
    const { key, snapshotEpoch, stateEpoch } = entry;
    if (entry.updatesSinceSnapshot < this.#config.updatesPerSnapshot) {
      const stateBatches = combineBatches(change.stateBatches, startOffset);
      return coordinatorRecord(SHARE_UPDATE, key, {
        snapshotEpoch,
        leaderEpoch,
        writerEpoch,
        epochHistory: keepsHistory ? [] : epochHistory.slice(0, MAX_EPOCH_HISTORY),
        startOffset,
        deliveryCompleteCount,
        stateBatches,
      });
    }
    const stateBatches = combineBatches([...entry.stateBatches, ...change.stateBatches], startOffset);
    return this.#snapshot(
      key,
      {
        stateEpoch,
        leaderEpoch,
        writerEpoch,
        epochHistory,
        startOffset,
        deliveryCompleteCount,
        stateBatches,
      },
      entry,
    );
  }

  #snapshot(
    key: SharePartitionKey,
    state: StoredState,
    previous: Entry | undefined,
    createTimestamp = this.#context.wallMs,
  ): CoordinatorRecord {
    return coordinatorRecord(SHARE_SNAPSHOT, key, {
      ...storedStateOf(state),
      stateBatches: [...state.stateBatches],
      epochHistory: state.epochHistory.slice(0, MAX_EPOCH_HISTORY),
      snapshotEpoch: ((previous?.snapshotEpoch ?? -1) + 1) | 0,
      createTimestamp,
      writeTimestamp: this.#context.wallMs,
    });
  }

  onTopicsDeleted(topicIds: ReadonlySet<Uuid>): CoordinatorResult<null> {
    const deleted = [...this.#entries.view().values()].filter(({ key }) => topicIds.has(key.topicId));
    return nonAtomicWriteResult(
      deleted.map(({ key }) => tombstone(key)),
      null,
    );
  }

  /**
   * Repeats old snapshots, which would otherwise prevent pruning, unless the whole shard has been idle. Also
   * deletes the state of topics that were deleted while no shard was loaded.
   */
  snapshotColdPartitions(): CoordinatorResult<null> {
    const entries = [...this.#entries.view().values()];
    const isIdle = entries.every((entry) => entry.createTimestamp !== entry.writeTimestamp);
    const { topics } = this.#metadata();
    const records: CoordinatorRecord[] = [];
    for (const entry of entries) {
      if (this.#context.wallMs - entry.writeTimestamp < this.#config.coldSnapshotIntervalMs) continue;
      if (topics.byId(entry.key.topicId) === undefined) records.push(tombstone(entry.key));
      else if (!isIdle) records.push(this.#snapshot(entry.key, entry, entry, entry.createTimestamp));
    }
    return nonAtomicWriteResult(records, null);
  }

  /**
   * Responds with the offset below which all records are redundant, once the snapshots above it are
   * committed.
   */
  findPruneOffset(highWatermark: number): CoordinatorResult<number> {
    let offset = highWatermark;
    for (const { snapshotOffset } of this.#entries.view().values()) offset = Math.min(offset, snapshotOffset);
    return responseResult(offset);
  }

  replay({ type, key: recordKey, value }: CoordinatorRecord, offset: number): void {
    const { groupId, topicId, partition } = recordKey as ShareSnapshotKey;
    const key = { groupId, topicId, partition };
    const name = coordinatorKey(key);
    const entry = this.#entries.get(name);
    if (type === SHARE_SNAPSHOT) {
      const snapshot = value as ExtendedSnapshotValue | null;
      if (snapshot === null) return void this.#entries.delete(name);
      // Initialization stores leader epoch 0, which must not let a fenced leader back in.
      const leaderEpoch = Math.max(snapshot.leaderEpoch, entry?.leaderEpoch ?? 0);
      return this.#entries.set(name, {
        ...snapshot,
        key,
        leaderEpoch,
        snapshotOffset: offset,
        updatesSinceSnapshot: 0,
      });
    }
    // If an update's snapshot has been pruned, a later snapshot or a tombstone follows.
    if (entry === undefined || value === null) return undefined;
    const update = value as ExtendedUpdateValue;
    const startOffset = update.startOffset === -1 ? entry.startOffset : update.startOffset;
    const keepsHistory = update.writerEpoch === entry.writerEpoch && update.epochHistory.length === 0;
    return this.#entries.set(name, {
      ...entry,
      startOffset,
      deliveryCompleteCount: update.deliveryCompleteCount,
      leaderEpoch: Math.max(update.leaderEpoch, entry.leaderEpoch),
      writerEpoch: update.writerEpoch,
      epochHistory: (keepsHistory ? entry : update).epochHistory,
      stateBatches: combineBatches([...entry.stateBatches, ...update.stateBatches], startOffset),
      updatesSinceSnapshot: entry.updatesSinceSnapshot + 1,
    });
  }

  /** The topic has no transactions, and the shard has no timers or pending requests of its own. */
  replayTransactionEnd(): void {}

  onLoaded(): void {}

  onUnloaded(): void {}

  checkInvariants(): void {
    for (const [name, { key }] of this.#entries.view())
      assert(name === coordinatorKey(key), 'state must be indexed by its key');
  }
}

function validate(
  { partition }: SharePartitionKey,
  operation: StateOperation,
  entry: Entry | undefined,
): StateResult | null {
  const invalid = (errorMessage: string): StateResult => ({
    errorCode: ErrorCode.INVALID_REQUEST,
    errorMessage,
  });
  if (partition < 0) return invalid('The partition id cannot be a negative number.');
  const { kind } = operation;
  const fromLeader = kind === 'read' || kind === 'write';
  const hasStateEpoch = kind === 'initialize' || kind === 'write';
  if (fromLeader && operation.leaderEpoch < 0)
    return invalid('The leader epoch cannot be a negative number.');
  if (hasStateEpoch && operation.stateEpoch < 0)
    return invalid('The state epoch cannot be a negative number.');
  if (entry === undefined)
    return fromLeader ? invalid('The share partition has not been initialized.') : null;
  if (fromLeader && operation.leaderEpoch < entry.leaderEpoch)
    return { errorCode: ErrorCode.FENCED_LEADER_EPOCH };
  if (hasStateEpoch && operation.stateEpoch < entry.stateEpoch)
    return { errorCode: ErrorCode.FENCED_STATE_EPOCH };
  return null;
}

function storedStateOf(state: StoredState): StoredState {
  const {
    stateEpoch,
    leaderEpoch,
    writerEpoch,
    epochHistory,
    startOffset,
    deliveryCompleteCount,
    stateBatches,
  } = state;
  return {
    stateEpoch,
    leaderEpoch,
    writerEpoch,
    epochHistory,
    startOffset,
    deliveryCompleteCount,
    stateBatches,
  };
}

function tombstone(key: SharePartitionKey): CoordinatorRecord {
  return coordinatorRecord(SHARE_SNAPSHOT, key, null);
}
