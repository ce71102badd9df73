import { assert } from '../../../base/assert.ts';
import { BrokerError } from '../../../base/broker-error.ts';
import type { BrokerConfig } from '../../../config/broker-config.ts';
import { bucketSource } from '../../../config/mirror/bucket-settings.ts';
import { resolveSecrets } from '../../../config/mirror/mirror-secrets.ts';
import { configError, listOf, redactSecrets, type Settings } from '../../../config/settings.ts';
import type { OpenObjectStore } from '../../../io/object-store.ts';
import type { SecurityPorts } from '../../../io/secrets.ts';
import type { MirrorDefinition } from '../../../protocol/mirrors/mirror-state.ts';
import { clientSecurity } from '../../../security/client-security.ts';
import type { SourceAccess } from '../mirror-context.ts';
import type { PeerSecurity } from '../../../security/peer-security.ts';

export interface SourcePorts extends SecurityPorts {
  readonly openObjectStore?: OpenObjectStore;
}

/**
 * Resolves the mirror's secrets on every call, but does not contact the source.
 * @throws BrokerError `CONFIG_INVALID`, whose message contains no secrets
 */
export function openSource(
  config: BrokerConfig,
  ports: SourcePorts,
  definition: Pick<MirrorDefinition, 'name' | 'settings'>,
): SourceAccess {
  const settings = resolveSecrets(config, definition.settings);
  if (settings.has('remote.storage')) {
    assert(ports.openObjectStore !== undefined, 'a bucket source requires the object store port');
    const { store, keyPrefix } = bucketSource(settings, config);
    return { kind: 'bucket', store: ports.openObjectStore(store), keyPrefix };
  }
  for (const name of ['ssl.keystore.location', 'ssl.truststore.location']) {
    const path = settings.get(name)?.text.trim();
    if (path !== undefined && config.isSpecialFile(path))
      throw configError([`${name} must be a regular file, not a pipe or a device`]);
  }
  const timeout = settings.get('request.timeout.ms');
  const options = {
    bootstrap: listOf(settings, 'bootstrap.servers'),
    clientId: settings.get('client.id')?.text ?? `odradek-mirror-${definition.name}`,
    ...(timeout !== undefined && { requestTimeoutMs: Number(timeout.text) }),
    security: sourceSecurity(ports, settings),
    dryRun: true,
  };
  return { kind: 'cluster', options };
}

function sourceSecurity(ports: SecurityPorts, settings: Settings): PeerSecurity {
  const properties = new Map([...settings].map(([name, { text }]) => [name, text]));
  const redact = (message: string): string => redactSecrets(settings, message);
  try {
    // A certificate that the source rejects appears as a connection failure in the mirror's status.
    const { tls, createSaslClient } = clientSecurity(ports, properties, () => undefined);
    return {
      tls,
      createSaslClient: createSaslClient && (() => Object.assign(createSaslClient(), { redact })),
    };
  } catch (error) {
    throw error instanceof BrokerError ? configError([redact(error.message)]) : error;
  }
}
