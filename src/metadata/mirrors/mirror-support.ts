/** Every node must support mirrors, because any other would let clients write to their topics. */
import { MIRRORS_MARKER } from '../features/supported-features.ts';
import type { MetadataImage } from '../metadata-image.ts';
import { mirrorEntries } from './mirror-records.ts';

type Registration = { readonly features: readonly { readonly name: string }[] } | undefined;

export function supportsMirrors(node: Registration): boolean {
  return node?.features.some(({ name }) => name === MIRRORS_MARKER.name) === true;
}

/** Returns why a node cannot join the cluster, or null. */
export function mirrorSupportProblem(
  { configs }: MetadataImage,
  nodeId: number,
  node: Registration,
): string | null {
  const [mirror] = mirrorEntries(configs).keys();
  if (mirror === undefined || supportsMirrors(node)) return null;
  return (
    `Node ${nodeId} has not registered support for mirrors, which mirror ${mirror} requires. ` +
    'Run this release of Odradek on it, or delete all mirrors first.'
  );
}
