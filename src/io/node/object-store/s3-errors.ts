/** Translates the SDK's errors. Their messages are omitted, because a server may echo credentials in them. */
import { ObjectStoreError, type ObjectStoreErrorCode } from '../../object-store.ts';

export interface SdkError extends Error {
  readonly code?: unknown;
  readonly Region?: string;
  readonly $metadata?: { readonly httpStatusCode?: number };
  readonly $response?: { readonly headers?: Readonly<Record<string, string>> };
}

/** A stalled request or an invalid response. It is retried, and its message is safe to log. */
export class TransferError extends Error {}

const KNOWN_ERRORS = new Map<string, readonly [ObjectStoreErrorCode, string]>([
  ['NoSuchKey', ['not-found', 'the object does not exist']],
  ['InvalidRange', ['truncated', 'the object ends before the requested range']],
  ['NoSuchBucket', ['no-bucket', 'the bucket does not exist']],
  ['InvalidBucketName', ['no-bucket', 'the bucket name is invalid']],
  ['PermanentRedirect', ['no-bucket', 'the bucket is served by another endpoint']],
  ['InvalidAccessKeyId', ['denied', 'the access key ID of the credentials is unknown']],
  ['SignatureDoesNotMatch', ['denied', 'the secret access key of the credentials is wrong']],
  ['ExpiredToken', ['denied', 'the session token of the credentials has expired']],
  ['InvalidToken', ['denied', 'the session token of the credentials is invalid']],
  ['InvalidIdentityTokenException', ['denied', 'the web identity token is invalid']],
  ['AuthorizationHeaderMalformed', ['denied', 'the region or the access key ID is invalid']],
  ['RequestTimeTooSkewed', ['unavailable', "this machine's clock differs from the server's"]],
  [
    'CredentialsProviderError',
    ['denied', 'cannot load credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or assign a role'],
  ],
]);
/** The SDK adjusts its clock after `RequestTimeTooSkewed`. */
const RETRIABLE_NAMES = new Set([
  'BadDigest',
  'IncompleteBody',
  'OperationAborted',
  'RequestTimeout',
  'RequestTimeTooSkewed',
]);

export function isRetriable(error: SdkError): boolean {
  if (RETRIABLE_NAMES.has(error.name)) return true;
  if (error instanceof ObjectStoreError || KNOWN_ERRORS.has(error.name)) return false;
  // A network error has no status, and the body of a 200 response can contain an error.
  const status = error.$metadata?.httpStatusCode ?? 0;
  return status < 300 || status === 408 || status === 429 || (status >= 500 && status !== 501);
}

/** Returns the region of the bucket, if the response says that the request was meant for another. */
export function redirectedRegion(error: SdkError): string | null {
  if (![301, 307, 400].includes(error.$metadata?.httpStatusCode ?? 0)) return null;
  const region = error.$response?.headers?.['x-amz-bucket-region'] ?? error.Region ?? '';
  return /^[a-z\d][a-z\d-]*$/i.test(region) ? region : null;
}

/** @param context names the operation, the object and the endpoint */
export function toStoreError(error: SdkError, context: string): ObjectStoreError {
  if (error instanceof ObjectStoreError) return error;
  if (error instanceof TransferError)
    return new ObjectStoreError('unavailable', `${context}: ${error.message}`);
  const status = error.$metadata?.httpStatusCode;
  const [code, reason] = KNOWN_ERRORS.get(error.name) ?? describeStatus(status);
  const name = typeof error.code === 'string' ? error.code : error.name;
  const details = [/^[\w.]{1,64}$/.test(name) && name, status !== undefined && `HTTP ${status}`];
  return new ObjectStoreError(code, `${context}: ${reason} (${details.filter(Boolean).join(', ')})`);
}

function describeStatus(status: number | undefined): readonly [ObjectStoreErrorCode, string] {
  if (status === undefined) return ['unavailable', 'the connection to the endpoint failed'];
  if (status === 401 || status === 403) return ['denied', 'access is denied for these credentials'];
  return ['unavailable', 'the request failed'];
}
