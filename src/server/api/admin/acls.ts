/**
 * DescribeAcls, CreateAcls and DeleteAcls, versions 1–3 (KIP-140, KIP-290). DescribeAcls is served from the
 * local metadata; changes are forwarded to the active controller.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { type AclFilter, validateAclFilter, matchesAcl } from '../../../metadata/acls/acl-filter.ts';
import type { AclsImage } from '../../../metadata/acls/acls-image.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { CreateAclsRequest, CreateAclsResponse } from '../../../protocol/messages/create-acls.ts';
import { DeleteAclsRequest, DeleteAclsResponse } from '../../../protocol/messages/delete-acls.ts';
import { DescribeAclsRequest, DescribeAclsResponse } from '../../../protocol/messages/describe-acls.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import { type ApiHandler, api } from '../../dispatch-table.ts';
import type { AdminServices } from './admin-services.ts';
import { forwardClusterRequest } from './admin-forwarding.ts';

type Resource = InputOf<typeof DescribeAclsResponse>['resources'][number];

const NO_AUTHORIZER = 'No Authorizer is configured.';

export function aclApis(services: AdminServices): ApiHandler[] {
  return [describeAclsApi(services), createAclsApi(services), deleteAclsApi(services)];
}

function describeAclsApi({ authorizer, metadataCache }: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.DESCRIBE_ACLS,
    minVersion: 1,
    maxVersion: 3,
    request: DescribeAclsRequest,
    response: DescribeAclsResponse,
    handle(context, filter) {
      const reject = (errorCode: ErrorCode, errorMessage: string | null = null) =>
        context.respond({ throttleTimeMs: 0, errorCode, errorMessage, resources: [] });
      if (!authorizer.authorize(context, AclOperation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_RESOURCE))
        return reject(ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
      if (!authorizer.isConfigured)
        return reject(ErrorCode.SECURITY_DISABLED, 'No Authorizer is configured on the broker');
      const filterError = validateAclFilter(filter);
      if (filterError !== null) return reject(ErrorCode.INVALID_REQUEST, filterError);
      return context.respond({
        throttleTimeMs: 0,
        errorCode: ErrorCode.NONE,
        errorMessage: null,
        resources: matchingResources(metadataCache.image.acls, filter),
      });
    },
  });
}

function createAclsApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.CREATE_ACLS,
    minVersion: 1,
    maxVersion: 3,
    request: CreateAclsRequest,
    response: CreateAclsResponse,
    handle(context, request) {
      const errorResponse = (errorCode: ErrorCode, errorMessage: string | null = null) => ({
        throttleTimeMs: 0,
        results: request.creations.map(() => ({ errorCode, errorMessage })),
      });
      forwardClusterRequest(services, ApiKey.CREATE_ACLS, context, request, {
        operation: AclOperation.ALTER,
        errorResponse,
        invalidResponse: services.authorizer.isConfigured
          ? null
          : errorResponse(ErrorCode.SECURITY_DISABLED, NO_AUTHORIZER),
      });
    },
  });
}

function deleteAclsApi(services: AdminServices): ApiHandler {
  return api({
    apiKey: ApiKey.DELETE_ACLS,
    minVersion: 1,
    maxVersion: 3,
    request: DeleteAclsRequest,
    response: DeleteAclsResponse,
    handle(context, request) {
      const errorResponse = (errorCode: ErrorCode, errorMessage: string | null = null) => ({
        throttleTimeMs: 0,
        filterResults: request.filters.map(() => ({ errorCode, errorMessage, matchingAcls: [] })),
      });
      forwardClusterRequest(services, ApiKey.DELETE_ACLS, context, request, {
        operation: AclOperation.ALTER,
        errorResponse,
        invalidResponse: services.authorizer.isConfigured
          ? null
          : errorResponse(ErrorCode.SECURITY_DISABLED, NO_AUTHORIZER),
      });
    },
  });
}

/** Returns the ACLs that match the filter, grouped by resource pattern. */
function matchingResources(acls: AclsImage, filter: AclFilter): Resource[] {
  const resources = new Map<string, Resource & { acls: Resource['acls'][number][] }>();
  for (const { value } of acls.toRecords()) {
    if (!matchesAcl(filter, value)) continue;
    const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = value;
    const key = `${resourceType}:${patternType}:${resourceName}`;
    const resource = resources.get(key) ?? { resourceType, resourceName, patternType, acls: [] };
    resource.acls.push({ principal, host, operation, permissionType });
    resources.set(key, resource);
  }
  return [...resources.values()];
}
