/**
 * An operational error caused by the environment, such as a disk, port, file or setting. Invalid client input
 * is reported with a Kafka error code instead, and bugs throw `AssertionFailure`. The code `INTERNAL` wraps
 * a bug that stops a node's Raft client.
 */
export class BrokerError extends Error {
  override readonly name: string = 'BrokerError';
  /** Stable, machine-readable error code, such as `CONFIG_INVALID` or `DIRECTORY_LOCKED`. */
  readonly code: string;

  /** @param message what failed, why, and what the user can do about it */
  constructor(code: string, message: string, options?: { cause?: unknown }) {
    super(message, options);
    this.code = code;
  }
}

/** A `LISTEN_FAILED` of an HTTP server, to which the advice for Kafka listeners does not apply. */
export class HttpListenError extends BrokerError {
  /** Advice for command-line users, if the message has none. */
  readonly hint: string | undefined;

  constructor(message: string, options?: { cause?: unknown; hint?: string }) {
    super('LISTEN_FAILED', message, options);
    this.hint = options?.hint;
  }
}
