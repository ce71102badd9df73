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
 * APIs of the quorum that clients may call through a broker, by API key. A request is as decoded, a response
 * as `encode` takes it.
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

/** Key of such an API. */
export type ClientQuorumApiKey = keyof ClientQuorumApis;

/** What became of such a request: the quorum's answer, or an error code where there is none. */
export type QuorumAnswer<K extends ClientQuorumApiKey> = (
  errorCode: ErrorCode,
  response: ClientQuorumApis[K]['response'] | null,
) => void;

/** The quorum as the broker half of its node sees it. */
export interface QuorumChannel {
  /** Level of `kraft.version`, committed or not; 0 while the quorum is not there. */
  readonly level: number;
  /** Node that leads the quorum; -1 while none is known. */
  readonly leaderId: number;
  /**
   * Asks the node of the quorum, on behalf of a client that was authorized. `done` is called once, now or
   * later, if the node goes on; with NOT_CONTROLLER when there is none. The caller has a deadline of its own.
   */
  ask<K extends ClientQuorumApiKey>(
    apiKey: K,
    apiVersion: number,
    body: ClientQuorumApis[K]['request'],
    done: QuorumAnswer<K>,
    client: ForwardContext,
  ): void;
}
