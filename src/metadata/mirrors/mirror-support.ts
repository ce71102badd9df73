/** Every node must support mirrors, because any other would let clients write to their topics. */
import { type FeatureList, hasMarker, MIRRORS_MARKER } from '../features/supported-features.ts';
import type { MetadataImage } from '../metadata-image.ts';
import { mirrorEntries } from './mirror-records.ts';

/** Returns why a node cannot join the cluster, or null. */
export function mirrorSupportProblem(
  { configs }: MetadataImage,
  nodeId: number,
  node: FeatureList | undefined,
): string | null {
  const [mirror] = mirrorEntries(configs).keys();
  if (mirror === undefined || hasMarker(node, MIRRORS_MARKER)) return null;
  return (
    `Node ${nodeId} has not registered support for mirrors, which mirror ${mirror} requires. ` +
    'Run this release of Odradek on it, or delete all mirrors first.'
  );
}
