import type { NodeParts } from './node-parts.ts';

/** The reason for which `/healthz` fails; null while the node serves clients. */
export function whyUnhealthy({ state, lifecycle, directories }: NodeParts): string | null {
  if (state !== 'serving') return state;
  if (lifecycle !== null && lifecycle.state !== 'active') return 'fenced by the controller';
  const failed = directories.find(({ offline }) => offline);
  return failed === undefined ? null : `the log directory ${failed.path} failed`;
}
