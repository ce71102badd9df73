import { type AccessRight, AclPattern } from '../../client/acls.ts';
import { isIpAddress } from '../../io/node/ip-address.ts';

/**
 * Returns warnings for an ACL that the cluster accepts but that is unlikely to match the intended requests.
 */
export function unmatchableReasons({ host, principal, resourceName, patternType }: AccessRight): string[] {
  const reasons: string[] = [];
  if (host !== '*' && !isIpAddress(host))
    reasons.push(
      `host ${host} never matches: an ACL takes one IP address or "*", not a range, list or host name.`,
    );
  if (!principal.startsWith('User:'))
    reasons.push(`principal ${principal} never matches: clients authenticate as User:NAME (case-sensitive).`);
  else if (principal !== 'User:*' && principal.includes('*'))
    reasons.push(`"*" in principal ${principal} is not a wildcard; only User:* matches every user.`);
  else if (principal.includes(',') && !principal.includes('='))
    reasons.push(`${principal} is a single principal; repeat --user to name several.`);
  if (resourceName.includes('*') && (resourceName !== '*' || patternType === AclPattern.PREFIXED))
    reasons.push(`"*" in ${resourceName} is not a wildcard; use "*" alone, or a prefix with --prefixed.`);
  return reasons;
}
