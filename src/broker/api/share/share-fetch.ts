/** ShareFetch, versions 1–2 (KIP-932). Version 2 adds the record limit mode (KIP-1206) and lock renewal. */
import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { ShareFetchRequest, ShareFetchResponse } from '../../../protocol/messages/share-fetch.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import type { ShareError } from '../../share/hosted-share-partition.ts';
import { FINAL_EPOCH, INITIAL_EPOCH, type ShareSession } from '../../share/share-sessions.ts';
import type { DelayedFetches } from '../records/delayed-fetches.ts';
import { checkMember, type ShareApiServices, shareError } from './share-access.ts';
import { acknowledgeAll } from './share-acknowledge.ts';
import { RECORD_LIMIT_MODE, ShareFetchCall, type ShareFetchContext } from './share-fetch-call.ts';

export function shareFetchApi(services: ShareApiServices, delayedFetches: DelayedFetches): ApiHandler {
  return api({
    apiKey: ApiKey.SHARE_FETCH,
    minVersion: 1,
    maxVersion: 2,
    request: ShareFetchRequest,
    response: ShareFetchResponse,
    handle(context, request) {
      const error = checkMember(services, context, request) ?? validate(request);
      if (error !== null) return fail(services, context, error);
      const session = sessionFor(services, context, request);
      if (session === ErrorCode.SHARE_SESSION_LIMIT_REACHED)
        return rejectLater(services, delayedFetches, context, request.maxWaitMs);
      if (typeof session === 'number') return fail(services, context, shareError(session));
      const response = acknowledgeAll(services, context, session, request);
      if (request.shareSessionEpoch === FINAL_EPOCH) services.share.sessions.close(session);
      return new ShareFetchCall(services, delayedFetches, { context, request, session, response }).start();
    },
  });
}

function validate(request: ShareFetchRequest): ShareError | null {
  const invalid = (message: string): ShareError => shareError(ErrorCode.INVALID_REQUEST, message);
  const { maxBytes, minBytes, maxRecords, maxWaitMs, shareAcquireMode, topics } = request;
  if (request.isRenewAck && (maxBytes !== 0 || minBytes !== 0 || maxRecords !== 0 || maxWaitMs !== 0))
    return invalid('maxBytes, minBytes, maxRecords and maxWaitMs must be 0 if isRenewAck is true.');
  if (shareAcquireMode < 0 || shareAcquireMode > RECORD_LIMIT_MODE)
    return invalid('Unknown share acquire mode.');
  if (request.shareSessionEpoch !== INITIAL_EPOCH) return null;
  const acknowledges = topics.some(({ partitions }) =>
    partitions.some(({ acknowledgementBatches }) => acknowledgementBatches.length > 0),
  );
  return acknowledges ? invalid('A request that opens a share session cannot acknowledge records.') : null;
}

function sessionFor(
  { share: { sessions }, metadataCache }: ShareApiServices,
  { connection }: ShareFetchContext,
  request: ShareFetchRequest,
): ShareSession | ErrorCode {
  const [groupId, memberId] = [request.groupId as string, request.memberId as string];
  const epoch = request.shareSessionEpoch;
  const session =
    epoch === INITIAL_EPOCH
      ? sessions.open(groupId, memberId, connection)
      : sessions.resume(groupId, memberId, epoch);
  if (typeof session === 'number' || epoch === FINAL_EPOCH) return session;
  return sessions.update(session, request, metadataCache.image.topics)
    ? session
    : ErrorCode.SHARE_SESSION_LIMIT_REACHED;
}

function fail({ counters }: ShareApiServices, context: ShareFetchContext, error: ShareError): void {
  counters.api(context.apiKey).errors++;
  context.respond({
    ...error,
    throttleTimeMs: 0,
    acquisitionLockTimeoutMs: 0,
    responses: [],
    nodeEndpoints: [],
  });
}

/**
 * Clients retry immediately when the session cache is full, so the rejection takes as long as an empty fetch.
 */
function rejectLater(
  services: ShareApiServices,
  delayedFetches: DelayedFetches,
  context: ShareFetchContext,
  maxWaitMs: number,
): void {
  const { timerWheel } = services;
  const stopWaiting = (): void => {
    timerWheel.cancel(timer);
    delayedFetches.delete(timer);
  };
  const timer = new CallbackTimer(() => {
    stopWaiting();
    fail(services, context, shareError(ErrorCode.SHARE_SESSION_LIMIT_REACHED));
  });
  context.onCancelled = stopWaiting;
  delayedFetches.add(timer);
  timerWheel.schedule(timer, context.receivedMs + (delayedFetches.stopped ? 0 : maxWaitMs));
}
