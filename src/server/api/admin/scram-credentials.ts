/**
 * DescribeUserScramCredentials and AlterUserScramCredentials, version 0 (KIP-554). Describing is served from
 * the local metadata and reveals only mechanisms and iteration counts; changes are forwarded to the active
 * controller.
 */
import { ErrorCode } from '../../../base/errors.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import {
  AlterUserScramCredentialsRequest,
  AlterUserScramCredentialsResponse,
} from '../../../protocol/messages/alter-user-scram-credentials.ts';
import {
  DescribeUserScramCredentialsRequest,
  DescribeUserScramCredentialsResponse,
} from '../../../protocol/messages/describe-user-scram-credentials.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import { withScramKeys } from '../../../security/sasl/scram-accounts.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardClusterRequest } from './admin-forwarding.ts';

type UserResult = InputOf<typeof DescribeUserScramCredentialsResponse>['results'][number];

export function scramCredentialApis(services: AdminServices): ApiHandler[] {
  return [describeApi(services), alterApi(services)];
}

function describeApi({ authorizer, metadataCache }: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.DESCRIBE_USER_SCRAM_CREDENTIALS,
    minVersion: 0,
    maxVersion: 0,
    request: DescribeUserScramCredentialsRequest,
    response: DescribeUserScramCredentialsResponse,
    handle(context, { users }) {
      const isAllowed = authorizer.authorize(
        context,
        AclOperation.DESCRIBE,
        ResourceType.CLUSTER,
        CLUSTER_RESOURCE,
      );
      context.respond({
        throttleTimeMs: 0,
        errorCode: isAllowed ? ErrorCode.NONE : ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
        errorMessage: null,
        results: isAllowed ? describe(metadataCache.image, users?.map(({ name }) => name) ?? []) : [],
      });
    },
  });
}

/** Describes the credentials of the named users, or of all users if `names` is empty. */
function describe({ scram }: MetadataImage, names: readonly string[]): UserResult[] {
  const infos = new Map<string, UserResult['credentialInfos'][number][]>();
  for (const { value } of scram.toRecords()) {
    const { name, mechanism, iterations } = value;
    infos.set(name, [...(infos.get(name) ?? []), { mechanism, iterations }]);
  }
  const fail = (user: string, errorCode: ErrorCode, errorMessage: string): UserResult => ({
    user,
    errorCode,
    errorMessage: `${errorMessage}: ${user}`,
    credentialInfos: [],
  });
  const requested = new Set(names.length === 0 ? [...infos.keys()].sort() : names);
  const seen = new Set<string>();
  // Adding a name that was already seen leaves the size unchanged.
  const duplicates = new Set(names.filter((name) => seen.size === seen.add(name).size));
  return Array.from(requested, (user) => {
    if (duplicates.has(user))
      return fail(
        user,
        ErrorCode.DUPLICATE_RESOURCE,
        'Cannot describe SCRAM credentials for the same user twice in a single request',
      );
    const credentialInfos = infos.get(user);
    return credentialInfos === undefined
      ? fail(user, ErrorCode.RESOURCE_NOT_FOUND, 'Attempt to describe a user credential that does not exist')
      : { user, errorCode: ErrorCode.NONE, errorMessage: null, credentialInfos };
  });
}

function alterApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.ALTER_USER_SCRAM_CREDENTIALS,
    minVersion: 0,
    maxVersion: 0,
    request: AlterUserScramCredentialsRequest,
    response: AlterUserScramCredentialsResponse,
    handle(context, request) {
      const users = new Set([...request.deletions, ...request.upsertions].map(({ name }) => name));
      forwardClusterRequest(
        services,
        ApiKey.ALTER_USER_SCRAM_CREDENTIALS,
        context,
        withScramKeys(services.securityPorts.secrets, request),
        {
          operation: AclOperation.ALTER,
          errorResponse: (errorCode) => ({
            throttleTimeMs: 0,
            results: [...users].map((user) => ({ user, errorCode, errorMessage: null })),
          }),
        },
      );
    },
  });
}
