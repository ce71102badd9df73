import { jsonRoute, type Route } from '../../../http/route.ts';
import { onTopic } from '../../authorize.ts';
import { TopicParams } from '../model.ts';
import { mebibytes } from '../route-text.ts';
import { MAX_PRODUCE_HEADERS, MAX_PRODUCE_RECORDS, ProduceRequest, ProduceResponse } from './model.ts';
import { MAX_REQUEST_SCHEMAS } from './payload-encoder.ts';
import { MAX_PRODUCE_BODY_BYTES, produce } from './produce.ts';
import { DELIVERY_TIMEOUT_MS, MAX_PENDING_BYTES, MAX_PENDING_REQUESTS } from './producer-pool.ts';

export const PRODUCE_ROUTES: readonly Route[] = [
  jsonRoute({
    tag: 'Records',
    params: TopicParams,
    id: 'produceRecords',
    method: 'POST',
    path: '/topics/{topic}/records',
    summary: 'Produce records',
    description:
      'Produces idempotently with `acks=all`, and never creates the topic. If a record cannot be ' +
      'encoded or is refused, nothing is written. The broker may still reject some batches, so check `failed`. A ' +
      `request has at most ${mebibytes(MAX_PRODUCE_BODY_BYTES)}, ${MAX_PRODUCE_RECORDS} records, ` +
      `${MAX_PRODUCE_HEADERS} headers per record and ${MAX_REQUEST_SCHEMAS} schemas, and the topic's ` +
      `\`max.message.bytes\` applies. Delivery is retried for ${DELIVERY_TIMEOUT_MS / 1000} s; a record ` +
      `that times out may have been written. A user may have ${MAX_PENDING_REQUESTS} requests or ` +
      `${mebibytes(MAX_PENDING_BYTES)} awaiting acknowledgment.`,
    body: ProduceRequest,
    maxBodyBytes: MAX_PRODUCE_BODY_BYTES,
    response: ProduceResponse,
    worker: 'write',
    authorize: onTopic('WRITE'),
    handle: produce,
  }),
];
