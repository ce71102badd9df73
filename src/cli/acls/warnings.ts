import { type AclBinding, AclPattern } from '../../client/admin/acls.ts';
import { isIpAddress } from '../../io/node/ip-address.ts';
import { parseCidr } from '../../metadata/acls/cidr.ts';

/**
 * Returns warnings for an ACL that the cluster accepts but that is unlikely to match the intended requests.
 */
export function aclWarnings({ host, principal, resourceName, patternType }: AclBinding): string[] {
  const warnings: string[] = [];
  if (host !== '*' && !isIpAddress(host) && parseCidr(host) === null)
    warnings.push(
      `host ${host} never matches: an ACL takes one IP address, a CIDR block or "*", not a list or host name.`,
    );
  if (!principal.startsWith('User:'))
    warnings.push(
      `principal ${principal} never matches: clients authenticate as User:NAME (case-sensitive).`,
    );
  else if (principal !== 'User:*' && principal.includes('*'))
    warnings.push(`"*" in principal ${principal} is not a wildcard; only User:* matches every user.`);
  // A distinguished name such as CN=a,O=b legitimately contains commas.
  else if (principal.includes(',') && !principal.includes('='))
    warnings.push(`${principal} is a single principal; repeat --user to name several.`);
  if (resourceName.includes('*') && (resourceName !== '*' || patternType === AclPattern.PREFIXED))
    warnings.push(`"*" in ${resourceName} is not a wildcard; use "*" alone, or a prefix with --prefixed.`);
  return warnings;
}
