import { type Acl, WILDCARD } from '../../metadata/acls/acl-index.ts';
import { addressBytes, isInBlock, parseCidr } from '../../metadata/acls/cidr.ts';
import { isHost } from '../../metadata/cluster/host-names.ts';
import type { FeaturesImage } from '../../metadata/features/features-image.ts';
import { hasCidrAcls } from '../../metadata/features/metadata-version.ts';

/** The protocol code of the DENY permission type. */
export const DENY = 2;

/** Whether the host of an ACL covers a client's IP address. */
export function matchesHost(acl: Acl, peerHost: string, features: FeaturesImage): boolean {
  const { host } = acl;
  if (host === WILDCARD || host === peerHost) return true;
  const isDeny = acl.permissionType === DENY;
  if (host.includes('/')) {
    // Older nodes store such hosts but never match them. A stored DENY applies immediately, as in Kafka. A
    // stored ALLOW waits for the feature upgrade, so that installing a release grants no access.
    const block = isDeny || hasCidrAcls(features.metadataVersion) ? parseCidr(host) : null;
    return block !== null && isInBlock(block, peerHost);
  }
  // An IPv6 address has many spellings, and can stand for an IPv4 address.
  if (!host.includes(':') || !addressBytes(host).equals(addressBytes(peerHost))) return false;
  // `addressBytes` tolerates malformed groups, which must not grant access.
  return isDeny || isHost(host.split('%', 1)[0] ?? '');
}
