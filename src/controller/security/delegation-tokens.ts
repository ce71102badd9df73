import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import type { TableRecord } from '../../metadata/record-table.ts';
import type { ControllerContext } from '../controller-context.ts';
import type { ControllerResult } from '../controller-request.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import { splitPrincipal } from '../../protocol/principal-bytes.ts';

/**
 * Attached to each token request by the server, because the controller has no access to the wall clock, the
 * secret key or the client's principal.
 */
interface TokenRequestContext {
  /** Whether `delegation.token.secret.key` is set. */
  readonly isEnabled: boolean;
  /** Wall-clock time in milliseconds since the Unix epoch. */
  readonly nowMs: number;
  /** The authenticated principal, such as `User:anna`. */
  readonly requester: string;
  /**
   * Id of the token to create, or of the token that matches the request's HMAC. Empty if there is no match.
   */
  readonly tokenId: string;
  /** Upper bound on a token's total lifetime (`delegation.token.max.lifetime.ms`). */
  readonly maxLifetimeMs: number;
  /**
   * How long a token stays valid after its creation, and at most after a renewal
   * (`delegation.token.expiry.time.ms`).
   */
  readonly renewLifetimeMs: number;
}

type Token = TableRecord<'DelegationTokenRecord'>['value'];

/** Metadata version 3.6-IV2, which introduced delegation tokens. */
const MIN_METADATA_VERSION = 14;

export function createDelegationToken(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.CREATE_DELEGATION_TOKEN]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.CREATE_DELEGATION_TOKEN]['response']> {
  const tokenContext = tokenContextOf(request);
  const { ownerPrincipalName, ownerPrincipalType, renewers } = request;
  const owner = ownerPrincipalName ? `${ownerPrincipalType}:${ownerPrincipalName}` : tokenContext.requester;
  const [principalType, principalName] = splitPrincipal(owner);
  const [tokenRequesterPrincipalType, tokenRequesterPrincipalName] = splitPrincipal(tokenContext.requester);
  const baseResponse = {
    principalType,
    principalName,
    tokenRequesterPrincipalType,
    tokenRequesterPrincipalName,
    issueTimestampMs: 0,
    expiryTimestampMs: 0,
    maxTimestampMs: 0,
    tokenId: '',
    // The controller has no secret key, so the server fills in the HMAC.
    hmac: Buffer.alloc(0),
    throttleTimeMs: 0,
  };
  const errorCode =
    checkTokensSupported(context, tokenContext) ??
    (renewers.some((renewer) => renewer.principalType !== 'User') ? ErrorCode.INVALID_PRINCIPAL_TYPE : null);
  if (errorCode !== null) return { records: [], response: { ...baseResponse, errorCode } };
  const { nowMs, tokenId } = tokenContext;
  const maxTimestamp = nowMs + capPeriod(tokenContext.maxLifetimeMs, request.maxLifetimeMs);
  const expirationTimestamp = Math.min(maxTimestamp, nowMs + tokenContext.renewLifetimeMs);
  const record = metadataRecord('DelegationTokenRecord', {
    owner,
    requester: tokenContext.requester,
    renewers: renewers.map((renewer) => `${renewer.principalType}:${renewer.principalName}`),
    issueTimestamp: nowMs,
    maxTimestamp,
    expirationTimestamp,
    tokenId,
  });
  const response = {
    ...baseResponse,
    errorCode: ErrorCode.NONE,
    issueTimestampMs: nowMs,
    expiryTimestampMs: expirationTimestamp,
    maxTimestampMs: maxTimestamp,
    tokenId,
  };
  return { records: [record], response };
}

export function renewDelegationToken(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.RENEW_DELEGATION_TOKEN]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.RENEW_DELEGATION_TOKEN]['response']> {
  const tokenContext = tokenContextOf(request);
  const token = findToken(context, tokenContext);
  if (typeof token === 'number') return expiryResult(token, 0);
  if (isExpired(token, tokenContext.nowMs)) return expiryResult(ErrorCode.DELEGATION_TOKEN_EXPIRED, 0);
  if (!canRenew(token, tokenContext)) return expiryResult(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH, 0);
  return updateExpiry(
    token,
    tokenContext.nowMs + capPeriod(tokenContext.renewLifetimeMs, request.renewPeriodMs),
  );
}

/**
 * Handles ExpireDelegationToken, which sets the expiry to the given period from now, capped at the token's
 * maximum lifetime. A negative period removes the token immediately, even if it has expired.
 */
export function expireDelegationToken(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.EXPIRE_DELEGATION_TOKEN]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.EXPIRE_DELEGATION_TOKEN]['response']> {
  const tokenContext = tokenContextOf(request);
  const token = findToken(context, tokenContext);
  if (typeof token === 'number') return expiryResult(token, 0);
  if (!canRenew(token, tokenContext)) return expiryResult(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH, 0);
  const { expiryTimePeriodMs } = request;
  if (expiryTimePeriodMs < 0)
    return expiryResult(ErrorCode.NONE, tokenContext.nowMs, [
      metadataRecord('RemoveDelegationTokenRecord', { tokenId: token.tokenId }),
    ]);
  if (isExpired(token, tokenContext.nowMs)) return expiryResult(ErrorCode.DELEGATION_TOKEN_EXPIRED, 0);
  return updateExpiry(token, tokenContext.nowMs + Number(expiryTimePeriodMs));
}

export function isExpired(
  { maxTimestamp, expirationTimestamp }: Pick<Token, 'maxTimestamp' | 'expirationTimestamp'>,
  nowMs: number,
): boolean {
  return Math.min(Number(maxTimestamp), Number(expirationTimestamp)) < nowMs;
}

function tokenContextOf(
  request: object & { readonly tokenContext?: TokenRequestContext },
): TokenRequestContext {
  assert(request.tokenContext !== undefined, 'the server must attach the token context to the request');
  return request.tokenContext;
}

function checkTokensSupported(
  { state }: ControllerContext,
  { isEnabled }: TokenRequestContext,
): ErrorCode | null {
  if (!isEnabled) return ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED;
  const isSupported = state.image.features.metadataVersion >= MIN_METADATA_VERSION;
  return isSupported ? null : ErrorCode.UNSUPPORTED_VERSION;
}

/** Returns the token that the request refers to, or an error code. */
function findToken(context: ControllerContext, tokenContext: TokenRequestContext): Token | ErrorCode {
  const { records } = context.state.image.delegationTokens;
  return (
    checkTokensSupported(context, tokenContext) ??
    records.get(tokenContext.tokenId)?.value ??
    ErrorCode.DELEGATION_TOKEN_NOT_FOUND
  );
}

function canRenew({ owner, renewers }: Token, { requester }: TokenRequestContext): boolean {
  return owner === requester || renewers.includes(requester);
}

function updateExpiry(token: Token, requestedMs: number): ReturnType<typeof expiryResult> {
  const expirationTimestamp = Math.min(Number(token.maxTimestamp), requestedMs);
  return expiryResult(ErrorCode.NONE, expirationTimestamp, [
    metadataRecord('DelegationTokenRecord', { ...token, expirationTimestamp }),
  ]);
}

function expiryResult(
  errorCode: ErrorCode,
  expiryTimestampMs: number,
  records: readonly MetadataRecord[] = [],
) {
  return { records, response: { errorCode, expiryTimestampMs, throttleTimeMs: 0 } };
}

/** Caps the requested period at `maxMs`. A non-positive period selects the maximum. */
function capPeriod(maxMs: number, requestedMs: number | bigint): number {
  return requestedMs > 0 ? Math.min(maxMs, Number(requestedMs)) : maxMs;
}
