import { defineCall } from '../../client/apis.ts';
import type { Call } from '../../client/call.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { SharePartitionKey, StateOperation, StateResult } from '../../coordinator/share/share-state.ts';
import {
  ExtendedReadStateResponse,
  ExtendedWriteStateRequest,
} from '../../protocol/extensions/share-state.ts';
import {
  DeleteShareGroupStateRequest,
  DeleteShareGroupStateResponse,
} from '../../protocol/messages/delete-share-group-state.ts';
import {
  InitializeShareGroupStateRequest,
  InitializeShareGroupStateResponse,
} from '../../protocol/messages/initialize-share-group-state.ts';
import {
  ReadShareGroupStateSummaryRequest,
  ReadShareGroupStateSummaryResponse,
} from '../../protocol/messages/read-share-group-state-summary.ts';
import { ReadShareGroupStateRequest } from '../../protocol/messages/read-share-group-state.ts';
import { WriteShareGroupStateResponse } from '../../protocol/messages/write-share-group-state.ts';

type Kind = StateOperation['kind'];

/** The shape that the share coordinator's five requests have in common. */
export interface StateRequest {
  readonly groupId: string;
  readonly topics: readonly {
    readonly topicId: Uuid;
    readonly partitions: readonly { readonly partition: number }[];
  }[];
}

export interface StateResponse {
  readonly results: readonly {
    readonly topicId: Uuid;
    readonly partitions: readonly (StateResult & { readonly partition: number })[];
  }[];
}

export const STATE_MESSAGES = {
  initialize: { request: InitializeShareGroupStateRequest, response: InitializeShareGroupStateResponse },
  read: { request: ReadShareGroupStateRequest, response: ExtendedReadStateResponse },
  write: { request: ExtendedWriteStateRequest, response: WriteShareGroupStateResponse },
  delete: { request: DeleteShareGroupStateRequest, response: DeleteShareGroupStateResponse },
  summarize: { request: ReadShareGroupStateSummaryRequest, response: ReadShareGroupStateSummaryResponse },
} as const satisfies Record<Kind, unknown>;

const calls = new Map<Kind, unknown>();

export function stateCall(kind: Kind): Call<StateRequest, StateResponse> {
  if (!calls.has(kind))
    calls.set(kind, defineCall(STATE_MESSAGES[kind].request, STATE_MESSAGES[kind].response));
  return calls.get(kind) as Call<StateRequest, StateResponse>;
}

/** Builds the request for operations of one kind and one group. */
export function stateRequest(
  groupId: string,
  operations: readonly { readonly key: SharePartitionKey; readonly operation: StateOperation }[],
): StateRequest {
  const topics = [...Map.groupBy(operations, ({ key }) => key.topicId)].map(([topicId, ofTopic]) => ({
    topicId,
    partitions: ofTopic.map(({ key, operation }) => ({ partition: key.partition, ...operation })),
  }));
  return { groupId, topics };
}
