import { varintEnd, writeUnsignedVarint } from '../base/varint.ts';
import { ApiKey, apiByKey } from './api-keys.ts';
import { codecOf, type Part } from './codec.ts';
import { badLength, readLength, readString, truncated } from './decoding.ts';
import { stringSize, writeString } from './encoding.ts';
import { ProtocolError } from './protocol-error.ts';
import type { InputOf, MessageSpec } from './schema.ts';

/**
 * Request and response headers. A frame consists of an int32 size, a header and a body. Headers are encoded
 * by hand rather than from their schemas, so that they can be written into the headroom of the encoded body.
 *
 * - Request v1: apiKey int16, apiVersion int16, correlationId int32, clientId nullable string (int16 length)
 * - Request v2: v1 plus tagged fields; used by flexible versions
 * - Response v0: correlationId int32
 * - Response v1: v0 plus tagged fields; used by flexible versions, except for ApiVersions
 *
 * See `RequestHeader.java`, `ApiMessageTypeGenerator.java`, KIP-482 and KIP-511.
 */

const SIZE_BYTES = 4;
const CORRELATION_ID_BYTES = 4;
/** The API key, version, correlation ID and client ID length. */
const FIXED_REQUEST_HEADER_BYTES = 10;

export interface RequestHeader {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
  /** Empty if the client sent none. */
  readonly clientId: string;
  /** Position of the body in the buffer. */
  readonly bodyStart: number;
}

/**
 * Decodes the header of the request in `[start, end)`, which excludes the size prefix. The version may be
 * unsupported; any version from the first flexible one onward is assumed to have a flexible header.
 * @throws ProtocolError if the API key is unknown or the header is malformed.
 */
export function decodeRequestHeader(buffer: Buffer, start: number, end: number): RequestHeader {
  if (end - start < FIXED_REQUEST_HEADER_BYTES) throw truncated('request header');
  const apiKey = buffer.readInt16BE(start);
  const apiVersion = buffer.readInt16BE(start + 2);
  const correlationId = buffer.readInt32BE(start + 4);
  const length = buffer.readInt16BE(start + 8);
  const clientIdStart = start + FIXED_REQUEST_HEADER_BYTES;
  // A negative length means a null client ID.
  let bodyStart = clientIdStart + Math.max(0, length);
  if (bodyStart > end) throw badLength('request header clientId', length);
  const clientId = readString(buffer, clientIdStart, bodyStart, 'request header clientId');
  const api = apiByKey(apiKey);
  if (api === null) throw new ProtocolError('version', `unknown API key ${apiKey}`);
  if (apiVersion >= api.flexibleFrom) bodyStart = skipTaggedSection(buffer, bodyStart, end);
  return { apiKey, apiVersion, correlationId, clientId, bodyStart };
}

/** Skips the tagged fields and returns the position after them. */
function skipTaggedSection(buffer: Buffer, position: number, end: number): number {
  const path = 'header tagged fields';
  let count = readLength(buffer, position, end, path);
  position = varintEnd();
  for (; count > 0; count--) {
    readLength(buffer, position, end, path);
    const size = readLength(buffer, varintEnd(), end, path);
    position = varintEnd() + size;
    if (position > end) throw badLength(path, size);
  }
  return position;
}

/** The subset of `ApiDescription` needed for responses. */
interface ResponseApi<R extends MessageSpec> {
  readonly response: R;
}

/** The subset of `ApiDescription` needed for requests. */
interface RequestApi<Q extends MessageSpec> {
  readonly request: Q;
}

/**
 * Encodes a complete response frame. File ranges and large record buffers in `body` are returned as separate
 * parts without being copied.
 * @throws ProtocolError if this version cannot represent the body.
 */
export function encodeResponse<R extends MessageSpec>(
  api: ResponseApi<R>,
  version: number,
  correlationId: number,
  body: InputOf<R>,
): Part[] {
  const codec = codecOf(api.response, version);
  // ApiVersions always uses header v0, so that a client can parse the response before it knows which versions
  // the broker supports (KIP-511).
  const hasTaggedFields = codec.flexible && api.response.apiKey !== ApiKey.API_VERSIONS;
  const headroomBytes = SIZE_BYTES + CORRELATION_ID_BYTES + (hasTaggedFields ? 1 : 0);
  const parts = codec.encodeParts(body, headroomBytes);
  const first = parts[0] as Buffer;
  first.writeInt32BE(headroomBytes - SIZE_BYTES + codec.lastSize, 0);
  first.writeInt32BE(correlationId, SIZE_BYTES);
  if (hasTaggedFields) first[headroomBytes - 1] = 0;
  return parts;
}

/** Encodes the size prefix and header for a response body that was encoded separately. */
export function encodeResponseHeader(
  api: ResponseApi<MessageSpec>,
  version: number,
  correlationId: number,
  bodyBytes: number,
): Buffer {
  const { flexible } = codecOf(api.response, version);
  const hasTaggedFields = flexible && api.response.apiKey !== ApiKey.API_VERSIONS;
  const head = Buffer.alloc(SIZE_BYTES + CORRELATION_ID_BYTES + (hasTaggedFields ? 1 : 0));
  head.writeInt32BE(head.length - SIZE_BYTES + bodyBytes, 0);
  head.writeInt32BE(correlationId, SIZE_BYTES);
  return head;
}

/**
 * Encodes a complete request frame.
 * @throws ProtocolError if this version cannot represent the body.
 */
export function encodeRequest<Q extends MessageSpec>(
  api: RequestApi<Q>,
  version: number,
  correlationId: number,
  clientId: string | null,
  body: InputOf<Q>,
): Part[] {
  const codec = codecOf(api.request, version);
  const clientIdBytes = clientId === null ? 0 : stringSize(clientId, 'request header clientId');
  const headroomBytes = SIZE_BYTES + FIXED_REQUEST_HEADER_BYTES + clientIdBytes + (codec.flexible ? 1 : 0);
  const parts = codec.encodeParts(body, headroomBytes);
  const first = parts[0] as Buffer;
  first.writeInt32BE(headroomBytes - SIZE_BYTES + codec.lastSize, 0);
  first.writeInt16BE(api.request.apiKey ?? -1, 4);
  first.writeInt16BE(version, 6);
  first.writeInt32BE(correlationId, 8);
  if (clientId === null) first.writeInt16BE(-1, 12);
  else writeString(first, 12, clientId);
  if (codec.flexible) writeUnsignedVarint(first, headroomBytes - 1, 0);
  return parts;
}

/**
 * Reads the correlation ID of the response in `[start, end)`.
 * @throws ProtocolError if the header is truncated.
 */
export function readCorrelationId(buffer: Buffer, start: number, end: number): number {
  if (end - start < CORRELATION_ID_BYTES) throw truncated('response header');
  return buffer.readInt32BE(start);
}

/**
 * Returns the position of the body in the response in `[start, end)`.
 * @throws ProtocolError if the header is malformed.
 */
export function responseBodyStart(
  api: ResponseApi<MessageSpec>,
  version: number,
  buffer: Buffer,
  start: number,
  end: number,
): number {
  // Called only for its bounds check.
  readCorrelationId(buffer, start, end);
  const position = start + CORRELATION_ID_BYTES;
  const hasTaggedFields =
    codecOf(api.response, version).flexible && api.response.apiKey !== ApiKey.API_VERSIONS;
  return hasTaggedFields ? skipTaggedSection(buffer, position, end) : position;
}
