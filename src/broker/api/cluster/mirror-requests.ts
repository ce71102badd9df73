/** Serves the mirror requests in the tagged fields of DescribeLogDirs and AlterReplicaLogDirs (ADR 70). */
import { unreachable } from '../../../base/assert.ts';
import { BrokerError } from '../../../base/broker-error.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { ClientError } from '../../../client/client-error.ts';
import { mirrorEntries } from '../../../metadata/mirrors/mirror-records.ts';
import { SourceError } from '../../../mirroring/source-catalog.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  MirrorReadRequest,
  MirrorReadResponse,
  type MirrorResult,
  MirrorWriteRequest,
  MirrorWriteResponse,
} from '../../../protocol/extensions/mirror-messages.ts';
import {
  emptyResult,
  encodeItems,
  isWrite,
  type MirrorRequest,
} from '../../../protocol/mirrors/mirror-requests.ts';
import { parseRequest } from '../../../protocol/mirrors/payload-validation.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { ApiHandler } from '../../../server/dispatch-table.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import { applyChange, type ChangeServices, refreshMirror } from '../../mirroring/requests/change-mirror.ts';
import {
  completeSteps,
  localEndOffsets,
  localProgress,
  storedState,
} from '../../mirroring/requests/local-reports.ts';
import { applyOffsetCopy } from '../../mirroring/sync/apply-offset-copy.ts';
import type { Services } from '../services.ts';

type MirrorServices = Services & ChangeServices & { readonly groups: GroupCoordinator };

/** Any one of the operations on the cluster suffices. */
const OPERATIONS: Readonly<Record<MirrorRequest['type'], readonly [number, ...number[]]>> = {
  state: [AclOperation.DESCRIBE],
  syncs: [AclOperation.DESCRIBE],
  progress: [AclOperation.DESCRIBE, AclOperation.CLUSTER_ACTION],
  'end-offsets': [AclOperation.CLUSTER_ACTION],
  'copy-offsets': [AclOperation.CLUSTER_ACTION],
  change: [AclOperation.ALTER],
  'cut-over': [AclOperation.ALTER],
};

/** Bounds the JSON that is parsed for anyone but a broker, which happens before authorization. */
const MAX_CLIENT_PAYLOAD_BYTES = 1 << 20;

export function withMirrorRequests(services: MirrorServices, handler: ApiHandler): ApiHandler {
  const isRead = handler.apiKey === ApiKey.DESCRIBE_LOG_DIRS;
  return {
    ...handler,
    request: isRead ? MirrorReadRequest : MirrorWriteRequest,
    response: isRead ? MirrorReadResponse : MirrorWriteResponse,
    handle(context, body: { readonly mirrorRequest?: Buffer | null }) {
      const payload = body.mirrorRequest ?? null;
      if (payload === null) return handler.handle(context, body);
      const respond = (mirrorResult: MirrorResult): void => {
        if (!context.cancelled) context.respond({ throttleTimeMs: 0, results: [], mirrorResult });
      };
      const admitted = admit(services, context, payload);
      if (!('request' in admitted)) return respond(admitted);
      return void serve(services, context, admitted.request)
        .catch(failureResult)
        .then(respond)
        .catch((error: unknown) => context.fail(error));
    },
  };
}

function admit(
  { authorizer }: Services,
  context: RequestContext,
  payload: Buffer,
): { readonly request: MirrorRequest } | MirrorResult {
  const permits = (operation: number): boolean =>
    authorizer.permits(context, operation, ResourceType.CLUSTER, CLUSTER_RESOURCE);
  if (payload.length > MAX_CLIENT_PAYLOAD_BYTES && !permits(AclOperation.CLUSTER_ACTION))
    return emptyResult(ErrorCode.INVALID_REQUEST, `The request exceeds ${MAX_CLIENT_PAYLOAD_BYTES} bytes.`);
  const request = parseRequest(payload);
  if (typeof request === 'string') return emptyResult(ErrorCode.INVALID_REQUEST, request);
  if (isWrite(request) && context.apiKey === ApiKey.DESCRIBE_LOG_DIRS)
    return emptyResult(ErrorCode.INVALID_REQUEST, 'DescribeLogDirs cannot carry a change.');
  const operation = OPERATIONS[request.type].find(permits) ?? OPERATIONS[request.type][0];
  const isAllowed = authorizer.authorize(context, operation, ResourceType.CLUSTER, CLUSTER_RESOURCE);
  return isAllowed ? { request } : emptyResult(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
}

async function serve(
  services: MirrorServices,
  context: RequestContext,
  request: MirrorRequest,
): Promise<MirrorResult> {
  const { clock, metadataCache, mirrors } = services;
  const list = async (items: Iterable<object>): Promise<MirrorResult> => ({
    ...emptyResult(ErrorCode.NONE),
    items: await completeSteps(clock, encodeItems(items)),
  });
  switch (request.type) {
    case 'state':
      return (
        (await checkExists(services, request.mirror)) ??
        list(storedState(metadataCache.image, request.mirror, clock.wallMs()))
      );
    case 'progress':
      return list(localProgress(mirrors, request.mirror));
    case 'syncs':
      return list(mirrors.syncs());
    case 'end-offsets':
      return list(localEndOffsets(services.partitions, request.topic));
    case 'copy-offsets':
      return list([await applyOffsetCopy(services.groups, metadataCache, request.copy)]);
    case 'change':
      return applyChange(services, request.command, (cancel) => (context.onCancelled = cancel));
    case 'cut-over': {
      // "All topics" must include those that another broker has already described to the client.
      const found = await refreshMirror(services, request.cutover.mirror);
      if (found.errorCode !== ErrorCode.NONE) return found;
      const sync = mirrors.syncOf(request.cutover.mirror);
      if (sync === null)
        return emptyResult(ErrorCode.BROKER_NOT_AVAILABLE, 'The broker is not running this mirror.');
      return list([await sync.cutOver(request.cutover)]);
    }
    default:
      return unreachable(request);
  }
}

/** The mirror may just have been created through another broker. */
async function checkExists(services: MirrorServices, mirror: string | null): Promise<MirrorResult | null> {
  if (mirror === null || mirrorEntries(services.metadataCache.image.configs).has(mirror)) return null;
  const found = await refreshMirror(services, mirror);
  return found.errorCode === ErrorCode.NONE ? null : found;
}

function failureResult(error: unknown): MirrorResult {
  if (error instanceof BrokerError && error.code === 'CONFIG_INVALID')
    return emptyResult(ErrorCode.INVALID_CONFIG, error.message);
  if (error instanceof ClientError)
    return emptyResult(error.errorCode || ErrorCode.BROKER_NOT_AVAILABLE, error.message);
  if (error instanceof BrokerError || error instanceof SourceError)
    return emptyResult(ErrorCode.UNKNOWN_SERVER_ERROR, error.message);
  throw error;
}
