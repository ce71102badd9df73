import type { EventFields } from '../base/logger.ts';
import type { ErrorCode } from '../base/errors.ts';
import type { Random } from '../base/random.ts';
import type { Uuid } from '../base/uuid.ts';
import type { ApiKey } from '../protocol/api-keys.ts';
import type { AddRaftVoterRequest, AddRaftVoterResponse } from '../protocol/messages/add-raft-voter.ts';
import type { ApiVersionsRequest, ApiVersionsResponse } from '../protocol/messages/api-versions.ts';
import type {
  BeginQuorumEpochRequest,
  BeginQuorumEpochResponse,
} from '../protocol/messages/begin-quorum-epoch.ts';
import type { DescribeQuorumRequest, DescribeQuorumResponse } from '../protocol/messages/describe-quorum.ts';
import type { EndQuorumEpochRequest, EndQuorumEpochResponse } from '../protocol/messages/end-quorum-epoch.ts';
import type { FetchSnapshotRequest, FetchSnapshotResponse } from '../protocol/messages/fetch-snapshot.ts';
import type { FetchRequest, FetchResponse } from '../protocol/messages/fetch.ts';
import type {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from '../protocol/messages/remove-raft-voter.ts';
import type {
  UpdateRaftVoterRequest,
  UpdateRaftVoterResponse,
} from '../protocol/messages/update-raft-voter.ts';
import type { VoteRequest, VoteResponse } from '../protocol/messages/vote.ts';
import type { InputOf, MessageOf, MessageSpec } from '../protocol/schema.ts';
import type { ElectionState } from './election-state.ts';
import type { LogSummary, SnapshotInfo, SnapshotId } from './log-state.ts';
import type { RaftTimeouts } from './timeouts.ts';
import type { QuorumInfo } from './voter-history.ts';
import type { Endpoint, Voter, VoterSet } from './voter-set.ts';

/**
 * Message types by API key. `request` and `response` are decoded bodies; the `Input` variants are for
 * encoding.
 */
export interface RaftApis {
  [ApiKey.FETCH]: Api<typeof FetchRequest, typeof FetchResponse>;
  [ApiKey.API_VERSIONS]: Api<typeof ApiVersionsRequest, typeof ApiVersionsResponse>;
  [ApiKey.VOTE]: Api<typeof VoteRequest, typeof VoteResponse>;
  [ApiKey.BEGIN_QUORUM_EPOCH]: Api<typeof BeginQuorumEpochRequest, typeof BeginQuorumEpochResponse>;
  [ApiKey.END_QUORUM_EPOCH]: Api<typeof EndQuorumEpochRequest, typeof EndQuorumEpochResponse>;
  [ApiKey.DESCRIBE_QUORUM]: Api<typeof DescribeQuorumRequest, typeof DescribeQuorumResponse>;
  [ApiKey.FETCH_SNAPSHOT]: Api<typeof FetchSnapshotRequest, typeof FetchSnapshotResponse>;
  [ApiKey.ADD_RAFT_VOTER]: Api<typeof AddRaftVoterRequest, typeof AddRaftVoterResponse>;
  [ApiKey.REMOVE_RAFT_VOTER]: Api<typeof RemoveRaftVoterRequest, typeof RemoveRaftVoterResponse>;
  [ApiKey.UPDATE_RAFT_VOTER]: Api<typeof UpdateRaftVoterRequest, typeof UpdateRaftVoterResponse>;
}

interface Api<Request extends MessageSpec, Response extends MessageSpec> {
  readonly request: MessageOf<Request>;
  readonly requestInput: InputOf<Request>;
  readonly response: MessageOf<Response>;
  readonly responseInput: InputOf<Response>;
}

export type RaftApiKey = keyof RaftApis;
/**
 * The APIs that the machine serves. ApiVersions is excluded because the machine sends that request but never
 * receives it.
 */
export type ServedApiKey = Exclude<RaftApiKey, typeof ApiKey.API_VERSIONS>;

export interface RaftOptions {
  readonly nodeId: number;
  /** ID of the directory that holds the metadata log. */
  readonly directoryId: Uuid;
  readonly clusterId: string;
  /** True if this node has the controller role. */
  readonly canBecomeVoter: boolean;
  /** `controller.quorum.auto.join.enable` */
  readonly autoJoin: boolean;
  /** This node's listeners, as advertised to the other voters. */
  readonly endpoints: readonly Endpoint[];
  /** The listener used between voters; one of `controller.listener.names`. */
  readonly listenerName: string;
  /** The voters in `controller.quorum.voters`, or empty for a dynamic quorum. */
  readonly configuredVoters: VoterSet;
  /** `controller.quorum.bootstrap.servers`. If empty, the configured voters are used instead. */
  readonly bootstrapServers: readonly { readonly host: string; readonly port: number }[];
  readonly timeouts: RaftTimeouts;
  /** Bytes requested in one Fetch and one FetchSnapshot. `MAX_FETCH_BYTES` is the default and the limit. */
  readonly fetchMaxBytes?: number;
  readonly fetchSnapshotMaxBytes?: number;
  readonly random: Random;
}

/** The state recovered from disk at startup. */
export interface RaftInitialState {
  /** The end offset of the records that were known to be committed before the restart. */
  readonly committedOffset?: number;
  /** Whether flushed records or the election state are missing. See `VoterRecovery`. */
  readonly hasLostState?: boolean;
  /** The contents of `quorum-state`, or null if the file does not exist. */
  readonly election: ElectionState | null;
  readonly log: LogSummary;
  /** The snapshot loaded at startup, or null if there is none. */
  readonly snapshot: { readonly id: SnapshotId; readonly quorumInfo: QuorumInfo } | null;
  /** The KRAFT_VERSION and KRAFT_VOTERS records in the log, in order. */
  readonly controlRecords: readonly { readonly offset: number; readonly record: QuorumRecord }[];
}

/**
 * Control records that change the quorum. Structurally compatible with those in `records/control-records.ts`.
 */
export type QuorumRecord =
  | { readonly type: 'KRAFT_VERSION'; readonly kraftVersion: number }
  | { readonly type: 'KRAFT_VOTERS'; readonly voters: readonly Voter[] };

/** Control records that a leader writes. */
export type LeaderRecord =
  | QuorumRecord
  | {
      readonly type: 'LEADER_CHANGE';
      readonly leaderId: number;
      readonly voterIds: readonly number[];
      readonly grantingVoterIds: readonly number[];
      readonly leaderEpoch: number;
    };

/** An inbound request. The driver assigns `requestId`, and the response effect echoes it. */
export interface RaftRequest<K extends ServedApiKey = ServedApiKey> {
  readonly requestId: number;
  readonly apiKey: K;
  readonly apiVersion: number;
  readonly body: RaftApis[K]['request'];
}

/** A complete batch from a Fetch response. The driver has already verified its CRC. */
export interface FetchedBatch {
  readonly baseOffset: number;
  /** Exclusive. */
  readonly endOffset: number;
  readonly epoch: number;
  readonly controlRecords: readonly { readonly offset: number; readonly record: QuorumRecord }[];
}

/** The target of a request. `id` is a node ID, or for a bootstrap server its index in the list. */
export interface Destination {
  readonly kind: 'node' | 'bootstrap';
  readonly id: number;
  readonly host: string;
  readonly port: number;
}

/** The log range that the driver must read into a Fetch response when it executes the effect. */
export interface RecordsToRead {
  readonly fromOffset: number;
  /** Exclusive. The log end offset at the time the response was created. */
  readonly endOffset: number;
  readonly maxBytes: number;
}

/** The snapshot range that the driver must read into a FetchSnapshot response. */
export interface SnapshotToRead {
  readonly id: SnapshotId;
  readonly position: number;
  readonly maxBytes: number;
}

/** An outbound request. */
export type OutboundRequest = {
  [K in Exclude<RaftApiKey, typeof ApiKey.DESCRIBE_QUORUM>]: {
    readonly type: 'send';
    readonly correlationId: number;
    readonly destination: Destination;
    readonly apiKey: K;
    /** The lowest API version that can express this request, such as 2 for a pre-vote. */
    readonly minVersion: number;
    readonly body: RaftApis[K]['requestInput'];
  };
}[Exclude<RaftApiKey, typeof ApiKey.DESCRIBE_QUORUM>];

/** A response to an inbound request. */
export type OutboundResponse = {
  [K in ServedApiKey]: {
    readonly type: 'respond';
    readonly requestId: number;
    readonly apiKey: K;
    readonly body: RaftApis[K]['responseInput'];
    /** Read into the partition's `records` field. */
    readonly records: RecordsToRead | null;
    /** Read into the partition's `unalignedRecords` field. */
    readonly snapshot: SnapshotToRead | null;
  };
}[ServedApiKey];

/** An action that the driver must execute. See `RaftMachine` for the contract. */
export type RaftEffect =
  | { readonly type: 'persist-election'; readonly ticket: number; readonly state: ElectionState }
  | {
      readonly type: 'append-control';
      readonly baseOffset: number;
      readonly epoch: number;
      readonly records: readonly LeaderRecord[];
    }
  | {
      readonly type: 'append-fetched';
      readonly baseOffset: number;
      readonly endOffset: number;
      /** Identifies the response that holds the bytes. */
      readonly correlationId: number;
    }
  | { readonly type: 'flush'; readonly endOffset: number; readonly ticket: number }
  | { readonly type: 'truncate'; readonly endOffset: number }
  | { readonly type: 'begin-snapshot'; readonly id: SnapshotId }
  | {
      readonly type: 'write-snapshot';
      readonly id: SnapshotId;
      readonly position: number;
      /** Identifies the response that holds the bytes. */
      readonly correlationId: number;
    }
  | { readonly type: 'freeze-snapshot'; readonly id: SnapshotId }
  | { readonly type: 'discard-snapshot'; readonly id: SnapshotId }
  | { readonly type: 'install-snapshot'; readonly id: SnapshotId }
  | OutboundRequest
  | OutboundResponse
  | { readonly type: 'high-watermark'; readonly offset: number }
  | { readonly type: 'leader'; readonly leaderId: number; readonly epoch: number }
  | { readonly type: 'lead'; readonly epoch: number; readonly epochStartOffset: number }
  | { readonly type: 'stop-leading'; readonly epoch: number }
  | { readonly type: 'warn'; readonly message: string; readonly fields: EventFields }
  | { readonly type: 'fatal'; readonly message: string };

/** Describes a fetched snapshot after the driver has frozen it. */
export interface FrozenSnapshot {
  readonly snapshot: SnapshotInfo;
  readonly quorumInfo: QuorumInfo;
}

/** The result of a kraft.version upgrade. */
export interface UpgradeOutcome {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}
