/**
 * A log could not be loaded or written, could not be read for lack of resources, or went offline while its
 * log directory stayed online.
 */
export interface LogFailure {
  readonly topic: string;
  readonly partition: number;
  /** The log's directory, which distinguishes a replica's log from its future log. */
  readonly path: string;
  readonly error: Error;
}

/**
 * Called for every failure, from inside the failing operation. The listener must not call back into the log.
 */
export type LogFailureListener = (failure: LogFailure) => void;
