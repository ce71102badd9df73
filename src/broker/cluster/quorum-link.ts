import { defineCall } from '../../client/apis.ts';
import type { Call } from '../../client/call.ts';
import type { ForwardContext } from '../../metadata/channel/controller-channel.ts';
import type {
  ClientQuorumApiKey,
  ClientQuorumApis,
  QuorumCallback,
  QuorumChannel,
} from '../../metadata/channel/quorum-channel.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { AddRaftVoterRequest, AddRaftVoterResponse } from '../../protocol/messages/add-raft-voter.ts';
import { DescribeQuorumRequest, DescribeQuorumResponse } from '../../protocol/messages/describe-quorum.ts';
import {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from '../../protocol/messages/remove-raft-voter.ts';
import { wrapInEnvelope } from './envelope.ts';
import type { ControllerRequestSender } from './controller-request-sender.ts';

const CALLS: Readonly<Record<ClientQuorumApiKey, Call<object, object>>> = {
  [ApiKey.DESCRIBE_QUORUM]: defineCall(DescribeQuorumRequest, DescribeQuorumResponse),
  [ApiKey.ADD_RAFT_VOTER]: defineCall(AddRaftVoterRequest, AddRaftVoterResponse),
  [ApiKey.REMOVE_RAFT_VOTER]: defineCall(RemoveRaftVoterRequest, RemoveRaftVoterResponse),
};

/** A broker's channel to the quorum. Client requests are forwarded to the quorum leader in an Envelope. */
export class QuorumLink implements QuorumChannel {
  readonly #sender: ControllerRequestSender;
  readonly #local: QuorumChannel;

  /** @param local the quorum member in this process. */
  constructor(sender: ControllerRequestSender, local: QuorumChannel) {
    this.#sender = sender;
    this.#local = local;
  }

  get level(): number {
    return this.#local.level;
  }

  get leaderId(): number {
    return this.#local.leaderId;
  }

  send<K extends ClientQuorumApiKey>(
    apiKey: K,
    apiVersion: number,
    body: ClientQuorumApis[K]['request'],
    done: QuorumCallback<K>,
    client: ForwardContext,
  ): void {
    const call = CALLS[apiKey] as Call<ClientQuorumApis[K]['request'], ClientQuorumApis[K]['response']>;
    this.#sender.send(
      {
        call: wrapInEnvelope(call, apiVersion, client) as typeof call,
        apiVersion,
        body,
        sendLocally: (respond) => this.#local.send(apiKey, apiVersion, body, respond, client),
        isRetriable: true,
        deadlineMs: client.deadlineMs,
      },
      (errorCode, response) => done(errorCode, response),
    );
  }
}
