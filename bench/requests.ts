/** Builds the request frames that the load generator sends, using the project's own codecs. */
import type { Uuid } from '../src/base/uuid.ts';
import { PortableCompute } from '../src/io/node/portable/compute.ts';
import { FetchRequest, FetchResponse } from '../src/protocol/messages/fetch.ts';
import { ProduceRequest, ProduceResponse } from '../src/protocol/messages/produce.ts';
import { codecOf } from '../src/protocol/codec.ts';
import { encodeRequest, responseBodyStart } from '../src/protocol/headers.ts';
import { BATCH_HEADER_BYTES } from '../src/records/batch.ts';
import { buildBatch } from '../src/records/builder.ts';

/** The versions used by Apache Kafka 4 clients. */
const PRODUCE_VERSION = 12;
const FETCH_VERSION = 17;
const CLIENT_ID = 'bench';
const SESSIONLESS_EPOCH = -1;
/** Approximate encoding overhead per record. */
const RECORD_OVERHEAD_BYTES = 11;

/** Returns an ApiVersions v0 request without its size prefix. */
export function apiVersionsFrame(): Buffer {
  // API key 18, version 0, correlation ID 1, client ID "bench".
  return Buffer.from('0012000000000001000562656e6368', 'hex');
}

/** Prepends the size prefix. */
export function framed(content: Buffer): Buffer {
  const size = Buffer.alloc(4);
  size.writeInt32BE(content.length);
  return Buffer.concat([size, content]);
}

/** Builds a batch of exactly `sizeBytes` from records of about `recordBytes` each. */
export function batchOfSize(sizeBytes: number, recordBytes: number): { batch: Buffer; records: number } {
  const count = Math.max(1, Math.floor((sizeBytes - BATCH_HEADER_BYTES) / recordBytes));
  const compute = new PortableCompute();
  const timestampMs = Date.now();
  const build = (lastValueBytes: number): Buffer => {
    const records = Array.from({ length: count }, (_, i) => ({
      key: null,
      value: Buffer.alloc(
        i === count - 1 ? lastValueBytes : recordBytes - RECORD_OVERHEAD_BYTES,
        0x61 + (i % 26),
      ),
      timestampMs,
    }));
    return buildBatch({ records }, compute);
  };
  // Pad the last value to reach the exact size. Its varint length fields grow with it, so try several
  // lengths.
  const minBytes = build(0).length;
  for (
    let valueBytes = Math.max(0, sizeBytes - minBytes - 8);
    valueBytes <= sizeBytes - minBytes;
    valueBytes++
  ) {
    const batch = build(valueBytes);
    if (batch.length === sizeBytes) return { batch, records: count };
  }
  throw new Error(`cannot build a batch of exactly ${sizeBytes} bytes from ${recordBytes}-byte records`);
}

/** Returns a size-prefixed Produce request. */
export function produceFrame(topic: string, partition: number, batch: Buffer, acks = 1): Buffer {
  const topicData = [{ name: topic, partitionData: [{ index: partition, records: batch }] }];
  const parts = encodeRequest({ request: ProduceRequest }, PRODUCE_VERSION, 1, CLIENT_ID, {
    transactionalId: null,
    acks,
    timeoutMs: 30_000,
    topicData,
  });
  return Buffer.concat(parts as Buffer[]);
}

/** Returns the error code in a size-prefixed Produce response for a single partition. */
export function produceErrorCode(response: Buffer): number {
  const api = { response: ProduceResponse };
  const start = responseBodyStart(api, PRODUCE_VERSION, response, 4, response.length);
  const body = codecOf(ProduceResponse, PRODUCE_VERSION).decode(response, start, response.length);
  return body.responses[0]?.partitionResponses[0]?.errorCode ?? -1;
}

export interface FetchOptions {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly offset: number;
  readonly maxBytes: number;
  readonly minBytes?: number;
  readonly maxWaitMs?: number;
}

/** Returns a size-prefixed, sessionless Fetch request. */
export function fetchFrame(options: FetchOptions): Buffer {
  const { topicId, partition, offset, maxBytes } = options;
  const parts = encodeRequest({ request: FetchRequest }, FETCH_VERSION, 1, CLIENT_ID, {
    maxWaitMs: options.maxWaitMs ?? 500,
    minBytes: options.minBytes ?? 1,
    maxBytes,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: SESSIONLESS_EPOCH,
    topics: [{ topicId, partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: maxBytes }] }],
    forgottenTopicsData: [],
    rackId: '',
  });
  return Buffer.concat(parts as Buffer[]);
}

/** Decodes a size-prefixed Fetch response for a single partition. The records are a view of `response`. */
export function fetchedPartition(response: Buffer): { errorCode: number; records: Buffer } {
  const start = responseBodyStart({ response: FetchResponse }, FETCH_VERSION, response, 4, response.length);
  const body = codecOf(FetchResponse, FETCH_VERSION).decode(response, start, response.length);
  const partition = body.responses[0]?.partitions[0];
  return { errorCode: partition?.errorCode ?? -1, records: partition?.records ?? Buffer.alloc(0) };
}

/** Returns a size-prefixed request for the bare sendfile server. */
export function bareFetchFrame(position: number, lengthBytes: number): Buffer {
  const frame = Buffer.alloc(16);
  frame.writeInt32BE(12, 0);
  frame.writeBigInt64BE(BigInt(position), 4);
  frame.writeInt32BE(lengthBytes, 12);
  return frame;
}
