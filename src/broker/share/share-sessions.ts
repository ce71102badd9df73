import { partitionKey } from '../../base/partition-key.ts';
import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { MemoryShare } from '../../base/memory-budget.ts';
import type { TopicsImage } from '../../metadata/topics/topics-image.ts';
import { onConnectionClosed } from '../../server/connection-close.ts';
import type { ConnectionInfo } from '../../server/request-context.ts';
import type { HostedSharePartition } from './hosted-share-partition.ts';
import type { SharePartitions } from './share-partitions.ts';

/** The session epoch of a request that opens a session. */
export const INITIAL_EPOCH = 0;
/** The session epoch of a request that closes its session. */
export const FINAL_EPOCH = -1;
const MAX_EPOCH = 0x7fff_ffff;
/** Partitions in all sessions of a broker together. */
export const MAX_SESSION_PARTITIONS = 500_000;
const SESSION_BYTES = 600;
/** Includes a part of the share partition that the session keeps loaded. */
const SESSION_PARTITION_BYTES = 300;
/** Partitions in one session that did not exist when they were added. Every fetch looks them up again. */
export const MAX_UNKNOWN_PARTITIONS = 1000;

export interface SessionPartition {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly wasUnknown: boolean;
  /** Retained while it is set. */
  hosted: HostedSharePartition | null;
  /** Whether a write has succeeded since this session began to use `hosted`. */
  isConfirmed: boolean;
  /** The error in the last response. */
  sentErrorCode: ErrorCode;
}

/** The partitions that one member fetches from this broker. */
export interface ShareSession {
  readonly groupId: string;
  readonly memberId: string;
  readonly connection: ConnectionInfo;
  readonly partitions: Map<string, SessionPartition>;
  /** The epoch that the next request must have. */
  epoch: number;
  unknownCount: number;
  isClosed: boolean;
}

export interface SessionChanges {
  readonly topics: readonly {
    readonly topicId: Uuid;
    readonly partitions: readonly { readonly partitionIndex: number }[];
  }[];
  readonly forgottenTopicsData: readonly { readonly topicId: Uuid; readonly partitions: readonly number[] }[];
}

/** Makes a session use another instance of the share partition, or none. */
export function attach(entry: SessionPartition, hosted: HostedSharePartition | null): void {
  hosted?.retain();
  entry.hosted?.release();
  entry.hosted = hosted;
  entry.isConfirmed = false;
}

/** The share sessions of a broker. A session is never evicted: it ends on request or with its connection. */
export class ShareSessions {
  readonly #maxSessions: number;
  readonly #partitions: SharePartitions;
  readonly #byMember = new Map<string, ShareSession>();
  readonly #byConnection = new WeakMap<ConnectionInfo, Set<ShareSession>>();
  readonly #memory: MemoryShare;
  #partitionCount = 0;

  constructor(maxSessions: number, partitions: SharePartitions, memory: MemoryShare) {
    this.#memory = memory;
    memory.track(() => this.size * SESSION_BYTES + this.#partitionCount * SESSION_PARTITION_BYTES);
    this.#maxSessions = maxSessions;
    this.#partitions = partitions;
  }

  get size(): number {
    return this.#byMember.size;
  }

  /** Opens a session in place of the member's previous one, whose locks remain. */
  open(groupId: string, memberId: string, connection: ConnectionInfo): ShareSession | ErrorCode {
    const key = memberKey(groupId, memberId);
    const previous = this.#byMember.get(key);
    if (previous !== undefined) this.#remove(previous);
    if (this.#byMember.size >= this.#maxSessions || !this.#memory.admitNew())
      return ErrorCode.SHARE_SESSION_LIMIT_REACHED;
    const session: ShareSession = {
      groupId,
      memberId,
      connection,
      partitions: new Map(),
      epoch: 1,
      unknownCount: 0,
      isClosed: false,
    };
    this.#byMember.set(key, session);
    this.#sessionsOf(connection).add(session);
    return session;
  }

  /** Returns the session that a request continues or closes, and advances its epoch. */
  resume(groupId: string, memberId: string, epoch: number): ShareSession | ErrorCode {
    if (epoch === INITIAL_EPOCH) return ErrorCode.INVALID_SHARE_SESSION_EPOCH;
    const session = this.#byMember.get(memberKey(groupId, memberId));
    if (session === undefined) return ErrorCode.SHARE_SESSION_NOT_FOUND;
    if (epoch === FINAL_EPOCH) return session;
    if (epoch !== session.epoch) return ErrorCode.INVALID_SHARE_SESSION_EPOCH;
    session.epoch = epoch === MAX_EPOCH ? 1 : epoch + 1;
    return session;
  }

  /**
   * Adds and removes partitions. Returns false, and closes the session, if the broker has no room for them.
   */
  update(
    session: ShareSession,
    { topics, forgottenTopicsData }: SessionChanges,
    known: TopicsImage,
  ): boolean {
    for (const { topicId, partitions } of topics) {
      for (const { partitionIndex: partition } of partitions) {
        const key = partitionKey(topicId, partition);
        if (session.partitions.has(key)) continue;
        const wasUnknown = known.partition(topicId, partition) === undefined;
        if (wasUnknown) session.unknownCount++;
        if (
          this.#partitionCount >= MAX_SESSION_PARTITIONS ||
          session.unknownCount > MAX_UNKNOWN_PARTITIONS ||
          !this.#memory.admitGrowth()
        ) {
          this.close(session);
          return false;
        }
        this.#partitionCount++;
        session.partitions.set(key, {
          topicId,
          partition,
          wasUnknown,
          hosted: null,
          isConfirmed: false,
          sentErrorCode: ErrorCode.NONE,
        });
      }
    }
    for (const { topicId, partitions } of forgottenTopicsData)
      for (const partition of partitions) this.#forget(session, partitionKey(topicId, partition));
    return true;
  }

  /** Ends a session and releases the records that its member still holds. */
  close(session: ShareSession): void {
    if (session.isClosed) return;
    this.#partitions.releaseMember(session.groupId, session.memberId);
    this.#remove(session);
  }

  #remove(session: ShareSession): void {
    const member = memberKey(session.groupId, session.memberId);
    assert(this.#byMember.get(member) === session, 'a member must have one open session');
    session.isClosed = true;
    for (const key of session.partitions.keys()) this.#forget(session, key);
    this.#byMember.delete(member);
    this.#byConnection.get(session.connection)?.delete(session);
  }

  #forget(session: ShareSession, key: string): void {
    const entry = session.partitions.get(key);
    if (entry === undefined) return;
    attach(entry, null);
    session.partitions.delete(key);
    if (entry.wasUnknown) session.unknownCount--;
    this.#partitionCount--;
    assert(this.#partitionCount >= 0 && session.unknownCount >= 0, 'every session partition must be counted');
  }

  #sessionsOf(connection: ConnectionInfo): Set<ShareSession> {
    const existing = this.#byConnection.get(connection);
    if (existing !== undefined) return existing;
    const sessions = new Set<ShareSession>();
    this.#byConnection.set(connection, sessions);
    onConnectionClosed(connection, () => sessions.forEach((session) => this.close(session)));
    return sessions;
  }
}

/** A member id may contain any character, so the key needs its length to be unambiguous. */
function memberKey(groupId: string, memberId: string): string {
  return `${memberId.length}:${memberId}${groupId}`;
}
