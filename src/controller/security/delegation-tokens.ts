import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import type { TableRecord } from '../../metadata/record-table.ts';
import type { ControllerContext } from '../controller-context.ts';
import type { ControllerResult } from '../controller-request.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import { principalParts } from '../../protocol/principal-bytes.ts';

/**
 * Attached to each token request by the server, because the controller has no clock, secret key or principal.
 */
interface TokenWork {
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
  /** `delegation.token.max.lifetime.ms` */
  readonly maxLifetimeMs: number;
  /** `delegation.token.expiry.time.ms` */
  readonly renewLifetimeMs: number;
}

type Token = TableRecord<'DelegationTokenRecord'>['value'];

/** Metadata version 3.6-IV2, which introduced delegation tokens. */
const FIRST_METADATA_VERSION = 14;

export function createDelegationToken(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.CREATE_DELEGATION_TOKEN]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.CREATE_DELEGATION_TOKEN]['response']> {
  const work = workOf(request);
  const { ownerPrincipalName, ownerPrincipalType, renewers } = request;
  const owner = ownerPrincipalName ? `${ownerPrincipalType}:${ownerPrincipalName}` : work.requester;
  const [principalType, principalName] = principalParts(owner);
  const [tokenRequesterPrincipalType, tokenRequesterPrincipalName] = principalParts(work.requester);
  const answer = {
    principalType,
    principalName,
    tokenRequesterPrincipalType,
    tokenRequesterPrincipalName,
    issueTimestampMs: 0,
    expiryTimestampMs: 0,
    maxTimestampMs: 0,
    tokenId: '',
    hmac: Buffer.alloc(0),
    throttleTimeMs: 0,
  };
  const errorCode =
    refusalOf(context, work) ??
    (renewers.some((renewer) => renewer.principalType !== 'User') ? ErrorCode.INVALID_PRINCIPAL_TYPE : null);
  if (errorCode !== null) return { records: [], response: { ...answer, errorCode } };
  const { nowMs, tokenId } = work;
  const maxTimestamp = nowMs + atMost(work.maxLifetimeMs, request.maxLifetimeMs);
  const expirationTimestamp = Math.min(maxTimestamp, nowMs + work.renewLifetimeMs);
  const record = metadataRecord('DelegationTokenRecord', {
    owner,
    requester: work.requester,
    renewers: renewers.map((renewer) => `${renewer.principalType}:${renewer.principalName}`),
    issueTimestamp: nowMs,
    maxTimestamp,
    expirationTimestamp,
    tokenId,
  });
  const response = {
    ...answer,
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
  const work = workOf(request);
  const token = tokenOf(context, work);
  if (typeof token === 'number') return changed(token, 0);
  if (isExpired(token, work.nowMs)) return changed(ErrorCode.DELEGATION_TOKEN_EXPIRED, 0);
  if (!mayRenew(token, work)) return changed(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH, 0);
  return expiringAt(token, work.nowMs + atMost(work.renewLifetimeMs, request.renewPeriodMs));
}

/** Handles ExpireDelegationToken. A negative period removes the token immediately. */
export function expireDelegationToken(
  context: ControllerContext,
  request: ControllerApis[typeof ApiKey.EXPIRE_DELEGATION_TOKEN]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.EXPIRE_DELEGATION_TOKEN]['response']> {
  const work = workOf(request);
  const token = tokenOf(context, work);
  if (typeof token === 'number') return changed(token, 0);
  if (!mayRenew(token, work)) return changed(ErrorCode.DELEGATION_TOKEN_OWNER_MISMATCH, 0);
  const { expiryTimePeriodMs } = request;
  if (expiryTimePeriodMs < 0)
    return changed(ErrorCode.NONE, work.nowMs, [
      metadataRecord('RemoveDelegationTokenRecord', { tokenId: token.tokenId }),
    ]);
  if (isExpired(token, work.nowMs)) return changed(ErrorCode.DELEGATION_TOKEN_EXPIRED, 0);
  return expiringAt(token, work.nowMs + Number(expiryTimePeriodMs));
}

export function isExpired(
  { maxTimestamp, expirationTimestamp }: Pick<Token, 'maxTimestamp' | 'expirationTimestamp'>,
  nowMs: number,
): boolean {
  return Math.min(Number(maxTimestamp), Number(expirationTimestamp)) < nowMs;
}

function workOf(request: object & { readonly work?: TokenWork }): TokenWork {
  assert(request.work !== undefined, 'the server must attach the token context to the request');
  return request.work;
}

function refusalOf({ state }: ControllerContext, { isEnabled }: TokenWork): ErrorCode | null {
  if (!isEnabled) return ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED;
  const isSupported = state.image.features.metadataVersion >= FIRST_METADATA_VERSION;
  return isSupported ? null : ErrorCode.UNSUPPORTED_VERSION;
}

/** Returns the token that the request refers to, or an error code. */
function tokenOf(context: ControllerContext, work: TokenWork): Token | ErrorCode {
  const { records } = context.state.image.delegationTokens;
  return refusalOf(context, work) ?? records.get(work.tokenId)?.value ?? ErrorCode.DELEGATION_TOKEN_NOT_FOUND;
}

function mayRenew({ owner, renewers }: Token, { requester }: TokenWork): boolean {
  return owner === requester || renewers.includes(requester);
}

function expiringAt(token: Token, wantedMs: number): ReturnType<typeof changed> {
  const expirationTimestamp = Math.min(Number(token.maxTimestamp), wantedMs);
  return changed(ErrorCode.NONE, expirationTimestamp, [
    metadataRecord('DelegationTokenRecord', { ...token, expirationTimestamp }),
  ]);
}

function changed(errorCode: ErrorCode, expiryTimestampMs: number, records: readonly MetadataRecord[] = []) {
  return { records, response: { errorCode, expiryTimestampMs, throttleTimeMs: 0 } };
}

/** Caps the requested period at `maxMs`. A non-positive period selects the maximum. */
function atMost(allowedMs: number, wantedMs: number | bigint): number {
  return wantedMs > 0 ? Math.min(allowedMs, Number(wantedMs)) : allowedMs;
}
