/** Compatibility levels and modes. A null subject selects the global settings. */
import { type RegistryClient, unlessNotFound } from '../../../schema/registry-client.ts';
import { ApiError } from '../../http/api-error.ts';
import { mapConcurrently } from './map-concurrently.ts';
import type { SchemaSettings, SettingsChange, SubjectLevels } from './model.ts';
import { unlessHidden } from './subjects.ts';

export async function describeSettings(
  registry: RegistryClient,
  subject: string | null,
): Promise<SchemaSettings> {
  const [compatibility, mode] = await Promise.all([
    unlessHidden(registry.compatibility(subject)),
    unlessHidden(registry.mode(subject)),
  ]);
  return { compatibility, mode };
}

/** Confluent's API has no bulk read of subject configs, so the subject list does not include them. */
export async function listLevels(
  registry: RegistryClient,
  subjects: readonly string[],
): Promise<SubjectLevels> {
  const levels = await mapConcurrently(subjects, async (subject) => ({
    subject,
    compatibility: await unlessHidden(registry.compatibility(subject)),
  }));
  return { levels };
}

export async function alterSettings(
  registry: RegistryClient,
  subject: string | null,
  { compatibility, mode, force = false }: SettingsChange,
): Promise<void> {
  if (subject === null && (compatibility === null || mode === null))
    throw new ApiError(
      400,
      'INVALID_REQUEST',
      'A global setting cannot be null; only subjects inherit settings',
    );
  const alterLevel = async (): Promise<void> => {
    if (compatibility) await registry.setCompatibility(subject, compatibility);
    else if (compatibility === null && subject !== null)
      await unlessNotFound(registry.deleteCompatibility(subject));
  };
  // A read-only mode rejects config changes, so it is entered last and left first.
  const entersReadOnly = mode === 'READONLY' || mode === 'READONLY_OVERRIDE';
  if (entersReadOnly) await alterLevel();
  if (mode) await registry.setMode(subject, mode, { force });
  else if (mode === null && subject !== null) await unlessNotFound(registry.deleteMode(subject));
  if (!entersReadOnly) await alterLevel();
}
