/** ShareAcknowledge, versions 1–2 (KIP-932). Version 2 adds lock renewal (KIP-1222). */
import { ErrorCode } from '../../../base/errors.ts';
import type { Uuid } from '../../../base/uuid.ts';
import { type AcknowledgementBatch, areWellFormed } from '../../../coordinator/share/acknowledgements.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  ShareAcknowledgeRequest,
  ShareAcknowledgeResponse,
} from '../../../protocol/messages/share-acknowledge.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { ShareError } from '../../share/hosted-share-partition.ts';
import { FINAL_EPOCH, type ShareSession } from '../../share/share-sessions.ts';
import { checkMember, findLeader, type ShareApiServices, shareError } from './share-access.ts';
import { MAX_WRITE_WAIT_MS, type PartitionResult, ShareResponse } from './share-response.ts';

/** The fields that ShareFetch and ShareAcknowledge have in common. */
interface AcknowledgingRequest {
  readonly isRenewAck: boolean;
  readonly topics: readonly {
    readonly topicId: Uuid;
    readonly partitions: readonly {
      readonly partitionIndex: number;
      readonly acknowledgementBatches: readonly AcknowledgementBatch[];
    }[];
  }[];
}

export function shareAcknowledgeApi(services: ShareApiServices): ApiHandler {
  const { sessions, settings } = services.share;
  return api({
    apiKey: ApiKey.SHARE_ACKNOWLEDGE,
    minVersion: 1,
    maxVersion: 2,
    request: ShareAcknowledgeRequest,
    response: ShareAcknowledgeResponse,
    handle(context, request) {
      const fail = (error: ShareError): void => {
        services.counters.api(context.apiKey).errors++;
        context.respond({ ...error, throttleTimeMs: 0, responses: [], nodeEndpoints: [] });
      };
      const error = checkMember(services, context, request);
      if (error !== null) return fail(error);
      const session = sessions.resume(
        request.groupId as string,
        request.memberId as string,
        request.shareSessionEpoch,
      );
      if (typeof session === 'number') return fail(shareError(session));
      const response = acknowledgeAll(services, context, session, request);
      if (request.shareSessionEpoch === FINAL_EPOCH) sessions.close(session);
      context.onCancelled = () => response.onDeadline();
      return response.whenWritten(MAX_WRITE_WAIT_MS, () =>
        context.guard(() =>
          context.respond({
            throttleTimeMs: 0,
            errorCode: ErrorCode.NONE,
            acquisitionLockTimeoutMs: settings.of(session.groupId).lockDurationMs,
            ...response.build(context, ({ partition, acknowledgeError }, currentLeader) => ({
              partitionIndex: partition,
              errorCode: ErrorCode.NONE,
              ...acknowledgeError,
              currentLeader,
            })),
          }),
        ),
      );
    },
  });
}

/** Applies a request's acknowledgements. The response has a result for every partition in the request. */
export function acknowledgeAll(
  services: ShareApiServices,
  context: RequestContext,
  { groupId, memberId }: ShareSession,
  request: AcknowledgingRequest,
): ShareResponse {
  const response = new ShareResponse(services);
  const acknowledge = (
    result: PartitionResult,
    batches: readonly AcknowledgementBatch[],
  ): ShareError | null => {
    if (!areWellFormed(batches, request.isRenewAck))
      return shareError(
        ErrorCode.INVALID_REQUEST,
        'The acknowledgement batches are malformed or out of order.',
      );
    const replica = findLeader(services, context, result.topicId, result.partition);
    if (typeof replica === 'number') return shareError(replica);
    const hosted = services.share.partitions.find(groupId, replica);
    if (hosted === null) return shareError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    const writeId = hosted.acknowledge(memberId, batches);
    if (typeof writeId !== 'number') return writeId;
    if (writeId > 0) response.awaitWrite(hosted, writeId, result, 'acknowledgement');
    return null;
  };
  // Merge repeated entries, so that a partition's acknowledgements succeed or fail together.
  const batchesByResult = new Map<PartitionResult, AcknowledgementBatch[]>();
  for (const { topicId, partitions } of request.topics) {
    for (const { partitionIndex, acknowledgementBatches } of partitions) {
      const result = response.resultFor(topicId, partitionIndex);
      const batches = batchesByResult.get(result) ?? [];
      for (const batch of acknowledgementBatches) batches.push(batch);
      if (batches.length > 0) batchesByResult.set(result, batches);
    }
  }
  for (const [result, batches] of batchesByResult) result.acknowledgeError = acknowledge(result, batches);
  return response;
}
