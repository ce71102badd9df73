import type { CloseReason } from '../io/network.ts';
import { LatencyHistogram } from './latency-histogram.ts';

/** Greater than every API key. */
const API_SLOTS = 128;
const ITERATION_BUDGET_MS = 5;

/**
 * Per-API counters. Durations run from the arrival of the frame until the response is passed to the network.
 */
export class ApiCounters {
  requests = 0;
  responses = 0;
  /** Errors reported by the handler, at any level of a response. Only Produce and Fetch report them. */
  errors = 0;
  durationMsSum = 0;
  readonly durations = new LatencyHistogram();
  /** Responses after which a quota muted the connection, and the sum of their throttle times. */
  throttled = 0;
  throttleMsSum = 0;

  recordResponse(durationMs: number): void {
    this.responses++;
    this.durationMsSum += durationMs;
    this.durations.record(durationMs);
  }

  recordThrottle(throttleMs: number): void {
    this.throttled++;
    this.throttleMsSum += throttleMs;
  }
}

export class ListenerCounters {
  connections = 0;
  /** Failed SASL exchanges, and client certificates that no principal mapping rule matches. */
  authenticationFailures = 0;
}

/** All counters of a broker. They are plain numbers that the metrics endpoint reads on each scrape. */
export class Counters {
  readonly #apis: (ApiCounters | undefined)[] = Array.from({ length: API_SLOTS }, () => undefined);
  /** The number of closed connections, by reason. */
  readonly closed = new Map<CloseReason, number>();
  readonly listeners = new Map<string, ListenerCounters>();
  connectionsAccepted = 0;
  framesReceived = 0;
  bytesReceived = 0;
  bytesSent = 0;
  /** Frames with an invalid header, version or body. Each closes its connection. */
  malformedFrames = 0;
  /** Requests with ignored bytes after their last field. */
  trailingBytesFrames = 0;
  trailingBytes = 0;
  /** Exceptions thrown by handlers. Each indicates a bug and closes its connection. */
  handlerFailures = 0;
  /**
   * The longest time spent on the frames of one network wakeup, and how often that exceeded the 5 ms budget.
   */
  longestIterationMs = 0;
  longIterations = 0;
  recordsAppended = 0;
  recordBytesAppended = 0;
  failedAppends = 0;
  recordBytesFetched = 0;
  fetchesDelayed = 0;
  /** Fetch offset lookups that needed a disk read. */
  coldLookups = 0;
  /** Produce requests whose response had to wait. */
  acksDelayed = 0;
  /** Incremental fetch sessions created and evicted. */
  sessionsCreated = 0;
  sessionsEvicted = 0;
  topicsAutoCreated = 0;
  /** Transactional writes rejected because the partition is not part of the transaction. */
  failedTransactionVerifications = 0;
  /** Bytes of record batches that this broker's follower replicas fetched from their leaders. */
  replicationBytesIn = 0;
  /** Bytes of record batches sent to followers. */
  replicationBytesOut = 0;
  /** Follower fetches that got no response, plus partition errors in the responses received. */
  failedReplicaFetches = 0;
  /** Local replicas in which a corrupt batch was found. */
  corruptReplicas = 0;
  /** ISR changes requested by this broker and committed by the controller. */
  isrExpands = 0;
  isrShrinks = 0;
  /** ISR changes rejected by the controller. */
  failedIsrUpdates = 0;

  /** Returns the counters of an API, creating them on first use. */
  api(apiKey: number): ApiCounters {
    let counters = this.#apis[apiKey];
    if (counters === undefined) {
      counters = new ApiCounters();
      this.#apis[apiKey] = counters;
    }
    return counters;
  }

  /** API keys that have counters. */
  apiKeys(): number[] {
    const keys: number[] = [];
    for (const [key, counters] of this.#apis.entries()) if (counters !== undefined) keys.push(key);
    return keys;
  }

  /** Returns the counters of a listener, creating them on first use. */
  listener(name: string): ListenerCounters {
    let counters = this.listeners.get(name);
    if (counters === undefined) this.listeners.set(name, (counters = new ListenerCounters()));
    return counters;
  }

  connectionOpened(listener: string): void {
    this.connectionsAccepted++;
    this.listener(listener).connections++;
  }

  connectionClosed(listener: string, reason: CloseReason): void {
    this.listener(listener).connections--;
    this.closed.set(reason, (this.closed.get(reason) ?? 0) + 1);
  }

  recordIteration(durationMs: number): void {
    if (durationMs > this.longestIterationMs) this.longestIterationMs = durationMs;
    if (durationMs > ITERATION_BUDGET_MS) this.longIterations++;
  }
}
