import { type ErrorCode, errorName, isRetriable } from '../base/errors.ts';

/** Stable, machine-readable cause of a `ClientError`. */
export type ClientErrorReason =
  | 'CONNECT_FAILED' // the address is invalid or unknown, or connecting failed or took too long
  | 'CONNECTION_CLOSED' // the connection closed before the response arrived
  | 'REQUEST_TIMEOUT' // no response before the deadline
  | 'VERSION_UNSUPPORTED' // the broker and this client have no version of the API in common
  | 'MALFORMED_REQUEST' // the request could not be encoded
  | 'MALFORMED_RESPONSE' // the response could not be decoded
  | 'MALFORMED_RECORDS' // fetched records could not be decoded
  | 'LOG_TRUNCATED' // consumed records were lost in an unclean leader election
  | 'COMPRESSION_FAILED' // a batch could not be compressed
  | 'BROKER_ANSWER' // the broker returned a Kafka error code; see `errorCode`
  | 'DELIVERY_TIMEOUT' // a record was not acknowledged in time
  | 'BUFFER_FULL' // the producer's buffer is full
  | 'TRANSACTION_STATE' // the call is invalid in the current transaction state
  | 'TRANSACTION_FAILED' // the transaction must be aborted, or already was
  | 'PRODUCER_FENCED' // the producer cannot start another transaction
  | 'CLOSED'; // the client was closed

const RETRIABLE_REASONS: ReadonlySet<ClientErrorReason> = new Set([
  'CONNECT_FAILED',
  'CONNECTION_CLOSED',
  'REQUEST_TIMEOUT',
]);

/** The failure of a request or of a record's delivery. */
export class ClientError extends Error {
  override readonly name = 'ClientError';
  readonly reason: ClientErrorReason;
  /** The Kafka error code if `reason` is `BROKER_ANSWER` or `PRODUCER_FENCED`, otherwise 0. */
  readonly errorCode: ErrorCode;

  constructor(
    reason: ClientErrorReason,
    message: string,
    options?: { readonly errorCode?: ErrorCode; readonly cause?: unknown },
  ) {
    super(message, options?.cause === undefined ? undefined : { cause: options.cause });
    this.reason = reason;
    this.errorCode = options?.errorCode ?? 0;
  }

  /**
   * Alias of `reason`. Having a `code` marks this as an expected error whose message needs no stack trace.
   */
  get code(): ClientErrorReason {
    return this.reason;
  }

  /** Whether the same request may succeed if it is retried. */
  get retriable(): boolean {
    return this.reason === 'BROKER_ANSWER' ? isRetriable(this.errorCode) : RETRIABLE_REASONS.has(this.reason);
  }
}

/** The connection is still being established, so the broker may be merely slow. */
export class NotReadyError extends ClientError {
  constructor(address: string) {
    super('CONNECT_FAILED', `${address} is not ready yet`);
  }
}

/** The broker is reachable, but a service that authentication needs, such as a KDC, is not. */
export class AuthenticationUnavailableError extends ClientError {
  constructor(message: string) {
    super('CONNECT_FAILED', message);
  }
}

/** The broker disconnected during SASL authentication, as Kafka does while it renews its Kerberos login. */
export class AuthenticationInterruptedError extends ClientError {
  constructor(address: string, explanation: string) {
    super(
      'CONNECTION_CLOSED',
      `the connection to ${address} was closed during authentication: ${explanation}`,
    );
  }
}

/** A record's delivery failed, but the broker may have appended it. */
export class UnknownOutcomeError extends ClientError {
  constructor(error: ClientError) {
    super(error.reason, error.message, error);
  }
}

/** Retriable, because another cluster may have taken the address of a broker that is about to be fenced. */
export class WrongClusterError extends ClientError {
  constructor(address: string) {
    super(
      'CONNECT_FAILED',
      `the advertised address ${address} belongs to another cluster; correct advertised.listeners`,
    );
  }
}

/**
 * Creates the error for a response that carries a Kafka error code.
 * @param operation the failed operation, used as the message prefix.
 * @param detail the broker's error message, if any.
 */
export function responseError(operation: string, errorCode: ErrorCode, detail?: string | null): ClientError {
  const suffix = detail ? `: ${detail}` : '';
  return new ClientError('BROKER_ANSWER', `${operation}: ${errorName(errorCode)}${suffix}`, { errorCode });
}

/** Completion callback. It is called exactly once, possibly synchronously, with the result or an error. */
export type Done<T> = (result: T | ClientError) => void;

/** Adapts a callback-style operation to a promise. */
export function toPromise<T>(start: (done: Done<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    start((result) => {
      if (result instanceof ClientError) reject(result);
      else resolve(result);
    });
  });
}
