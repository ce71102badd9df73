import { type Acl, WILDCARD } from '../../metadata/acls/acl-index.ts';
import { isInBlock, parseCidr } from '../../metadata/acls/cidr.ts';
import { isHost } from '../../metadata/cluster/host-names.ts';
import type { FeaturesImage } from '../../metadata/features/features-image.ts';
import { hasCidrAcls } from '../../metadata/features/metadata-version.ts';
import { encodeAddress } from '../../protocol/principal-bytes.ts';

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
  // Java writes IPv6 addresses in full, while others abbreviate them.
  if (!host.includes(':') || !peerHost.includes(':')) return false;
  if (!encodeAddress(host).equals(encodeAddress(peerHost))) return false;
  // `encodeAddress` tolerates malformed groups, which must not grant access.
  return isDeny || isHost(host.split('%', 1)[0] ?? '');
}
