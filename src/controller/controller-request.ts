import type { ErrorCode } from '../base/errors.ts';
import type { ControllerApiKey, ControllerApis } from '../metadata/channel/controller-apis.ts';
import type { MetadataRecord } from '../metadata/metadata-record.ts';
import type { Steps } from '../base/steps.ts';

export interface ControllerRequest<K extends ControllerApiKey = ControllerApiKey> {
  readonly apiKey: K;
  /** Version of the client's request, which affects some responses. */
  readonly apiVersion: number;
  readonly body: ControllerApis[K]['request'];
}

/**
 * The outcome of a controller operation. The response may be sent once all records are committed, or
 * immediately if there are none.
 */
export interface ControllerResult<R> {
  /** Records to append in order. Unless `isAtomic` is set, they may be split into several batches. */
  readonly records: readonly MetadataRecord[];
  /** Whether the records must be committed in a single batch. Otherwise each record is valid on its own. */
  readonly isAtomic?: boolean;
  /**
   * Level to upgrade `kraft.version` to before appending the records. The Raft layer writes the control
   * records.
   */
  readonly kraftVersionUpgrade?: number;
  /**
   * Whether the records are only the first part of a large change. The request must be handled again once
   * they are replayed. `response` is a retriable error, for a request that is abandoned instead.
   */
  readonly isPartial?: boolean;
  /** Reason to log for records that were not caused by a request. */
  readonly reason?: string;
  /** Why a mirror keeps a node from registering. It is logged, since a broker receives only an error code. */
  readonly nodeRejection?: string;
  /** Work that a timed task leaves to run beside the requests. The next deadline may change when it ends. */
  readonly background?: Steps<void>;
  readonly response: R;
}

/** A Kafka error code with an optional message. A null message selects the code's default text. */
export interface ApiError {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

export function apiError(errorCode: ErrorCode, errorMessage: string | null = null): ApiError {
  return { errorCode, errorMessage };
}
