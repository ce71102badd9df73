/** Produces the records of one request. Nothing is sent unless all of them can be encoded. */
import type { Random } from '../../../../base/random.ts';
import { ClientError, UnknownOutcomeError } from '../../../../client/client-error.ts';
import type { TopicInfo } from '../../../../client/metadata-cache.ts';
import type { Producer, ProducerRecord } from '../../../../client/producer/producer.ts';
import type { CompressionCodec } from '../../../../io/compute.ts';
import {
  type Destination,
  describeDestination,
  type OutgoingRecord,
  placeRecord,
  toDestination,
  WriteRefusal,
} from '../../../../topic-data/write/destination.ts';
import { SchemaCheck } from '../../../../topic-data/write/schema-check.ts';
import type { RouteContext } from '../../../http/route.ts';
import { PAGE_RETRY_MS, sharedCluster } from '../clients.ts';
import { codecOf } from '../codec.ts';
import type { ProduceRequest, ProduceResponse, ProduceResult } from './model.ts';
import { Pacer } from '../../../../topic-data/pacer.ts';
import { problemOf } from '../problem.ts';
import { describeTopic } from '../../../../topic-data/scan/topic-reader.ts';
import { COMPRESSION_NAMES } from '../render.ts';
import { type FlatRecord, flattenRecords } from './nested-json.ts';
import { encodePlain, invalidRecord, PayloadEncoder } from './payload-encoder.ts';
import { BATCH_BYTES, createProducerPool } from './producer-pool.ts';

export const MAX_PRODUCE_BODY_BYTES = 32 * 1024 * 1024;

type ProduceContext = RouteContext<{ readonly topic: string }, unknown, ProduceRequest>;

interface EncodedRecord extends OutgoingRecord {
  readonly sizeBytes: number;
}

export async function produce(context: ProduceContext): Promise<ProduceResponse> {
  const { caller, params, body, bodyText, signal } = context;
  const topic = await describeTopic(sharedCluster(caller), params.topic, PAGE_RETRY_MS);
  const codec = codecOf(context, params.topic, {});
  const encoder = new PayloadEncoder(codec);
  const destination = await destinationOf(context, topic);
  // A partition in the request is the caller's choice.
  const policy = {
    timestamps: body.timestamps,
    allowInternal: body.allowInternal,
    partitioning: 'keep',
    optionStyle: 'field',
  } as const;
  const nowMs = caller.ports.clock.wallMs();
  const pacer = new Pacer(caller.ports.clock);
  const encoded: EncodedRecord[] = [];
  for (const [i, record] of flattenRecords(body.records, bodyText).entries()) {
    const outgoing = await encodeRecord(encoder, topic, record, `records[${i}]`);
    encoded.push({ ...outgoing, ...placeRecord(outgoing, destination, policy, nowMs) });
    if (pacer.isDue) await pacer.pause();
  }
  const mismatch = body.force === true ? null : await SchemaCheck.of(codec).findMismatch(encoded);
  if (mismatch !== null) {
    const { encoding } = mismatch;
    const schema = encoding?.schemaContext
      ? `the schemaContext "${encoding.schemaContext}"`
      : "the topic's schema";
    const remedy = encoding ? `the encoding "schema" with ${schema}, or ` : '';
    throw new WriteRefusal(
      'SCHEMA_MISMATCH',
      `records[${mismatch.index}].${mismatch.part}: ${mismatch.reason}; use ${remedy}force=true in the body to write it anyway`,
    );
  }
  const records = spreadKeylessRecords(encoded, topic, caller.ports.random);

  const compression = COMPRESSION_NAMES.indexOf(body.compression ?? 'none') as CompressionCodec;
  const sizeBytes = encoded.reduce((sum, record) => sum + record.sizeBytes, 0);
  const errors: ClientError[] = [];
  let results: ProduceResult[] = [];
  await caller
    .shared(createProducerPool)
    .withProducer({ topic, compression, sizeBytes, signal }, async (producer) => {
      results = await Promise.all(records.map((record) => send(producer, record, errors)));
      return errors.length === 0;
    });
  if (errors.length === records.length) throw requestErrorOf(errors);
  return { results, failed: errors.length };
}

/** Only a timestamp needs the topic's configs, which cost another request. */
async function destinationOf(
  { caller, config, body }: ProduceContext,
  { name, partitions }: TopicInfo,
): Promise<Destination> {
  const registryTopic = config.registry?.topic;
  if (name === registryTopic || body.records.some(({ timestamp }) => timestamp !== undefined))
    return await describeDestination(caller.admin, name, partitions.length, registryTopic);
  return toDestination(name, partitions.length, []);
}

async function encodeRecord(
  encoder: PayloadEncoder,
  topic: TopicInfo,
  record: FlatRecord,
  path: string,
): Promise<EncodedRecord> {
  const { partition, timestamp } = record;
  const count = topic.partitions.length;
  if (partition !== undefined && partition >= count)
    throw invalidRecord(`${path}.partition`, `topic ${topic.name} has partitions 0 to ${count - 1}`);
  if (timestamp !== undefined && !Number.isSafeInteger(Number(timestamp)))
    throw invalidRecord(`${path}.timestamp`, `expected at most ${Number.MAX_SAFE_INTEGER}`);
  let sizeBytes = 0;
  const headers = (record.headers ?? []).map((header, i) => {
    const keyBytes = encodePlain(header.key, `${path}.headers[${i}].key`);
    const valueBytes = encodePlain(header.value, `${path}.headers[${i}].value`);
    sizeBytes += (keyBytes?.length ?? 0) + (valueBytes?.length ?? 0);
    return { key: header.key, value: valueBytes };
  });
  const key = await encoder.encode(record.key, `${path}.key`, 'key', headers);
  const value = await encoder.encode(record.value, `${path}.value`, 'value', headers);
  sizeBytes += (key.bytes?.length ?? 0) + (value.bytes?.length ?? 0);
  return {
    topic: topic.name,
    key: key.bytes,
    value: value.bytes,
    schemas: { key: key.schema, value: value.schema },
    headers,
    sizeBytes,
    ...(partition === undefined ? {} : { partition }),
    ...(timestamp === undefined ? {} : { timestampMs: Number(timestamp) }),
  };
}

/**
 * As in the Java client, records without a key stick to a random available partition for a batch's worth of
 * bytes. Each request starts on a new partition.
 */
function spreadKeylessRecords(
  records: readonly EncodedRecord[],
  topic: TopicInfo,
  random: Random,
): ProducerRecord[] {
  const available = topic.partitions.filter(({ leader }) => leader >= 0);
  const candidates = available.length > 0 ? available : topic.partitions;
  let sticky = 0;
  let stickyBytes = BATCH_BYTES;
  return records.map((record) => {
    if (record.partition !== undefined || record.key !== null) return record;
    if (stickyBytes >= BATCH_BYTES) {
      sticky = candidates[random.below(candidates.length)]?.partition ?? 0;
      stickyBytes = 0;
    }
    stickyBytes += record.sizeBytes;
    return { ...record, partition: sticky };
  });
}

/** A client that gets an error instead of results must still learn that a retry could write duplicates. */
function requestErrorOf(errors: readonly ClientError[]): ClientError {
  const unknown = errors.find((error) => error instanceof UnknownOutcomeError);
  if (unknown === undefined) return errors[0] as ClientError;
  return new ClientError(unknown.reason, `${unknown.message}; the records may have been written`, unknown);
}

function send(producer: Producer, record: ProducerRecord, errors: ClientError[]): Promise<ProduceResult> {
  return new Promise((resolve) => {
    producer.produce(record, (error, offset, timestampMs, partition) => {
      if (error === null) {
        resolve({
          partition,
          offset: offset < 0 ? null : String(offset),
          timestamp: String(timestampMs),
          error,
          mayHaveBeenWritten: false,
        });
        return;
      }
      errors.push(error);
      resolve({
        partition: null,
        offset: null,
        timestamp: null,
        error: problemOf(error),
        mayHaveBeenWritten: error instanceof UnknownOutcomeError,
      });
    });
  });
}
