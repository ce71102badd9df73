import { WILDCARD } from '../../metadata/acls/acl-index.ts';
import { isInBlock, parseCidr } from '../../metadata/acls/cidr.ts';
import type { FeaturesImage } from '../../metadata/features/features-image.ts';
import { hasCidrAcls } from '../../metadata/features/metadata-version.ts';
import { encodeAddress } from '../../protocol/principal-bytes.ts';

/** Whether the host of an ACL covers a client's IP address. */
export function matchesHost(aclHost: string, peerHost: string, features: FeaturesImage): boolean {
  if (aclHost === WILDCARD || aclHost === peerHost) return true;
  if (aclHost.includes('/')) {
    // Earlier releases stored such hosts but never matched them. All nodes start to match them together.
    const block = hasCidrAcls(features.metadataVersion) ? parseCidr(aclHost) : null;
    return block !== null && isInBlock(block, peerHost);
  }
  // Java writes IPv6 addresses in full, while others abbreviate them.
  return (
    aclHost.includes(':') && peerHost.includes(':') && encodeAddress(aclHost).equals(encodeAddress(peerHost))
  );
}
