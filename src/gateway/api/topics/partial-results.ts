/** Helpers for responses that can be incomplete because some brokers or partitions failed. */
import { errorName } from '../../../base/errors.ts';
import { BestEffortAdmin } from '../../../client/admin/best-effort-admin.ts';
import type { ClientError } from '../../../client/client-error.ts';
import type { Caller } from '../../auth/caller.ts';
import { ApiError } from '../../http/api-error.ts';
import type { ErrorBody } from '../common.ts';

export type Problem = ErrorBody['error'];

/** Pass this to `Caller.shared`. */
export function createBestEffortAdmin({ ports, clientOptions }: Caller): BestEffortAdmin {
  return new BestEffortAdmin(ports, clientOptions);
}

export function toProblem({ reason, errorCode, message }: ClientError): Problem {
  return { code: reason === 'BROKER_ANSWER' ? errorName(errorCode) : reason, message };
}

/** Converts failures and drops repeated messages. */
export function toWarnings(failures: readonly ClientError[]): Problem[] {
  return [...new Map(failures.map((failure) => [failure.message, toProblem(failure)])).values()];
}

/** @throws ClientError the first error, if there are results and none succeeded */
export function checkAnySucceeded(results: readonly { readonly error: ClientError | null }[]): void {
  const first = results[0]?.error ?? null;
  if (first !== null && results.every(({ error }) => error !== null)) throw first;
}

export function toInt64(value: number | null | undefined): string | null {
  return value === null || value === undefined ? null : String(value);
}

/** @throws ApiError rather than rounding, because the client represents offsets as numbers */
export function parseInt64(field: string, text: string, min = 0): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value >= min) return value;
  throw new ApiError(
    400,
    'INVALID_REQUEST',
    `${field} must be between ${min} and ${Number.MAX_SAFE_INTEGER}`,
  );
}
