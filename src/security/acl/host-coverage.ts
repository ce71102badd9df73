import { isInBlock, parseCidr } from '../../metadata/acls/cidr.ts';

/** Whether an ACL's host is the wildcard, the given host, or a block or other spelling that includes it. */
export function coversHost(aclHost: string, host: string): boolean {
  if (aclHost === '*' || aclHost === host) return true;
  const block = parseCidr(aclHost.includes('/') ? aclHost : `${aclHost}/${aclHost.includes(':') ? 128 : 32}`);
  return block !== null && isInBlock(block, host);
}
