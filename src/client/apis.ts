import { VERSION } from '../base/version.ts';
import type { SendPart } from '../io/network.ts';
import { codecOf } from '../protocol/codec.ts';
import { OffsetEstimatesRequest } from '../protocol/extensions/offset-estimates.ts';
import { encodeRequest, responseBodyStart } from '../protocol/headers.ts';
import { ApiVersionsRequest, ApiVersionsResponse } from '../protocol/messages/api-versions.ts';
import { CreatePartitionsRequest, CreatePartitionsResponse } from '../protocol/messages/create-partitions.ts';
import { CreateTopicsRequest, CreateTopicsResponse } from '../protocol/messages/create-topics.ts';
import { DeleteRecordsRequest, DeleteRecordsResponse } from '../protocol/messages/delete-records.ts';
import { DeleteTopicsRequest, DeleteTopicsResponse } from '../protocol/messages/delete-topics.ts';
import { ClusterWorkersRequest, ClusterWorkersResponse } from '../protocol/extensions/cluster-workers.ts';
import { DescribeConfigsRequest, DescribeConfigsResponse } from '../protocol/messages/describe-configs.ts';
import { FetchRequest, FetchResponse } from '../protocol/messages/fetch.ts';
import { InitProducerIdRequest, InitProducerIdResponse } from '../protocol/messages/init-producer-id.ts';
import { ListOffsetsResponse } from '../protocol/messages/list-offsets.ts';
import { MetadataRequest, MetadataResponse } from '../protocol/messages/metadata.ts';
import { CleanedOffsetRequest, CleanedOffsetResponse } from '../protocol/extensions/cleaned-offset.ts';
import { ProduceRequest, ProduceResponse } from '../protocol/messages/produce.ts';
import { ProtocolError } from '../protocol/protocol-error.ts';
import type { InputOf, MessageOf, MessageSpec } from '../protocol/schema.ts';
import { stableVersions } from '../protocol/versions.ts';
import type { Call } from './call.ts';

/** The client software version reported to brokers. */
export const CLIENT_VERSION: string = VERSION;

export interface CallOptions {
  /** Whether the decoded response holds views into the frame. */
  readonly retainsFrame?: boolean;
}

/**
 * Builds a `Call` from an API's request and response schemas. The latest version is excluded if it is
 * unstable.
 */
export function defineCall<Q extends MessageSpec, A extends MessageSpec>(
  request: Q,
  response: A,
  options: CallOptions = {},
): Call<InputOf<Q>, MessageOf<A>> {
  return {
    key: request.apiKey ?? -1,
    name: request.name.replace(/Request$/, ''),
    ...stableVersions(request),
    retainsFrame: options.retainsFrame ?? false,

    encode(version, correlationId, clientId, body) {
      // Client requests contain only buffers, never file ranges.
      return encodeRequest({ request }, version, correlationId, clientId, body) as SendPart[];
    },

    decode(version, buffer, start, end) {
      const bodyStart = responseBodyStart({ response }, version, buffer, start, end);
      const codec = codecOf(response, version);
      const message = codec.decode(buffer, bodyStart, end);
      if (codec.lastEnd !== end) {
        throw new ProtocolError('length', `${end - codec.lastEnd} trailing bytes after ${response.name}`);
      }
      return message;
    },
  };
}

export const PRODUCE = defineCall(ProduceRequest, ProduceResponse);
/** The records in the response are views into the frame. */
export const FETCH = defineCall(FetchRequest, FetchResponse, { retainsFrame: true });
export const LIST_OFFSETS = defineCall(OffsetEstimatesRequest, ListOffsetsResponse);
export const OFFSET_FOR_LEADER_EPOCH = defineCall(CleanedOffsetRequest, CleanedOffsetResponse);
export const METADATA = defineCall(MetadataRequest, MetadataResponse);
export const API_VERSIONS = defineCall(ApiVersionsRequest, ApiVersionsResponse);
export const CREATE_PARTITIONS = defineCall(CreatePartitionsRequest, CreatePartitionsResponse);
export const CREATE_TOPICS = defineCall(CreateTopicsRequest, CreateTopicsResponse);
export const DELETE_RECORDS = defineCall(DeleteRecordsRequest, DeleteRecordsResponse);
export const DELETE_TOPICS = defineCall(DeleteTopicsRequest, DeleteTopicsResponse);
export const DESCRIBE_CLUSTER = defineCall(ClusterWorkersRequest, ClusterWorkersResponse);
export const DESCRIBE_CONFIGS = defineCall(DescribeConfigsRequest, DescribeConfigsResponse);
export const INIT_PRODUCER_ID = defineCall(InitProducerIdRequest, InitProducerIdResponse);
