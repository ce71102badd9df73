import { ErrorCode } from '../base/errors.ts';

/**
 * Errors that Kafka does not count as failed requests, because clients or a failover routinely cause them.
 */
const EXPECTED_PRODUCE_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
  ErrorCode.CORRUPT_MESSAGE,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);
const EXPECTED_FETCH_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.INCONSISTENT_TOPIC_ID,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.REPLICA_NOT_AVAILABLE,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.OFFSET_OUT_OF_RANGE,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]);

/**
 * The counters of one topic on this broker, as in Kafka's BrokerTopicMetrics. Requests count per partition.
 */
export class TopicTraffic {
  recordsIn = 0;
  bytesIn = 0;
  /** Bytes sent to consumers. */
  bytesOut = 0;
  produceRequests = 0;
  failedProduceRequests = 0;
  fetchRequests = 0;
  failedFetchRequests = 0;

  recordProduceError(errorCode: ErrorCode): void {
    if (!EXPECTED_PRODUCE_ERRORS.has(errorCode)) this.failedProduceRequests++;
  }

  recordFetch(errorCode: ErrorCode): void {
    this.fetchRequests++;
    if (errorCode !== ErrorCode.NONE && !EXPECTED_FETCH_ERRORS.has(errorCode)) this.failedFetchRequests++;
  }

  add(other: TopicTraffic): void {
    this.recordsIn += other.recordsIn;
    this.bytesIn += other.bytesIn;
    this.bytesOut += other.bytesOut;
    this.produceRequests += other.produceRequests;
    this.failedProduceRequests += other.failedProduceRequests;
    this.fetchRequests += other.fetchRequests;
    this.failedFetchRequests += other.failedFetchRequests;
  }
}
