import type { ErrorCode } from '../base/errors.ts';
import type { ControllerApiKey, ControllerApis } from '../metadata/channel/controller-apis.ts';
import type { MetadataRecord } from '../metadata/metadata-record.ts';

/** One request to the controller. */
export interface ControllerRequest<K extends ControllerApiKey = ControllerApiKey> {
  readonly apiKey: K;
  /** Version the client asked with: some answers depend on it. */
  readonly apiVersion: number;
  readonly body: ControllerApis[K]['request'];
}

/**
 * What the controller made of a request. The response may be given once all records are committed; without
 * records at once.
 */
export interface ControllerResult<R> {
  /**
   * To be appended in this order, in one batch if `isAtomic`, else in as many as their size asks for; empty
   * when nothing changes.
   */
  readonly records: readonly MetadataRecord[];
  /** All or none; where it is not set each record is good by itself. */
  readonly isAtomic?: boolean;
  /**
   * `kraft.version` goes up to this before the records are appended: the quorum writes its own control
   * records.
   */
  readonly raisesKraftVersionTo?: number;
  /** For the log: why the records are due, if no request caused them. */
  readonly reason?: string;
  readonly response: R;
}

/** A refusal: a Kafka error code and what the user should know; null takes the code's usual text. */
export interface ApiError {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

/** An `ApiError`. */
export function apiError(errorCode: ErrorCode, errorMessage: string | null = null): ApiError {
  return { errorCode, errorMessage };
}
