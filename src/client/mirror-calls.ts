/** The client side of mirror requests, for admin clients and for brokers. */
import { ErrorCode } from '../base/errors.ts';
import type { Steps } from '../base/steps.ts';
import {
  MirrorReadRequest,
  MirrorReadResponse,
  type MirrorResult,
  MirrorWriteRequest,
  MirrorWriteResponse,
} from '../protocol/extensions/mirror-messages.ts';
import {
  decodeItems,
  isWrite,
  type ItemOf,
  type MirrorRequest,
} from '../protocol/mirrors/mirror-requests.ts';
import { defineCall } from './apis.ts';
import type { Call } from './call.ts';
import { ClientError, responseError } from './client-error.ts';

export interface MirrorResponse {
  readonly mirrorResult: MirrorResult | null;
}

const READ = defineCall(MirrorReadRequest, MirrorReadResponse);
const WRITE = defineCall(MirrorWriteRequest, MirrorWriteResponse);

/** A broker without mirrors sees a request for no log directories, which has no effect. */
export function mirrorCall(request: MirrorRequest): Call<null, MirrorResponse> {
  const call = isWrite(request) ? WRITE : READ;
  const body = { topics: [], dirs: [], mirrorRequest: Buffer.from(JSON.stringify(request)) };
  return {
    ...call,
    encode: (version, correlationId, clientId) => call.encode(version, correlationId, clientId, body),
  };
}

/** @throws ClientError, with UNSUPPORTED_VERSION if the broker does not support mirrors */
export function* responseItems<R extends MirrorRequest>(
  request: R,
  { mirrorResult }: MirrorResponse,
): Steps<ItemOf<R>[]> {
  const operation = operationOf(request);
  if (mirrorResult === null) {
    const detail =
      'The broker does not support mirrors. It runs Apache Kafka or an older release of Odradek.';
    throw responseError(operation, ErrorCode.UNSUPPORTED_VERSION, detail);
  }
  const { errorCode, errorMessage } = mirrorResult;
  if (errorCode !== ErrorCode.NONE) throw responseError(operation, errorCode, errorMessage);
  const items = yield* decodeItems(mirrorResult.items);
  if (items === null) throw new ClientError('MALFORMED_RESPONSE', `${operation}: the result is not JSON`);
  return items as ItemOf<R>[];
}

/** @throws ClientError */
export function onlyItem<T>([item]: readonly T[]): T {
  if (item === undefined) throw new ClientError('MALFORMED_RESPONSE', 'the mirror response has no result');
  return item;
}

function operationOf(request: MirrorRequest): string {
  if (request.type === 'change') return `${request.command.type} mirror ${request.command.mirror}`;
  if (request.type === 'cut-over') return `${request.cutover.mode} mirror ${request.cutover.mirror}`;
  if (request.type === 'end-offsets') return `list end offsets of ${request.topic}`;
  return request.type === 'copy-offsets' ? 'copy group offsets' : 'describe mirrors';
}
