import type { CallbackTimer } from '../../../base/timer-wheel.ts';
import type { JoinGroupResponse } from '../../../protocol/messages/join-group.ts';
import type { SyncGroupResponse } from '../../../protocol/messages/sync-group.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { ResponseCallback } from '../../runtime/coordinator-result.ts';

export type JoinGroupResponseData = InputOf<typeof JoinGroupResponse>;
export type SyncGroupResponseData = InputOf<typeof SyncGroupResponse>;

/** A protocol that a member supports, with its metadata; the coordinator owns the bytes. */
export interface MemberProtocol {
  readonly name: string;
  readonly metadata: Buffer;
}

export const NO_ASSIGNMENT: Buffer = Buffer.alloc(0);

/** Initial state of a member of a classic group. */
export interface MemberInit {
  readonly memberId: string;
  /** Set for a static member (KIP-345). */
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  /** Includes the leading slash of Java's `InetAddress.toString()`. */
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  readonly sessionTimeoutMs: number;
  readonly protocolType: string;
  readonly protocols: readonly MemberProtocol[];
  readonly assignment: Buffer;
}

/**
 * A member of a classic group. Its pending requests (a JoinGroup waiting for the other members, a SyncGroup
 * waiting for the leader) are held in memory only while the shard is loaded.
 */
export class ClassicMember {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly protocolType: string;
  rebalanceTimeoutMs: number;
  sessionTimeoutMs: number;
  protocols: readonly MemberProtocol[];
  assignment: Buffer;
  /**
   * True until the member's first join phase completes. Until then it has no generation and cannot send
   * heartbeats.
   */
  isNew = false;
  awaitingJoin: ResponseCallback<JoinGroupResponseData> | null = null;
  awaitingSync: ResponseCallback<SyncGroupResponseData> | null = null;
  /** Set by `ClassicRebalance.initSessionTimer`. */
  sessionTimer: CallbackTimer | null = null;

  constructor(init: MemberInit) {
    this.memberId = init.memberId;
    this.groupInstanceId = init.groupInstanceId;
    this.clientId = init.clientId;
    this.clientHost = init.clientHost;
    this.protocolType = init.protocolType;
    this.rebalanceTimeoutMs = init.rebalanceTimeoutMs;
    this.sessionTimeoutMs = init.sessionTimeoutMs;
    this.protocols = init.protocols;
    this.assignment = init.assignment;
  }

  /**
   * A pending request is treated as a heartbeat, except for a new member, whose client may have disconnected.
   */
  get hasSatisfiedHeartbeat(): boolean {
    return !this.isNew && (this.awaitingJoin !== null || this.awaitingSync !== null);
  }

  /** Returns the member's metadata for a protocol, or undefined if the member does not support it. */
  metadata(protocolName: string): Buffer | undefined {
    return this.protocols.find(({ name }) => name === protocolName)?.metadata;
  }

  /** True if the protocols and their metadata are identical to the member's. */
  matches(protocols: readonly MemberProtocol[]): boolean {
    if (protocols.length !== this.protocols.length) return false;
    return protocols.every(({ name, metadata }, i) => {
      const current = this.protocols[i] as MemberProtocol;
      return current.name === name && current.metadata.equals(metadata);
    });
  }
}
