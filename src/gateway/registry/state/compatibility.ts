/** Applies a subject's compatibility level to a new schema. */
import type { Analysis } from '../analysis/analysis.ts';
import type { SchemaContent } from './content.ts';
import type { Candidate } from './lookup.ts';
import type { RegistryState, StoredVersion } from './registry-state.ts';

/**
 * Lists the reasons why the candidate may not follow `versions`, which are in ascending order. Only the
 * latest incompatible version is reported.
 */
export function incompatibilities(
  state: RegistryState,
  analysis: Analysis,
  candidate: Candidate,
  versions: readonly StoredVersion[],
): string[] {
  const { compatibilityLevel: level, compatibilityGroup } = state.effectiveConfig(candidate.subject);
  if (level === 'NONE') return [];
  const groupOf = ({ metadata }: SchemaContent): string | undefined =>
    compatibilityGroup === undefined ? undefined : metadata?.properties?.[compatibilityGroup];
  const peers = versions.filter((entry) => groupOf(entry) === groupOf(candidate));

  const checked = level.endsWith('_TRANSITIVE') ? peers.toReversed() : peers.slice(-1);
  const directions = { isBackward: !level.startsWith('FORWARD'), isForward: !level.startsWith('BACKWARD') };
  // Avro's canonical text loses the null namespace of an alias.
  const reader = candidate.schemaType === 'AVRO' ? { ...candidate, schema: candidate.sentText } : candidate;
  const found = analysis.findIncompatible(state, reader, checked, directions);
  if (found === undefined) return [];
  return [...found.reasons, `{oldSchemaVersion: ${found.version}}`, `{compatibility: '${level}'}`];
}
