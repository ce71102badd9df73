/**
 * CreateDelegationToken (versions 1–3), RenewDelegationToken (1–2), ExpireDelegationToken (1–2) and
 * DescribeDelegationToken (1–3). Delegation tokens are short-lived credentials that a client can share
 * instead of its own (KIP-48, KIP-373). DescribeDelegationToken is served from the local metadata; changes
 * are forwarded to the active controller.
 */
import { ErrorCode } from '../../../base/errors.ts';
import type { Secrets } from '../../../io/secrets.ts';
import type { ControllerApis } from '../../../metadata/channel/controller-apis.ts';
import type { BrokerConfig } from '../../../config/broker-config.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  CreateDelegationTokenRequest,
  CreateDelegationTokenResponse,
} from '../../../protocol/messages/create-delegation-token.ts';
import {
  DescribeDelegationTokenRequest,
  DescribeDelegationTokenResponse,
} from '../../../protocol/messages/describe-delegation-token.ts';
import {
  ExpireDelegationTokenRequest,
  ExpireDelegationTokenResponse,
} from '../../../protocol/messages/expire-delegation-token.ts';
import {
  RenewDelegationTokenRequest,
  RenewDelegationTokenResponse,
} from '../../../protocol/messages/renew-delegation-token.ts';
import { AclOperation, ResourceType } from '../../../security/authorizer.ts';
import { DelegationTokenKeys } from '../../../security/sasl/delegation-token-keys.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { RequestContext } from '../../request-context.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardAdminRequest } from './admin-forwarding.ts';
import { splitPrincipal } from '../../../protocol/principal-bytes.ts';

const FIRST_VERSION_WITH_REQUESTER = 3;
const NO_TIMESTAMP = -1;
const TOKEN_ID_BYTES = 16;
const ANONYMOUS = 'User:ANONYMOUS';

export function delegationTokenApis(services: AdminServices): ApiHandler[] {
  const tokens = new TokenService(services);
  return [
    createApi(services, tokens),
    api({
      apiKey: ApiKey.RENEW_DELEGATION_TOKEN,
      minVersion: 1,
      maxVersion: 2,
      request: RenewDelegationTokenRequest,
      response: RenewDelegationTokenResponse,
      configure: tokens.configure,
      handle: (context, request) =>
        renewOrExpire(services, tokens, ApiKey.RENEW_DELEGATION_TOKEN, context, request),
    }),
    api({
      apiKey: ApiKey.EXPIRE_DELEGATION_TOKEN,
      minVersion: 1,
      maxVersion: 2,
      request: ExpireDelegationTokenRequest,
      response: ExpireDelegationTokenResponse,
      configure: tokens.configure,
      handle: (context, request) =>
        renewOrExpire(services, tokens, ApiKey.EXPIRE_DELEGATION_TOKEN, context, request),
    }),
    describeApi(services, tokens),
  ];
}

/** Holds the node's delegation token configs and keys, and the checks that all token APIs share. */
class TokenService {
  readonly #services: AdminServices;
  #config: BrokerConfig | null = null;
  keys: DelegationTokenKeys | null = null;

  constructor(services: AdminServices) {
    this.#services = services;
  }

  readonly configure = (config: BrokerConfig): void => {
    // Each of the four handlers calls this.
    if (this.#config !== null) return;
    this.#config = config;
    const secretKey = config.get('delegation.token.secret.key');
    this.keys =
      secretKey === null
        ? null
        : new DelegationTokenKeys(this.#services.securityPorts.secrets, secretKey.reveal());
  };

  /** Returns an error unless the client has authenticated by some means other than a delegation token. */
  checkRequestAllowed({ connection }: RequestContext<never>): ErrorCode | null {
    const { broker = [], controller = [] } = this.#config?.listeners ?? {};
    const listener = [...broker, ...controller].find(
      ({ listenerName }) => listenerName === connection.listener,
    );
    const protocol = listener?.securityProtocol ?? 'PLAINTEXT';
    const isAnonymous =
      protocol === 'PLAINTEXT' || (protocol === 'SSL' && connection.principal === ANONYMOUS);
    // For a forwarded request, the listener says nothing about the client; the forwarding broker has already
    // checked it.
    const isAuthenticated = connection.isForwarded === true || !isAnonymous;
    return isAuthenticated && connection.isTokenAuthenticated !== true
      ? null
      : ErrorCode.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED;
  }

  /**
   * Builds the node-local inputs that the controller needs in addition to the request. They are never
   * serialized.
   * @param hmac identifies an existing token, or is null to generate the ID of a new one.
   */
  tokenContextFor({ connection }: RequestContext<never>, hmac: Buffer | null) {
    const { keys } = this;
    const { clock, secrets } = this.#services.securityPorts;
    const resolveTokenId = () =>
      hmac === null
        ? newTokenId(secrets)
        : (keys?.findTokenId(this.#services.metadataCache.image, hmac) ?? '');
    return {
      isEnabled: keys !== null,
      nowMs: clock.wallMs(),
      requester: connection.principal,
      tokenId: keys === null ? '' : resolveTokenId(),
      maxLifetimeMs: this.#config?.get('delegation.token.max.lifetime.ms') ?? 0,
      renewLifetimeMs: this.#config?.get('delegation.token.expiry.time.ms') ?? 0,
    };
  }
}

function withTokenContext<R extends object>(
  request: R,
  tokenContext: object,
): R & { readonly tokenContext: object } {
  return { ...request, tokenContext };
}

function newTokenId(secrets: Secrets): string {
  return secrets.random(TOKEN_ID_BYTES).toString('base64url');
}

function createApi(services: AdminServices, tokens: TokenService): ApiHandler {
  return api({
    apiKey: ApiKey.CREATE_DELEGATION_TOKEN,
    minVersion: 1,
    maxVersion: 3,
    request: CreateDelegationTokenRequest,
    response: CreateDelegationTokenResponse,
    configure: tokens.configure,
    handle(context, request) {
      const requester = context.connection.principal;
      const { ownerPrincipalName, ownerPrincipalType, renewers } = request;
      const owner = ownerPrincipalName ? `${ownerPrincipalType}:${ownerPrincipalName}` : requester;
      const [principalType, principalName] = splitPrincipal(owner);
      const [tokenRequesterPrincipalType, tokenRequesterPrincipalName] = splitPrincipal(requester);
      const respond = (body: ControllerApis[typeof ApiKey.CREATE_DELEGATION_TOKEN]['response']) =>
        context.respond(forVersion(context.apiVersion, body));
      const reject = (errorCode: ErrorCode) =>
        respond({
          errorCode,
          principalType,
          principalName,
          tokenRequesterPrincipalType,
          tokenRequesterPrincipalName,
          issueTimestampMs: NO_TIMESTAMP,
          expiryTimestampMs: NO_TIMESTAMP,
          maxTimestampMs: NO_TIMESTAMP,
          tokenId: '',
          hmac: Buffer.alloc(0),
          throttleTimeMs: 0,
        });
      const requestError = tokens.checkRequestAllowed(context);
      if (requestError !== null) return reject(requestError);
      const canCreate =
        owner === requester ||
        services.authorizer.authorize(context, AclOperation.CREATE_TOKENS, ResourceType.USER, owner);
      if (!canCreate) return reject(ErrorCode.DELEGATION_TOKEN_AUTHORIZATION_FAILED);
      if (renewers.some((renewer) => renewer.principalType !== 'User'))
        return reject(ErrorCode.INVALID_PRINCIPAL_TYPE);
      const forwarded = withTokenContext(request, tokens.tokenContextFor(context, null));
      return forwardAdminRequest(
        services,
        ApiKey.CREATE_DELEGATION_TOKEN,
        context,
        forwarded,
        (errorCode, response) => {
          if (response === null) return reject(errorCode);
          // The controller state machine has no keys, so the HMAC is added here. A response from a remote
          // node already has it.
          const needsHmac = response.errorCode === ErrorCode.NONE && response.hmac.length === 0;
          const hmac = needsHmac ? tokens.keys?.hmacOf(response.tokenId) : undefined;
          return respond({ ...response, hmac: hmac ?? response.hmac });
        },
      );
    },
  });
}

/** Handles renewal and expiry, which differ only in a period field that the controller interprets. */
function renewOrExpire<
  K extends typeof ApiKey.RENEW_DELEGATION_TOKEN | typeof ApiKey.EXPIRE_DELEGATION_TOKEN,
>(
  services: AdminServices,
  tokens: TokenService,
  apiKey: K,
  context: RequestContext<ControllerApis[K]['response']>,
  request: ControllerApis[K]['request'],
): void {
  const reject = (errorCode: ErrorCode) =>
    context.respond({ errorCode, expiryTimestampMs: NO_TIMESTAMP, throttleTimeMs: 0 });
  const requestError = tokens.checkRequestAllowed(context);
  if (requestError !== null) return reject(requestError);
  // Copy the HMAC, because the request's frame is reused after the handler returns.
  const hmac = Buffer.from(request.hmac);
  const forwarded = withTokenContext({ ...request, hmac }, tokens.tokenContextFor(context, hmac));
  return forwardAdminRequest(services, apiKey, context, forwarded, (errorCode, response) =>
    response === null ? reject(errorCode) : context.respond(response),
  );
}

function describeApi({ authorizer, metadataCache }: AdminServices, tokens: TokenService): ApiHandler {
  return api({
    apiKey: ApiKey.DESCRIBE_DELEGATION_TOKEN,
    minVersion: 1,
    maxVersion: 3,
    request: DescribeDelegationTokenRequest,
    response: DescribeDelegationTokenResponse,
    configure: tokens.configure,
    handle(context, { owners }) {
      const { keys } = tokens;
      const errorCode =
        tokens.checkRequestAllowed(context) ??
        (keys === null ? ErrorCode.DELEGATION_TOKEN_AUTH_DISABLED : null);
      if (errorCode !== null || keys === null)
        return context.respond({ errorCode: errorCode ?? ErrorCode.NONE, tokens: [], throttleTimeMs: 0 });
      const requestedOwners =
        owners === null
          ? null
          : new Set(owners.map(({ principalType, principalName }) => `${principalType}:${principalName}`));
      const { principal } = context.connection;
      // A client sees the tokens that it owns, requested or may renew, and those that an ACL lets it
      // describe.
      const visibleTokens = [...metadataCache.image.delegationTokens.records.values()]
        .map(({ value }) => value)
        .filter(
          ({ owner, requester, renewers, tokenId }) =>
            (requestedOwners === null ||
              [owner, requester, ...renewers].some((candidate) => requestedOwners.has(candidate))) &&
            ([owner, requester, ...renewers].includes(principal) ||
              authorizer.permits(context, AclOperation.DESCRIBE, ResourceType.DELEGATION_TOKEN, tokenId) ||
              authorizer.permits(context, AclOperation.DESCRIBE_TOKENS, ResourceType.USER, owner)),
        );
      return context.respond({
        errorCode: ErrorCode.NONE,
        throttleTimeMs: 0,
        tokens: visibleTokens.map((token) => {
          const [principalType, principalName] = splitPrincipal(token.owner);
          const [tokenRequesterPrincipalType, tokenRequesterPrincipalName] = splitPrincipal(token.requester);
          return forVersion(context.apiVersion, {
            principalType,
            principalName,
            tokenRequesterPrincipalType,
            tokenRequesterPrincipalName,
            issueTimestamp: token.issueTimestamp,
            expiryTimestamp: token.expirationTimestamp,
            maxTimestamp: token.maxTimestamp,
            tokenId: token.tokenId,
            hmac: keys.hmacOf(token.tokenId),
            renewers: token.renewers.map(splitPrincipal).map(([type, name]) => ({
              principalType: type,
              principalName: name,
            })),
          });
        }),
      });
    },
  });
}

/** Removes the requester fields for versions that do not support them. */
function forVersion<T extends object>(apiVersion: number, token: T): T {
  if (apiVersion >= FIRST_VERSION_WITH_REQUESTER) return token;
  return { ...token, tokenRequesterPrincipalType: undefined, tokenRequesterPrincipalName: undefined };
}
