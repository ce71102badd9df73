/** Selects and copies the source's ACLs. */
import { ErrorCode } from '../../../base/errors.ts';
import { authorizerConfig } from '../../../config/authorizer-config.ts';
import { PatternType, WILDCARD } from '../../../metadata/acls/acl-index.ts';
import { blocker, someNames, warning } from '../../../mirroring/catalog/problems.ts';
import type { SourceAcl } from '../../../mirroring/source-catalog.ts';
import type { MirrorProblem } from '../../../protocol/mirrors/mirror-status.ts';
import { DENY } from '../../../security/acl/hosts.ts';
import { ResourceType } from '../../../security/authorizer.ts';
import { asOperationalError, type SyncSession } from './sync-session.ts';

const ALL_USERS = 'User:*';

interface AclSync {
  readonly problems: readonly MirrorProblem[];
  /** Includes the ACLs that are not selected. */
  readonly sourceCount: number;
}

/** Does nothing after the last cutover, so that locking down the old cluster does not affect this one. */
export async function syncAcls(session: SyncSession, isPreview = false): Promise<AclSync> {
  const { topics, context } = session;
  const { includesAcl } = context.settings;
  if (includesAcl === null || (!topics.isEmpty && topics.readOnly().length === 0))
    return { problems: [], sourceCount: 0 };
  const all = await session.catalog.acls().catch(asOperationalError);
  if (all instanceof Error) return { problems: [failure(all.message)], sourceCount: 0 };
  const { acls, problems } = withoutLockout(session, select(all, includesAcl));
  const result = isPreview ? null : await session.submit({ type: 'set-acls', acls });
  if (result !== null && result.errorCode !== ErrorCode.NONE) problems.push(failure(result.message));
  return { problems, sourceCount: all.length };
}

/** Without the DENY entries for all users, a selected ALLOW would grant more than on the source. */
function select(all: readonly SourceAcl[], isSelected: (principal: string) => boolean): SourceAcl[] {
  const selected = all.filter(({ principal }) => isSelected(principal));
  if (isSelected(ALL_USERS)) return selected;
  const allows = selected.filter((acl) => !isDeny(acl));
  const restrictions = all
    .filter((acl) => acl.principal === ALL_USERS && isDeny(acl))
    .filter((deny) => allows.some((allow) => covers(allow, deny) || covers(deny, allow)));
  return [...selected, ...restrictions];
}

function covers({ resourceType, resourcePatternType, resourceName }: SourceAcl, other: SourceAcl): boolean {
  if (resourceType !== other.resourceType) return false;
  return resourcePatternType === PatternType.PREFIXED
    ? other.resourceName.startsWith(resourceName)
    : resourceName === WILDCARD || resourceName === other.resourceName;
}

/** Brokers that have lost ClusterAction could not undo the copy, so cluster ACLs may only add permissions. */
function withoutLockout(
  { context }: SyncSession,
  acls: SourceAcl[],
): { readonly acls: SourceAcl[]; readonly problems: MirrorProblem[] } {
  const authorizer = authorizerConfig(context.config);
  const problems: MirrorProblem[] = [];
  if (authorizer === null && acls.length > 0) {
    const message = 'The copied ACLs are not enforced, because this cluster has no authorizer.class.name.';
    problems.push(warning('acls-not-enforced', null, message));
  }
  const onCluster = acls.filter(({ resourceType }) => resourceType === ResourceType.CLUSTER);
  const hasDeny = onCluster.some(isDeny);
  if (onCluster.length === 0 || !(hasDeny || authorizer?.allowEveryoneIfNoAcl === true))
    return { acls, problems };
  const principals = someNames([...new Set(onCluster.map(({ principal }) => principal))].sort());
  const message =
    `The cluster ACLs of ${principals} are not copied. They could lock out brokers and administrators, ` +
    `because ${hasDeny ? 'one is a DENY' : 'allow.everyone.if.no.acl.found is set here'}. ` +
    'Create those that you need with "odradek acls add".';
  problems.push(warning('acls-not-copied', null, message));
  return { acls: acls.filter(({ resourceType }) => resourceType !== ResourceType.CLUSTER), problems };
}

function isDeny({ permissionType }: SourceAcl): boolean {
  return permissionType === DENY;
}

function failure(cause: string): MirrorProblem {
  const message = `New topics and promotions wait until the ACLs are copied or acls.include is unset. ${cause}`;
  return blocker('acls-not-copied', null, message);
}
