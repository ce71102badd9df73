import type { Timeline, TimelineMap, TimelineValue } from '../../base/timeline/timeline.ts';
import { CallbackTimer } from '../../base/timer-wheel.ts';
import type { JoinGroupRequest } from '../../protocol/messages/join-group.ts';
import type { GroupMetadataValue } from '../../protocol/records/group-metadata.ts';
import type { CoordinatorRecord } from '../runtime/coordinator-record.ts';
import { ClassicGroup } from './classic/classic-group.ts';
import { hasMemoryForMember } from './group-admission.ts';
import { GROUP_METADATA } from './group-records.ts';
import type { GroupState } from './group-state.ts';

const GROUP_BYTES = 2000;
const CLASSIC_MEMBER_BYTES = 800;
const RECORD_BYTES = 300;
/** `GROUP_BYTES` covers the few records of this size that have one instance per group. */
const SMALL_RECORD_BYTES = 1000;
const JOIN_RECOUNT_INTERVAL_MS = 10_000;

/** The estimated size of the latest record of each key. */
class RecordSizes {
  readonly #bytesByKey: TimelineMap<string, number>;
  readonly #totalBytes: TimelineValue<number>;

  constructor(timeline: Timeline) {
    this.#bytesByKey = timeline.createMap();
    this.#totalBytes = timeline.createValue(0);
  }

  get totalBytes(): number {
    return this.#totalBytes.value;
  }

  /** A size of 0 removes the key. */
  set(key: string, bytes: number): void {
    this.#totalBytes.value += bytes - (this.#bytesByKey.get(key) ?? 0);
    if (bytes === 0) this.#bytesByKey.delete(key);
    else this.#bytesByKey.set(key, bytes);
  }
}

/**
 * Estimates the memory of a shard's groups and offsets. Members, assignments and topologies of every group
 * type are estimated from the latest record of each key.
 */
export class GroupMemory {
  readonly #state: GroupState;
  readonly #groupRecords: RecordSizes;
  readonly #memberRecords: RecordSizes;
  /** Classic groups, whose members have no record until a rebalance completes. */
  readonly #joining = new Set<string>();
  #joiningBytes = 0;
  readonly #recountTimer = new CallbackTimer(() => this.#recountJoins());

  constructor(state: GroupState) {
    this.#state = state;
    this.#groupRecords = new RecordSizes(state.context.timeline);
    this.#memberRecords = new RecordSizes(state.context.timeline);
  }

  get usedBytes(): number {
    const { groups, offsets } = this.#state;
    return groups.size * GROUP_BYTES + offsets.memoryBytes + this.#groupRecords.totalBytes + this.memberBytes;
  }

  get memberBytes(): number {
    return this.#memberRecords.totalBytes + this.#joiningBytes;
  }

  /** Must be called for every record except offset commits. */
  onRecord({ type, key, value }: CoordinatorRecord): void {
    const fields = Object.entries(key).filter(([, field]) => typeof field === 'string');
    // A decoded key and a constructed one may order their fields differently.
    fields.sort(([a], [b]) => (a < b ? -1 : 1));
    const name = [type.keySchema.apiKey, ...fields.map(([, field]) => field)].join('\0');
    const bytes = value === null ? 0 : RECORD_BYTES + 2 * name.length + estimateBytes(value);
    // A classic group has one record for all its members.
    const hasMembers =
      type === GROUP_METADATA
        ? value !== null && (value as GroupMetadataValue).members.length > 0
        : 'memberId' in key;
    this.#memberRecords.set(name, hasMembers ? bytes : 0);
    // Tracking these would take a large part of an empty group's memory.
    const isCovered = fields.length === 1 && bytes <= SMALL_RECORD_BYTES;
    this.#groupRecords.set(name, hasMembers || isCovered ? 0 : bytes);
  }

  /** Whether a JoinGroup request may proceed. A new member is charged until the next recount. */
  admitJoin({ groupId, memberId, protocols }: JoinGroupRequest): boolean {
    if (this.#state.groups.get(groupId)?.members.has(memberId) === true) return true;
    if (!hasMemoryForMember(this.#state, groupId, memberId)) return false;
    if (this.#joining.size === 0) this.#state.context.schedule(this.#recountTimer, JOIN_RECOUNT_INTERVAL_MS);
    this.#joining.add(groupId);
    this.#joiningBytes += CLASSIC_MEMBER_BYTES + groupId.length + estimateBytes(protocols);
    return true;
  }

  #recountJoins(): void {
    this.#joiningBytes = 0;
    for (const groupId of this.#joining) {
      const group = this.#state.groups.get(groupId);
      const bytes = group instanceof ClassicGroup ? unrecordedBytes(group) : 0;
      if (bytes === 0) this.#joining.delete(groupId);
      this.#joiningBytes += bytes;
    }
    if (this.#joining.size > 0) this.#state.context.schedule(this.#recountTimer, JOIN_RECOUNT_INTERVAL_MS);
  }
}

function unrecordedBytes(group: ClassicGroup): number {
  let bytes = group.pendingMembers.size * CLASSIC_MEMBER_BYTES;
  if (group.state === 'Stable') return bytes;
  for (const { protocols } of group.members.values())
    bytes += CLASSIC_MEMBER_BYTES + estimateBytes(protocols);
  return bytes;
}

/** Estimates the state built from a message, including the indexes that refer to it. */
function estimateBytes(value: unknown): number {
  if (typeof value === 'string') return 48 + value.length;
  if (typeof value !== 'object' || value === null) return 24;
  if (value instanceof Uint8Array) return 200 + value.length;
  const fields: unknown[] = Array.isArray(value) ? value : Object.values(value);
  if (Array.isArray(value) && typeof fields[0] === 'number') return 64 + 24 * fields.length;
  return fields.reduce((bytes: number, field) => bytes + estimateBytes(field), 64);
}
