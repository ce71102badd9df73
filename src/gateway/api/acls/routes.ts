import { assert } from '../../../base/assert.ts';
import {
  type AclBinding,
  type AclBindingFilter,
  AclPattern,
  createAcls,
  deleteAcls,
  describeAcls,
  describeEffectiveAcls,
} from '../../../client/admin/acls.ts';
import {
  operationByName,
  operationName,
  resourceTypeByName,
  resourceTypeName,
} from '../../../security/acl/acl-names.ts';
import { aclProblems } from '../../../security/unmatchable.ts';
import type { Caller } from '../../auth/caller.ts';
import { ApiError, kafkaError } from '../../http/api-error.ts';
import { jsonRoute, type Route } from '../../http/route.ts';
import { onCluster } from '../authorize.ts';
import { Empty, ForceQuery } from '../common.ts';
import { refuseUnlessForced } from '../force.ts';
import { awaitPropagation } from '../propagation.ts';
import { buildClientConfigs } from './client-configs.ts';
import {
  Acl,
  type AclFilter,
  AclList,
  AclsQuery,
  ClientConfigQuery,
  ClientConfigs,
  CreateAclsRequest,
  type ListedAcl,
  Permission,
  PermissionCheck,
} from './model.ts';
import { checkPermission } from './permissions.ts';

const tag = 'ACLs';
const PERMISSIONS = { ALLOW: 'allow', DENY: 'deny' } as const;
const SORT_FIELDS = [
  'principal',
  'resourceType',
  'resourceName',
  'patternType',
  'operation',
  'permission',
  'host',
] as const;

export const ACL_ROUTES: readonly Route[] = [
  jsonRoute({
    id: 'listAcls',
    method: 'GET',
    path: '/acls',
    tag,
    summary: 'List ACLs',
    description: 'Fails with 501 and the code SECURITY_DISABLED if the cluster has no authorizer.',
    query: AclsQuery,
    response: AclList,
    async handle({ caller, query: { search = '', limit, effective, ...filter } }) {
      const describe = effective ? describeEffectiveAcls : describeAcls;
      const part = search.toLowerCase();
      const matches = (await describe(caller.admin, toFilter(filter)))
        .filter((acl) => [acl.principal, acl.resourceName].some((name) => name.toLowerCase().includes(part)))
        .map(toListedAcl)
        .sort(compareAcls);
      return { acls: matches.slice(0, limit), total: matches.length };
    },
  }),
  jsonRoute({
    id: 'createAcls',
    method: 'POST',
    path: '/acls',
    tag,
    summary: 'Create ACLs',
    description:
      'An ACL that already exists is left as it is. If the cluster rejects some of the ACLs, the request ' +
      'fails and its message says how many of the others were created.',
    query: ForceQuery,
    body: CreateAclsRequest,
    authorize: onCluster('ALTER'),
    response: Empty,
    async handle({ caller, query, body }) {
      const bindings = body.acls.map(toBinding);
      refuseUnlessForced(bindings.flatMap(aclProblems), query);
      return await create(caller, bindings);
    },
  }),
  jsonRoute({
    id: 'deleteAcl',
    method: 'DELETE',
    path: '/acls',
    tag,
    summary: 'Delete one ACL',
    description:
      'Every field is required and is compared literally, so * matches only an ACL that names *, ' +
      'and a DENY is deleted only with permission=DENY.',
    query: Acl,
    response: Empty,
    async handle({ caller, query }) {
      const binding = toBinding(query);
      if ((await deleteAcls(caller.admin, binding)).length === 0)
        throw new ApiError(404, 'ACL_NOT_FOUND', 'The ACL does not exist');
      await awaitPropagation(caller, async () => (await describeAcls(caller.admin, binding)).length === 0);
      return {};
    },
  }),
  jsonRoute({
    id: 'checkPermission',
    method: 'GET',
    path: '/permissions',
    tag,
    summary: 'Check whether the caller may perform an operation',
    description: 'Needs no permission itself.',
    query: Permission,
    response: PermissionCheck,
    handle: checkPermission,
  }),
  jsonRoute({
    id: 'listClientConfigs',
    method: 'GET',
    path: '/client-configs',
    tag,
    summary: 'Get the client properties with which a principal can connect',
    query: ClientConfigQuery,
    response: ClientConfigs,
    handle: async ({ caller, config, query }) => ({
      configs: await buildClientConfigs(caller, config.access, query),
    }),
  }),
];

async function create(caller: Caller, bindings: readonly AclBinding[]): Promise<Empty> {
  const errors = await createAcls(caller.admin, bindings);
  const created = bindings.filter((_, i) => errors[i] === null);
  const last = created.at(-1);
  if (last !== undefined)
    await awaitPropagation(caller, async () => (await describeAcls(caller.admin, last)).length > 0);
  const error = errors.find((candidate) => candidate !== null);
  if (error === undefined) return {};
  if (created.length === 0) throw error;
  const outcome = `${created.length} of ${bindings.length} ACLs were created`;
  throw kafkaError(error.errorCode, `acls[${errors.indexOf(error)}]: ${error.message} (${outcome})`);
}

function toBinding(acl: Acl): AclBinding {
  return {
    ...acl,
    permission: PERMISSIONS[acl.permission],
    operation: codeOf(operationByName(acl.operation)),
    resourceType: codeOf(resourceTypeByName(acl.resourceType)),
    patternType: AclPattern[acl.patternType],
  };
}

function toFilter(filter: AclFilter): AclBindingFilter {
  const { principal, host, permission, operation, resourceType, resourceName, patternType } = filter;
  return {
    ...(principal === undefined ? {} : { principal }),
    ...(host === undefined ? {} : { host }),
    ...(permission === undefined ? {} : { permission: PERMISSIONS[permission] }),
    ...(operation === undefined ? {} : { operation: codeOf(operationByName(operation)) }),
    ...(resourceType === undefined ? {} : { resourceType: codeOf(resourceTypeByName(resourceType)) }),
    ...(resourceName === undefined ? {} : { resourceName }),
    ...(patternType === undefined ? {} : { patternType: AclPattern[patternType] }),
  };
}

function codeOf(code: number | null): number {
  assert(code !== null, 'every name in the API model has a protocol code');
  return code;
}

function toListedAcl(binding: AclBinding): ListedAcl {
  return {
    principal: binding.principal,
    host: binding.host,
    permission: binding.permission === 'deny' ? 'DENY' : 'ALLOW',
    operation: operationName(binding.operation),
    resourceType: resourceTypeName(binding.resourceType),
    resourceName: binding.resourceName,
    patternType: binding.patternType === AclPattern.PREFIXED ? 'PREFIXED' : 'LITERAL',
  };
}

function compareAcls(a: ListedAcl, b: ListedAcl): number {
  for (const field of SORT_FIELDS) if (a[field] !== b[field]) return a[field] < b[field] ? -1 : 1;
  return 0;
}
