/** Chooses where `produce` and `replay` look up the value schema of a topic. */
import { ErrorCode } from '../../base/errors.ts';
import { BROKER_TIMEOUT_MS } from '../../client/admin/best-effort-admin.ts';
import { findRegistryTopic } from '../../client/admin/safety/registry-topic.ts';
import { ClientError } from '../../client/client-error.ts';
import { Cluster } from '../../client/cluster.ts';
import { DEFAULT_CONTEXT, qualify } from '../../schema/subjects.ts';
import { hasRegisteredSchema, ValueSchemaCheck } from '../../topic-data/write/value-schema.ts';
import type { DecodingFlags } from '../schemas/codec-options.ts';
import { NO_REGISTRY, registrySetting } from '../schemas/registry-connection.ts';
import { printWarning } from '../schemas/warning.ts';
import type { Session } from '../session.ts';

/**
 * Unless a registry is named, the cluster's own registry topic decides. The default address is not tried,
 * because whatever listens there may belong to another cluster. Sends no request.
 */
export function createSchemaCheck(session: Session, topic: string, flags: DecodingFlags): ValueSchemaCheck {
  const setting = registrySetting(flags);
  return new ValueSchemaCheck(topic, async () => {
    if (setting === NO_REGISTRY) return false;
    if (setting === null) return await hasStoredSchema(session, topic, flags);
    const { onDemandCodec } = await import('../schemas/on-demand-codec.ts');
    return await hasRegisteredSchema(onDemandCodec(topic, flags, session.ports.clock));
  });
}

async function hasStoredSchema(session: Session, topic: string, flags: DecodingFlags): Promise<boolean> {
  const registryTopic = await findRegistryTopic(session.admin);
  if (registryTopic === undefined) return false;
  const { chosenContext } = await import('../../topic-data/codec/schema-choice.ts');
  const { describeTopic, TopicReader } = await import('../../topic-data/scan/topic-reader.ts');
  const { hasStoredSubject } = await import('../../topic-data/write/stored-subjects.ts');
  const context = chosenContext(flags.schemaContext, flags.valueSubject) ?? DEFAULT_CONTEXT;
  const retryMs = Math.min(session.timeoutMs, BROKER_TIMEOUT_MS);
  const cluster = new Cluster(session.ports, session.clientOptions);
  try {
    const reader = new TopicReader(cluster, await describeTopic(cluster, registryTopic, retryMs), {
      topic: registryTopic,
      isolation: 'read_uncommitted',
      retryMs,
      signal: new AbortController().signal,
    });
    return await hasStoredSubject(reader, qualify(flags.valueSubject ?? `${topic}-value`, context));
  } catch (error) {
    if (!(error instanceof ClientError && error.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED))
      throw error;
    printWarning(
      `Cannot check whether ${topic} has a value schema without Read on ${registryTopic}; use --schema-registry-url`,
    );
    return false;
  } finally {
    cluster.close();
  }
}
