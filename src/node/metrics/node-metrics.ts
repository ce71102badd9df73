import { apiName } from '../../protocol/api-keys.ts';
import type { ApiCounters, Counters } from '../../server/counters.ts';
import type { Metric } from './metric.ts';

export const NODE_METRICS: readonly Metric[] = [
  {
    kind: 'counter',
    name: 'requests_total',
    help: 'Requests dispatched to a handler.',
    label: 'api',
    value: (counters) => perApi(counters, (api) => api.requests),
  },
  {
    kind: 'counter',
    name: 'responses_total',
    help: 'Responses sent.',
    label: 'api',
    value: (counters) => perApi(counters, (api) => api.responses),
  },
  {
    kind: 'counter',
    name: 'request_errors_total',
    help:
      'Produce requests with an error, plus request and partition errors in Fetch responses. ' +
      'Always 0 for other APIs.',
    label: 'api',
    value: (counters) => perApi(counters, (api) => api.errors),
  },
  {
    kind: 'counter',
    name: 'request_seconds_total',
    help: 'Total time from dispatching a request to sending its response.',
    label: 'api',
    value: (counters) => perApi(counters, (api) => api.durationMsSum / 1000),
  },
  {
    kind: 'counter',
    name: 'throttled_requests_total',
    help: 'Requests that exceeded a quota.',
    label: 'api',
    value: (counters) => perApi(counters, (api) => api.throttled),
  },
  {
    kind: 'counter',
    name: 'throttle_seconds_total',
    help: 'Total time for which quotas have throttled connections.',
    label: 'api',
    value: (counters) => perApi(counters, (api) => api.throttleMsSum / 1000),
  },
  {
    kind: 'counter',
    name: 'authentication_failures_total',
    help: 'Failed SASL authentications, and client certificates that no principal mapping rule matches.',
    label: 'listener',
    value: ({ listeners }) =>
      new Map([...listeners].map(([name, { authenticationFailures }]) => [name, authenticationFailures])),
  },
  {
    kind: 'counter',
    name: 'connections_accepted_total',
    help: 'Connections accepted.',
    value: (counters) => counters.connectionsAccepted,
  },
  {
    kind: 'counter',
    name: 'connections_closed_total',
    help:
      'Connections closed, by reason: peer (by the client), local (by this node), reset (socket error), ' +
      'frame-size (invalid request size), frame-timeout (stalled request) or range (segment became ' +
      'unavailable during a response).',
    label: 'reason',
    value: (counters) => counters.closed,
  },
  { kind: 'gauge', name: 'connections', help: 'Open connections.', value: (_, gauges) => gauges.connections },
  {
    kind: 'counter',
    name: 'received_frames_total',
    help: 'Frames received.',
    value: (counters) => counters.framesReceived,
  },
  {
    kind: 'counter',
    name: 'received_bytes_total',
    help: 'Bytes received in request frames.',
    value: (counters) => counters.bytesReceived,
  },
  {
    kind: 'counter',
    name: 'sent_bytes_total',
    help: 'Bytes sent in responses.',
    value: (counters) => counters.bytesSent,
  },
  {
    kind: 'counter',
    name: 'network_thread_bytes_total',
    help: 'Bytes that network threads transferred instead of the main thread, by direction: received or sent.',
    label: 'direction',
    value: (_, gauges) => gauges.networkThreadBytes,
  },
  {
    kind: 'counter',
    name: 'malformed_frames_total',
    help: 'Frames that could not be parsed as a request. Each closes its connection.',
    value: (counters) => counters.malformedFrames,
  },
  {
    kind: 'counter',
    name: 'trailing_bytes_total',
    help: 'Ignored bytes after the end of a request.',
    value: (counters) => counters.trailingBytes,
  },
  {
    kind: 'counter',
    name: 'handler_failures_total',
    help: 'Unexpected errors in request handlers. Each closes its connection.',
    value: (counters) => counters.handlerFailures,
  },
  {
    kind: 'gauge',
    name: 'retained_frame_bytes',
    help: 'Bytes of request frames retained by pending requests.',
    value: (_, gauges) => gauges.retainedBytes,
  },
  {
    kind: 'gauge',
    name: 'event_loop_iteration_max_seconds',
    help: 'Longest time spent handling frames in one event loop iteration since startup.',
    value: (counters) => counters.longestIterationMs / 1000,
  },
  {
    kind: 'counter',
    name: 'slow_event_loop_iterations_total',
    help: 'Event loop iterations that spent more than 5 ms handling frames.',
    value: (counters) => counters.longIterations,
  },
  {
    kind: 'gauge',
    name: 'groups',
    help: 'Groups coordinated by this broker.',
    value: (_, gauges) => gauges.coordinators.groups,
  },
  {
    kind: 'gauge',
    name: 'committed_offsets',
    help: "Committed offsets held by this broker's group coordinator.",
    value: (_, gauges) => gauges.coordinators.offsets,
  },
  {
    kind: 'gauge',
    name: 'group_coordinator_shards',
    help: 'Loaded partitions of __consumer_offsets.',
    value: (_, gauges) => gauges.coordinators.shards,
  },
  {
    kind: 'gauge',
    name: 'transactional_ids',
    help: 'Transactional IDs coordinated by this broker.',
    value: (_, gauges) => gauges.transactions.ids,
  },
  {
    kind: 'gauge',
    name: 'open_transactions',
    help: 'Transactional IDs with an open transaction.',
    value: (_, gauges) => gauges.transactions.open,
  },
  {
    kind: 'gauge',
    name: 'ending_transactions',
    help: 'Transactions that are committing or aborting and still have markers to write.',
    value: (_, gauges) => gauges.transactions.ending,
  },
  {
    kind: 'counter',
    name: 'transaction_verification_failures_total',
    help: "Writes rejected because the partition is not part of the producer's transaction.",
    value: (counters) => counters.failedTransactionVerifications,
  },
  {
    kind: 'counter',
    name: 'appended_records_total',
    help: 'Records appended by producers.',
    value: (counters) => counters.recordsAppended,
  },
  {
    kind: 'counter',
    name: 'appended_record_bytes_total',
    help: 'Bytes of record batches appended by producers.',
    value: (counters) => counters.recordBytesAppended,
  },
  {
    kind: 'counter',
    name: 'failed_appends_total',
    help: 'Partition appends that failed or were not acknowledged.',
    value: (counters) => counters.failedAppends,
  },
  {
    kind: 'counter',
    name: 'fetched_record_bytes_total',
    help: 'Bytes of record batches returned to consumers.',
    value: (counters) => counters.recordBytesFetched,
  },
  {
    kind: 'counter',
    name: 'delayed_fetches_total',
    help: 'Fetch requests that waited for records.',
    value: (counters) => counters.fetchesDelayed,
  },
  {
    kind: 'counter',
    name: 'delayed_acknowledgements_total',
    help: 'Produce requests that waited for acknowledgements.',
    value: (counters) => counters.acksDelayed,
  },
  {
    kind: 'gauge',
    name: 'waiting_fetches',
    help: 'Fetch requests currently waiting for records.',
    value: (_, gauges) => gauges.waitingFetches,
  },
  {
    kind: 'gauge',
    name: 'fetch_sessions',
    help: 'Open fetch sessions.',
    value: (_, gauges) => gauges.fetchSessions,
  },
  {
    kind: 'gauge',
    name: 'fetch_session_partitions',
    help: 'Partitions cached in fetch sessions.',
    value: (_, gauges) => gauges.fetchSessionPartitions,
  },
  {
    kind: 'counter',
    name: 'fetch_sessions_created_total',
    help: 'Fetch sessions created.',
    value: (counters) => counters.sessionsCreated,
  },
  {
    kind: 'counter',
    name: 'fetch_sessions_evicted_total',
    help: 'Fetch sessions evicted from the cache.',
    value: (counters) => counters.sessionsEvicted,
  },
  {
    kind: 'counter',
    name: 'auto_created_topics_total',
    help: 'Topics created by auto.create.topics.enable.',
    value: (counters) => counters.topicsAutoCreated,
  },
  {
    kind: 'gauge',
    name: 'partitions',
    help: 'Replicas on this broker.',
    value: (_, gauges) => gauges.partitions,
  },
  {
    kind: 'gauge',
    name: 'leader_partitions',
    help: 'Partitions that this broker leads.',
    value: (_, gauges) => gauges.leaders,
  },
  {
    kind: 'gauge',
    name: 'log_bytes',
    help: 'Total size of all log segments.',
    value: (_, gauges) => gauges.logBytes,
  },
  {
    kind: 'gauge',
    name: 'offline_log_directories',
    help: 'Log directories that are offline.',
    value: (_, gauges) => gauges.offlineLogDirectories,
  },
  {
    kind: 'gauge',
    name: 'log_cleaner_max_dirty_percent',
    help: 'Percentage of dirty bytes in the dirtiest compacted log.',
    value: (_, gauges) => gauges.cleaner.maxDirtyPercent,
  },
  {
    kind: 'gauge',
    name: 'log_cleaner_time_since_last_run_seconds',
    help: 'Time since the cleaner last checked for a log to clean.',
    value: (_, gauges) => gauges.cleaner.timeSinceLastRunMs / 1000,
  },
  {
    kind: 'gauge',
    name: 'log_cleaner_max_buffer_utilization_percent',
    help: 'Maximum utilization of the deduplication buffer in the last cleaner pass.',
    value: (_, gauges) => gauges.cleaner.maxBufferUtilizationPercent,
  },
  {
    kind: 'gauge',
    name: 'log_cleaner_recopy_percent',
    help: 'Percentage of the bytes read in the last cleaner pass that were rewritten.',
    value: (_, gauges) => gauges.cleaner.cleanerRecopyPercent,
  },
  {
    kind: 'gauge',
    name: 'log_cleaner_max_clean_time_seconds',
    help: 'Duration of the last cleaner pass.',
    value: (_, gauges) => gauges.cleaner.maxCleanTimeMs / 1000,
  },
  {
    kind: 'gauge',
    name: 'log_cleaner_max_compaction_delay_seconds',
    help: 'Time by which the oldest uncompacted record exceeds max.compaction.lag.ms.',
    value: (_, gauges) => gauges.cleaner.maxCompactionDelayMs / 1000,
  },
  {
    kind: 'gauge',
    name: 'log_cleaner_uncleanable_partitions',
    help: 'Logs that are skipped because cleaning them failed.',
    value: (_, gauges) => gauges.cleaner.uncleanablePartitions,
  },
  {
    kind: 'gauge',
    name: 'log_cleaner_uncleanable_bytes',
    help: 'Total size of the uncleanable logs.',
    value: (_, gauges) => gauges.cleaner.uncleanableBytes,
  },
  {
    kind: 'gauge',
    name: 'log_quarantined_tasks',
    help: 'Background tasks of individual logs, such as compaction or retention, that are stopped after a failure.',
    value: (_, gauges) => gauges.quarantinedLogTasks,
  },
  {
    kind: 'counter',
    name: 'log_scrub_bytes_total',
    help: 'Bytes of sealed segments that the scrubber has read.',
    value: (_, gauges) => gauges.scrub?.readBytes ?? 0,
  },
  {
    kind: 'counter',
    name: 'log_scrub_corrupt_segments_total',
    help: 'Corrupt or unreadable segments that the scrubber has found.',
    value: (_, gauges) => gauges.scrub?.corruptSegments ?? 0,
  },
  {
    kind: 'gauge',
    name: 'log_scrub_completed_timestamp_seconds',
    help: 'Unix time at which the last scrub pass completed, or 0 if none has.',
    value: (_, gauges) => (gauges.scrub?.passCompletedMs ?? 0) / 1000,
  },
  {
    kind: 'gauge',
    name: 'metadata_offset',
    help: 'Offset of the last applied metadata record.',
    value: (_, gauges) => gauges.metadataOffset,
  },
];

function perApi(counters: Counters, read: (api: ApiCounters) => number): Map<string, number> {
  return new Map(counters.apiKeys().map((key) => [apiName(key), read(counters.api(key))]));
}
