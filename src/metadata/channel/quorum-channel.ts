import type { ErrorCode } from '../../base/errors.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import type { AddRaftVoterRequest, AddRaftVoterResponse } from '../../protocol/messages/add-raft-voter.ts';
import type {
  DescribeQuorumRequest,
  DescribeQuorumResponse,
} from '../../protocol/messages/describe-quorum.ts';
import type {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from '../../protocol/messages/remove-raft-voter.ts';
import type { InputOf } from '../../protocol/schema.ts';
import type { ForwardContext } from './controller-channel.ts';

/**
 * Request and response types of the quorum APIs that clients can call through a broker, by API key. A request
 * has the type that the decoder returns, and a response the type that `encode` accepts.
 */
export interface ClientQuorumApis {
  [ApiKey.DESCRIBE_QUORUM]: {
    request: DescribeQuorumRequest;
    response: InputOf<typeof DescribeQuorumResponse>;
  };
  [ApiKey.ADD_RAFT_VOTER]: { request: AddRaftVoterRequest; response: InputOf<typeof AddRaftVoterResponse> };
  [ApiKey.REMOVE_RAFT_VOTER]: {
    request: RemoveRaftVoterRequest;
    response: InputOf<typeof RemoveRaftVoterResponse>;
  };
}

export type ClientQuorumApiKey = keyof ClientQuorumApis;

/** Receives the quorum's response, or an error code and null if there is no response. */
export type QuorumCallback<K extends ClientQuorumApiKey> = (
  errorCode: ErrorCode,
  response: ClientQuorumApis[K]['response'] | null,
) => void;

/** The broker's interface to the Raft quorum. */
export interface QuorumChannel {
  /** Latest `kraft.version` level, committed or not; 0 while the quorum is unavailable. */
  readonly level: number;
  /** Id of the quorum leader, or -1 if unknown. */
  readonly leaderId: number;
  /**
   * Sends an authorized client request to the quorum. Unless the node shuts down, `done` is called exactly
   * once, possibly synchronously. It receives NOT_CONTROLLER if no quorum node is available. The caller must
   * enforce its own deadline.
   */
  send<K extends ClientQuorumApiKey>(
    apiKey: K,
    apiVersion: number,
    body: ClientQuorumApis[K]['request'],
    done: QuorumCallback<K>,
    client: ForwardContext,
  ): void;
}
