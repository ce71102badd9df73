/** Reads a mirror's source from this machine, for `check` and `verify`. */
import type { Admin } from '../../client/admin/admin.ts';
import { bucketSource } from '../../config/mirror/bucket-settings.ts';
import { type MirrorSettings, parseMirrorSettings } from '../../config/mirror/mirror-settings.ts';
import { mirrorConfigs } from '../../config/mirror/setting-definitions.ts';
import { settingsFrom } from '../../config/settings.ts';
import { resolveProperties } from '../../config/sources/providers.ts';
import { providerSources } from '../../io/process/provider-sources.ts';
import type { BackupChoice } from '../../mirroring/bucket/backup-selection.ts';
import type { BucketOptions } from '../../mirroring/bucket/bucket-view.ts';
import { parseAddresses, UsageError } from '../command-options.ts';
import { BOOTSTRAP_SERVERS, createSecurity } from '../profile/client-properties.ts';
import { resolveClientProperties } from '../profile/property-names.ts';
import { CLIENT_ID, type Session } from '../session.ts';

type Properties = Readonly<Record<string, string>>;

/** Ignores the connection properties, which may be hidden or be meant for another client. */
export function parseSelection(properties: Properties): MirrorSettings {
  const own = Object.entries(properties).filter(
    ([name]) => Object.hasOwn(mirrorConfigs, name) || name.startsWith('topic.config.'),
  );
  return parseMirrorSettings(Object.fromEntries(own));
}

/** @throws UsageError */
export function sourceClientOptions(properties: Properties, timeoutMs: number): Session['clientOptions'] {
  return {
    bootstrap: parseAddresses('--source', [properties[BOOTSTRAP_SERVERS] ?? '']),
    security: createSecurity(
      resolveClientProperties(resolveLocally(properties), []),
      "the source's properties",
    ),
    timeoutMs,
    requestTimeoutMs: timeoutMs,
    clientId: CLIENT_ID,
  };
}

/** @param destination its own uploads to the bucket are ignored */
export async function openBucket(
  ports: BucketOptions['ports'] & Pick<Session['ports'], 'openObjectStore'>,
  properties: Properties,
  backupId: string | undefined,
  destination: Admin | null,
): Promise<BucketOptions & BackupChoice> {
  const settings = settingsFrom(Object.fromEntries(resolveLocally(properties)), '--source-config');
  const { store, keyPrefix } = bucketSource(settings);
  const local = new Set<string>();
  const refreshLocalTopics = async (): Promise<void> => {
    for (const { topicId } of (await destination?.describeTopics(null)) ?? []) local.add(topicId);
  };
  await refreshLocalTopics();
  return {
    ports,
    store: ports.openObjectStore(store),
    keyPrefix,
    backupId,
    isLocalTopic: (topicId) => local.has(topicId),
    refreshLocalTopics,
  };
}

function resolveLocally(properties: Properties): Map<string, string> {
  const resolved = resolveProperties(new Map(Object.entries(properties)), providerSources());
  for (const [name, value] of resolved)
    if (/^(ssl|sasl|rsm)\./.test(name) && /\$\{[^}]+:[^}]+\}/.test(value))
      throw new UsageError(
        `cannot resolve ${name} on this machine, from which this command reads the source; use a file ` +
          'that has the credentials or defines config.providers',
      );
  return resolved;
}
