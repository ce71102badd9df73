/** Errors that are reported inside a successful response. */
import type { ClientError } from '../../../client/client-error.ts';
import { toApiError } from '../../http/api-error.ts';
import type { PartitionError } from './model.ts';

export interface Problem {
  readonly code: string;
  readonly message: string;
}

/** Rethrows an unexpected error, which is a bug. */
export function problemOf(error: unknown): Problem {
  const apiError = toApiError(error);
  if (apiError === null) throw error;
  return { code: apiError.code, message: apiError.message };
}

export function partitionErrors(errors: ReadonlyMap<number, ClientError>): PartitionError[] {
  return [...errors]
    .map(([partition, error]) => ({ partition, ...problemOf(error) }))
    .sort((a, b) => a.partition - b.partition);
}
