/**
 * The share coordinator's APIs, which only brokers call: Initialize, Read, Write and DeleteShareGroupState,
 * and ReadShareGroupStateSummary.
 */
import { ErrorCode } from '../../../base/errors.ts';
import type { StateOperation, StateResult } from '../../../coordinator/share/share-state.ts';
import { type ApiDescription, apiByKey } from '../../../protocol/api-keys.ts';
import type { ApiHandler } from '../../../server/dispatch-table.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import { STATE_MESSAGES, type StateRequest } from '../../coordinators/share-state-calls.ts';
import { countdown, replyOnce } from '../groups/handler-helpers.ts';
import { canReplicate } from '../records/partition-fetcher.ts';
import type { ShareApiServices } from './share-access.ts';

type Kind = StateOperation['kind'];

/** The values of a response's state fields if the operation has failed. */
const NO_STATE = { stateEpoch: 0, leaderEpoch: 0, startOffset: 0, stateBatches: [] } as const;

export function shareStateApis(services: ShareApiServices): ApiHandler[] {
  return Object.entries(STATE_MESSAGES).map(([kind, { request, response }]) => {
    const { key: apiKey, minVersion, maxVersion } = apiByKey(request.apiKey ?? -1) as ApiDescription;
    return {
      apiKey,
      minVersion,
      maxVersion,
      advertisedMinVersion: minVersion,
      request,
      response,
      // A request is for one group, so a broker pipelines many of them.
      overlaps: true,
      keepsFrame: false,
      handleUnsupported: null,
      handle: (context, body) => handle(services, context, kind as Kind, body as StateRequest),
    };
  });
}

function handle(
  services: ShareApiServices,
  context: RequestContext,
  kind: Kind,
  { groupId, topics }: StateRequest,
): void {
  const reply = replyOnce(context);
  const isAuthorized = canReplicate(services, context);
  if (isAuthorized && groupId === '') return reply({ results: [] });
  const results = topics.map(({ topicId }) => ({ topicId, partitions: [] as object[] }));
  const count = topics.reduce((sum, { partitions }) => sum + partitions.length, 0);
  const onResult = countdown(count, () => reply({ results }));
  return topics.forEach(({ topicId, partitions }, topicIndex) => {
    for (const [index, fields] of partitions.entries()) {
      const { partition } = fields;
      const done = (result: StateResult): void => {
        (results[topicIndex] as (typeof results)[number]).partitions[index] = {
          partition,
          ...NO_STATE,
          ...result,
        };
        onResult();
      };
      if (isAuthorized)
        services.share.coordinator.handle(
          { groupId, topicId, partition },
          { ...fields, kind } as StateOperation,
          done,
        );
      else done({ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED });
    }
  });
}
