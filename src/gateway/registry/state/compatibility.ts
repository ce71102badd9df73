/** Applies a subject's compatibility level to a new schema. */
import { isRegistryError } from '../errors.ts';
import type { SchemaContent } from './content.ts';
import type { Candidate } from './lookup.ts';
import type { RegistryState, StoredVersion } from './registry-state.ts';
import { checked, type SchemaParser } from './schema-parser.ts';

/** Maximum number of reasons that are reported for each direction. */
const MAX_REASONS = 50;

/**
 * Lists the reasons why the candidate may not follow `versions`, which are in ascending order. Only the
 * latest incompatible version is reported.
 */
export function incompatibilities(
  state: RegistryState,
  parser: SchemaParser,
  candidate: Candidate,
  versions: readonly StoredVersion[],
): string[] {
  const { compatibilityLevel: level, compatibilityGroup } = state.effectiveConfig(candidate.subject);
  if (level === 'NONE') return [];
  const groupOf = ({ metadata }: SchemaContent): string | undefined =>
    compatibilityGroup === undefined ? undefined : metadata?.properties?.[compatibilityGroup];
  const peers = versions.filter((entry) => groupOf(entry) === groupOf(candidate));

  const check = (entry: StoredVersion): string[] => {
    if (entry.schemaType !== candidate.schemaType)
      return [`The schema type changed from ${entry.schemaType} to ${candidate.schemaType}`];
    try {
      const previous = parser.parse(state, entry);
      const { parsed } = candidate;
      const backward = level.startsWith('FORWARD')
        ? []
        : checked(() => parsed.incompatibilitiesWith(previous));
      const forward = level.startsWith('BACKWARD')
        ? []
        : checked(() => previous.incompatibilitiesWith(parsed));
      return [...backward.slice(0, MAX_REASONS), ...forward.slice(0, MAX_REASONS)];
    } catch (error) {
      if (!isRegistryError(error, 'INVALID_SCHEMA')) throw error;
      return [`Cannot compare with version ${entry.version}. ${error.message}`];
    }
  };

  for (const entry of level.endsWith('_TRANSITIVE') ? peers.toReversed() : peers.slice(-1)) {
    const reasons = check(entry);
    if (reasons.length > 0)
      return [...reasons, `{oldSchemaVersion: ${entry.version}}`, `{compatibility: '${level}'}`];
  }
  return [];
}
