/** Admin calls for ACLs (KIP-140, KIP-290). */
import { ErrorCode } from '../base/errors.ts';
import { CreateAclsRequest, CreateAclsResponse } from '../protocol/messages/create-acls.ts';
import { DeleteAclsRequest, DeleteAclsResponse } from '../protocol/messages/delete-acls.ts';
import { DescribeAclsRequest, DescribeAclsResponse } from '../protocol/messages/describe-acls.ts';
import type { Admin } from './admin.ts';
import { callOf } from './apis.ts';
import { brokerAnswer, type ClientError } from './client-error.ts';

const DESCRIBE_ACLS = callOf(DescribeAclsRequest, DescribeAclsResponse);
const CREATE_ACLS = callOf(CreateAclsRequest, CreateAclsResponse);
const DELETE_ACLS = callOf(DeleteAclsRequest, DeleteAclsResponse);
/** The wildcard code for a filter's resource type, pattern type, operation and permission. */
const ANY = 1;
const PERMISSIONS = { deny: 2, allow: 3 } as const;

/** Resource pattern types. In a filter, `MATCH` selects every pattern that applies to the resource name. */
export const AclPattern = { ANY: 1, MATCH: 2, LITERAL: 3, PREFIXED: 4 } as const;

export interface AccessRight {
  /** Protocol code; see `resourceTypeName`, and `operationName` for `operation`. */
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
  /** For example `User:anna`, or `User:*` for all users. */
  readonly principal: string;
  /** An IP address, or `*` for all hosts. */
  readonly host: string;
  readonly operation: number;
  readonly permission: keyof typeof PERMISSIONS;
}

/** Selects ACLs. An omitted field matches any value. */
export type AccessFilter = Partial<AccessRight>;

/**
 * Returns the ACLs that match the filter.
 * @throws ClientError
 */
export async function describeAcls(admin: Admin, filter: AccessFilter): Promise<AccessRight[]> {
  const answer = await admin.request(DESCRIBE_ACLS, () => filterOf(filter));
  if (answer.errorCode !== ErrorCode.NONE)
    throw brokerAnswer('list ACLs', answer.errorCode as ErrorCode, answer.errorMessage);
  return answer.resources.flatMap(({ acls, ...resource }) =>
    acls.map((acl) => rightOf({ ...resource, ...acl })),
  );
}

/**
 * Creates ACLs and returns an error for each, or null if it was created.
 * @throws ClientError
 */
export async function createAcls(
  admin: Admin,
  rights: readonly AccessRight[],
): Promise<(ClientError | null)[]> {
  const creations = rights.map(({ permission, patternType, ...right }) => ({
    ...right,
    resourcePatternType: patternType,
    permissionType: PERMISSIONS[permission],
  }));
  const { results } = await admin.request(CREATE_ACLS, () => ({ creations }));
  return results.map(({ errorCode, errorMessage }) =>
    errorCode === ErrorCode.NONE ? null : brokerAnswer('create ACL', errorCode as ErrorCode, errorMessage),
  );
}

/**
 * Deletes the ACLs that match the filter and returns them.
 * @throws ClientError
 */
export async function deleteAcls(admin: Admin, filter: AccessFilter): Promise<AccessRight[]> {
  const { filterResults } = await admin.request(DELETE_ACLS, () => ({ filters: [filterOf(filter)] }));
  const removed: AccessRight[] = [];
  for (const result of filterResults) {
    const failed = [result, ...result.matchingAcls].find(({ errorCode }) => errorCode !== ErrorCode.NONE);
    if (failed !== undefined)
      throw brokerAnswer('delete ACLs', failed.errorCode as ErrorCode, failed.errorMessage);
    removed.push(...result.matchingAcls.map(rightOf));
  }
  return removed;
}

function filterOf(filter: AccessFilter) {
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

function rightOf(acl: Omit<AccessRight, 'permission'> & { readonly permissionType: number }): AccessRight {
  const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = acl;
  const permission = permissionType === PERMISSIONS.deny ? 'deny' : 'allow';
  return { resourceType, resourceName, patternType, principal, host, operation, permission };
}
