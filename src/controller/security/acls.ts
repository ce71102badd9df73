import { ErrorCode } from '../../base/errors.ts';
import { randomUuid } from '../../base/uuid.ts';
import {
  ANY,
  validateAclFilter,
  matchesAcl,
  MAX_OPERATION,
  MAX_PERMISSION,
  MAX_RESOURCE_TYPE,
} from '../../metadata/acls/acl-filter.ts';
import { type Acl, PatternType } from '../../metadata/acls/acl-index.ts';
import { parseCidr } from '../../metadata/acls/cidr.ts';
import { hasCidrAcls, type MetadataVersion } from '../../metadata/features/metadata-version.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import type { ControllerContext } from '../controller-context.ts';
import { type ApiError, apiError, type ControllerResult } from '../controller-request.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';

/** Maximum number of ACLs that one request can create or delete, since they are written in a single batch. */
const MAX_CHANGES = 10_000;

/** Resource type code of the cluster, which has a single fixed resource name. */
const CLUSTER_RESOURCE_TYPE = 4;
const CLUSTER_NAME = 'kafka-cluster';

type Creation = ControllerApis[typeof ApiKey.CREATE_ACLS]['request']['creations'][number];
type FilterResult = ControllerApis[typeof ApiKey.DELETE_ACLS]['response']['filterResults'][number];

/** Handles CreateAcls. Each ACL is validated independently, and creating an existing ACL is a no-op. */
export function createAcls(
  { state, random }: ControllerContext,
  { creations }: ControllerApis[typeof ApiKey.CREATE_ACLS]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.CREATE_ACLS]['response']> {
  const { index } = state.image.acls;
  const records = new Map<string, MetadataRecord>();
  const results = creations.map((creation) => {
    const errorMessage = validateCreation(creation);
    if (errorMessage !== null) return apiError(ErrorCode.INVALID_REQUEST, errorMessage);
    const hostError = validateHost(creation.host, state.image.features.metadataVersion);
    if (hostError !== null) return hostError;
    const { resourcePatternType: patternType, ...rest } = creation;
    const acl = { ...rest, patternType };
    const key = aclKey(acl);
    if (index.has(acl) || records.has(key)) return apiError(ErrorCode.NONE);
    records.set(key, metadataRecord('AccessControlEntryRecord', { ...acl, id: randomUuid(random) }));
    return apiError(ErrorCode.NONE);
  });
  if (records.size <= MAX_CHANGES)
    return { records: [...records.values()], isAtomic: true, response: { throttleTimeMs: 0, results } };
  const tooManyError = apiError(
    ErrorCode.INVALID_REQUEST,
    `Cannot create more than ${MAX_CHANGES} ACLs in a single request.`,
  );
  return { records: [], response: { throttleTimeMs: 0, results: creations.map(() => tooManyError) } };
}

/** Handles DeleteAcls by removing every ACL that matches a filter and reporting the matches per filter. */
export function deleteAcls(
  { state }: ControllerContext,
  { filters }: ControllerApis[typeof ApiKey.DELETE_ACLS]['request'],
): ControllerResult<ControllerApis[typeof ApiKey.DELETE_ACLS]['response']> {
  const removed = new Set<string>();
  const filterResults = filters.map((filter): FilterResult => {
    const errorMessage = validateAclFilter(filter);
    if (errorMessage !== null)
      return { ...apiError(ErrorCode.INVALID_REQUEST, errorMessage), matchingAcls: [] };
    const matchingAcls = [];
    for (const { value } of state.image.acls.toRecords()) {
      if (!matchesAcl(filter, value)) continue;
      const { id, ...acl } = value;
      removed.add(id);
      matchingAcls.push({ ...apiError(ErrorCode.NONE), ...acl });
    }
    return { ...apiError(ErrorCode.NONE), matchingAcls };
  });
  if (removed.size > MAX_CHANGES) {
    const message = `Cannot remove more than ${MAX_CHANGES} acls in a single delete operation.`;
    const errorResult = { ...apiError(ErrorCode.INVALID_REQUEST, message), matchingAcls: [] };
    return { records: [], response: { throttleTimeMs: 0, filterResults: filters.map(() => errorResult) } };
  }
  const records = [...removed].map((id) => metadataRecord('RemoveAccessControlEntryRecord', { id }));
  return { records, isAtomic: true, response: { throttleTimeMs: 0, filterResults } };
}

/** Returns an error message if the ACL is invalid, or null. */
export function validateCreation(creation: Creation): string | null {
  const { resourceType, resourceName, resourcePatternType, operation, permissionType, principal } = creation;
  if (resourceType === CLUSTER_RESOURCE_TYPE && resourceName !== CLUSTER_NAME)
    return `The only valid name for the CLUSTER resource is ${CLUSTER_NAME}`;
  if (resourceName === '') return 'Invalid empty resource name';
  if (!isConcrete(resourceType, MAX_RESOURCE_TYPE)) return `Invalid resourceType ${resourceType}`;
  if (resourcePatternType !== PatternType.LITERAL && resourcePatternType !== PatternType.PREFIXED)
    return `Invalid patternType ${resourcePatternType}`;
  if (!isConcrete(operation, MAX_OPERATION)) return `Invalid operation ${operation}`;
  if (!isConcrete(permissionType, MAX_PERMISSION)) return `Invalid permissionType ${permissionType}`;
  if (principal.includes(':')) return null;
  return `Could not parse principal from \`${principal}\` (no colon is present separating the principal type from the principal name)`;
}

export function validateHost(host: string, metadataVersion: MetadataVersion): ApiError | null {
  if (host === '') return apiError(ErrorCode.INVALID_REQUEST, 'The host of an ACL cannot be empty');
  if (!host.includes('/')) return null;
  if (!hasCidrAcls(metadataVersion))
    return apiError(
      ErrorCode.UNSUPPORTED_VERSION,
      'An ACL for a CIDR block requires metadata.version 4.4-IV1 or later',
    );
  if (parseCidr(host) !== null) return null;
  return apiError(
    ErrorCode.INVALID_REQUEST,
    `Invalid CIDR notation '${host}': expected a block such as 10.0.0.0/8 or 2001:db8::/32`,
  );
}

/**
 * Whether `code` names a specific value, as opposed to UNKNOWN, the filter code ANY, or a code above `max`.
 */
function isConcrete(code: number, max: number): boolean {
  return code > ANY && code <= max;
}

/** Returns a key that is equal for equivalent ACLs. */
export function aclKey(acl: Omit<Acl, 'id'>): string {
  const { resourceType, resourceName, patternType, principal, host, operation, permissionType } = acl;
  return JSON.stringify([
    resourceType,
    patternType,
    operation,
    permissionType,
    resourceName,
    principal,
    host,
  ]);
}
