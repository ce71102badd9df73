/** Admin calls for ACLs (KIP-140, KIP-290). */
import { ErrorCode } from '../../base/errors.ts';
import { CreateAclsRequest, CreateAclsResponse } from '../../protocol/messages/create-acls.ts';
import { DeleteAclsRequest, DeleteAclsResponse } from '../../protocol/messages/delete-acls.ts';
import { DescribeAclsRequest, DescribeAclsResponse } from '../../protocol/messages/describe-acls.ts';
import { coversHost } from '../../security/acl/host-coverage.ts';
import { AclOperation, IMPLIED_BY } from '../../security/authorizer.ts';
import type { Admin } from './admin.ts';
import { defineCall } from '../apis.ts';
import { responseError, type ClientError } from '../client-error.ts';

const DESCRIBE_ACLS = defineCall(DescribeAclsRequest, DescribeAclsResponse);
const CREATE_ACLS = defineCall(CreateAclsRequest, CreateAclsResponse);
const DELETE_ACLS = defineCall(DeleteAclsRequest, DeleteAclsResponse);
/** The wildcard code for a filter's resource type, pattern type, operation and permission. */
const ANY = 1;
const PERMISSIONS = { deny: 2, allow: 3 } as const;

/** Resource pattern types. In a filter, `MATCH` selects every pattern that applies to the resource name. */
export const AclPattern = { ANY: 1, MATCH: 2, LITERAL: 3, PREFIXED: 4 } as const;

export interface AclBinding {
  /** A protocol code; see `resourceTypeName`. */
  readonly resourceType: number;
  readonly resourceName: string;
  /** An `AclPattern` value. */
  readonly patternType: number;
  /** For example `User:anna`, or `User:*` for all users. */
  readonly principal: string;
  /** An IP address, or `*` for all hosts. */
  readonly host: string;
  /** A protocol code; see `operationName`. */
  readonly operation: number;
  readonly permission: keyof typeof PERMISSIONS;
}

/** Selects ACLs. An omitted field matches any value. */
export type AclBindingFilter = Partial<AclBinding>;

/**
 * Returns the ACLs that match the filter.
 * @throws ClientError
 */
export async function describeAcls(admin: Admin, filter: AclBindingFilter): Promise<AclBinding[]> {
  const response = await admin.request(DESCRIBE_ACLS, () => toRequestFilter(filter));
  if (response.errorCode !== ErrorCode.NONE)
    throw responseError('list ACLs', response.errorCode as ErrorCode, response.errorMessage);
  return response.resources.flatMap(({ acls, ...resource }) =>
    acls.map((acl) => toAclBinding({ ...resource, ...acl })),
  );
}

/**
 * Returns the ACLs that apply to the filter's values, including those for `User:*`, for all operations or
 * hosts, for an operation that implies the filter's, and for a wildcard or prefix of the resource name. A
 * filter's own pattern type is kept.
 * @throws ClientError
 */
export async function describeEffectiveAcls(admin: Admin, filter: AclBindingFilter): Promise<AclBinding[]> {
  const { principal, host, operation, ...rest } = filter;
  const patternType = rest.resourceName === undefined ? AclPattern.ANY : AclPattern.MATCH;
  return (await describeAcls(admin, { patternType, ...rest })).filter(
    (acl) =>
      (principal === undefined || [principal, 'User:*'].includes(acl.principal)) &&
      (host === undefined || coversHost(acl.host, host)) &&
      (operation === undefined ||
        [operation, AclOperation.ALL].includes(acl.operation) ||
        (acl.permission === 'allow' && IMPLIED_BY.get(operation)?.has(acl.operation) === true)),
  );
}

/**
 * Creates ACLs and returns an error for each, or null if it was created.
 * @throws ClientError
 */
export async function createAcls(
  admin: Admin,
  bindings: readonly AclBinding[],
): Promise<(ClientError | null)[]> {
  const creations = bindings.map(({ permission, patternType, ...binding }) => ({
    ...binding,
    resourcePatternType: patternType,
    permissionType: PERMISSIONS[permission],
  }));
  const { results } = await admin.request(CREATE_ACLS, () => ({ creations }));
  return results.map(({ errorCode, errorMessage }) =>
    errorCode === ErrorCode.NONE ? null : responseError('create ACL', errorCode as ErrorCode, errorMessage),
  );
}

/**
 * Deletes the ACLs that match the filter and returns them.
 * @throws ClientError
 */
export async function deleteAcls(admin: Admin, filter: AclBindingFilter): Promise<AclBinding[]> {
  const { filterResults } = await admin.request(DELETE_ACLS, () => ({ filters: [toRequestFilter(filter)] }));
  const removed: AclBinding[] = [];
  for (const result of filterResults) {
    const failed = [result, ...result.matchingAcls].find(({ errorCode }) => errorCode !== ErrorCode.NONE);
    if (failed !== undefined)
      throw responseError('delete ACLs', failed.errorCode as ErrorCode, failed.errorMessage);
    for (const acl of result.matchingAcls.map(toAclBinding)) removed.push(acl);
  }
  return removed;
}

function toRequestFilter(filter: AclBindingFilter) {
  return {
    resourceTypeFilter: filter.resourceType ?? ANY,
    resourceNameFilter: filter.resourceName ?? null,
    patternTypeFilter: filter.patternType ?? ANY,
    principalFilter: filter.principal ?? null,
    hostFilter: filter.host ?? null,
    operation: filter.operation ?? ANY,
    permissionType: filter.permission === undefined ? ANY : PERMISSIONS[filter.permission],
  };
}

function toAclBinding(acl: Omit<AclBinding, 'permission'> & { readonly permissionType: number }): AclBinding {
  const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = acl;
  const permission = permissionType === PERMISSIONS.deny ? 'deny' : 'allow';
  return { resourceType, resourceName, patternType, principal, host, operation, permission };
}
