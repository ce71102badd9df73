/** Chooses where `produce` and `replay` look up the schemas of a topic. */
import { ErrorCode } from '../../base/errors.ts';
import { BROKER_TIMEOUT_MS } from '../../client/admin/best-effort-admin.ts';
import { findRegistryTopic } from '../../client/admin/safety/registry-topic.ts';
import { ClientError } from '../../client/client-error.ts';
import { Cluster } from '../../client/cluster.ts';
import type { SchemaReader } from '../../schema/registry-client.ts';
import { absoluteReader } from '../../schema/registry-contexts.ts';
import { SchemaCheck } from '../../topic-data/write/schema-check.ts';
import type { DecodingFlags } from '../schemas/codec-options.ts';
import { connectRegistry, registrySetting } from '../schemas/registry-connection.ts';
import { NO_REGISTRY } from '../schemas/registry-options.ts';
import { printWarning } from '../schemas/warning.ts';
import type { Session } from '../session.ts';

/**
 * Unless a registry is named, the cluster's own registry topic decides, because the default address would
 * miss a registry that has another port or uses TLS. Sends no request.
 */
export function createSchemaCheck(session: Session, topic: string, flags: DecodingFlags): SchemaCheck {
  const setting = registrySetting(flags);
  const openRegistry = async (): Promise<SchemaReader | null> => {
    if (setting === null) return await readRegistryTopic(session, topic);
    return setting === NO_REGISTRY ? null : absoluteReader(connectRegistry(flags));
  };
  return new SchemaCheck(topic, openRegistry, flags);
}

async function readRegistryTopic(session: Session, topic: string): Promise<SchemaReader | null> {
  const registryTopic = await findRegistryTopic(session.admin);
  if (registryTopic === undefined) return null;
  const { describeTopic, TopicReader } = await import('../../topic-data/scan/topic-reader.ts');
  const { readStoredSchemas } = await import('./stored-subjects.ts');
  const retryMs = Math.min(session.timeoutMs, BROKER_TIMEOUT_MS);
  const cluster = new Cluster(session.ports, session.clientOptions);
  try {
    const reader = new TopicReader(cluster, await describeTopic(cluster, registryTopic, retryMs), {
      topic: registryTopic,
      isolation: 'read_uncommitted',
      retryMs,
      signal: new AbortController().signal,
    });
    return await readStoredSchemas(reader, [`${topic}-key`, `${topic}-value`]);
  } catch (error) {
    if (!(error instanceof ClientError && error.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED))
      throw error;
    printWarning(
      `Cannot check whether ${topic} has a schema without Read on ${registryTopic}; use --schema-registry-url`,
    );
    return null;
  } finally {
    cluster.close();
  }
}
