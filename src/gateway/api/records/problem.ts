/** Errors that are reported inside a successful response. */
import { nullLogger } from '../../../base/logger.ts';
import type { ClientError } from '../../../client/client-error.ts';
import { RegistryError } from '../../../schema/registry-client.ts';
import type { Omission as ScanOmission } from '../../../topic-data/scan/omissions.ts';
import { toApiError } from '../../http/api-error.ts';
import { reportError } from '../../http/error-response.ts';
import type { Omission, PartitionError } from './model.ts';

export interface Problem {
  readonly code: string;
  readonly message: string;
}

/** Rethrows an unexpected error, which is a bug. */
export function problemOf(error: unknown): Problem {
  const apiError = error instanceof RegistryError ? reportError(error, nullLogger) : toApiError(error);
  if (apiError === null) throw error;
  return { code: apiError.code, message: apiError.message };
}

export function omittedOf(omissions: readonly ScanOmission[]): Omission[] {
  return omissions.map((omission) => ({ ...omission, offset: String(omission.offset) }));
}

export function partitionErrors(errors: ReadonlyMap<number, ClientError>): PartitionError[] {
  return [...errors]
    .map(([partition, error]) => ({ partition, ...problemOf(error) }))
    .sort((a, b) => a.partition - b.partition);
}
