import type { Admin } from '../../client/admin/admin.ts';
import { hasRegistryTopic } from '../../client/admin/safety/registry-topic.ts';
import type { ValueSchemaCheck } from '../../topic-data/write/value-schema.ts';
import { isRegistryNamed, usesDefaultRegistry } from '../schemas/registry-connection.ts';
import type { RegistryFlags } from '../schemas/registry-options.ts';

/** Another program may hold the default port and never respond. */
const DEFAULT_REGISTRY_TIMEOUT = '2s';

/**
 * Returns null if there is no registry to ask. The default address is tried only if the cluster stores
 * schemas, because whatever else listens there says nothing about this cluster's topics. Sends it no request.
 */
export async function createSchemaCheck(
  admin: Admin,
  topic: string,
  flags: RegistryFlags,
): Promise<ValueSchemaCheck | null> {
  const isNamed = isRegistryNamed(flags);
  if (!isNamed && !(usesDefaultRegistry(flags) && (await hasRegistryTopic(admin)))) return null;
  const { topicCodecs } = await import('../schemas/topic-codecs.ts');
  const { ValueSchemaCheck } = await import('../../topic-data/write/value-schema.ts');
  const codecOf = topicCodecs(isNamed ? flags : { ...flags, timeout: DEFAULT_REGISTRY_TIMEOUT });
  return new ValueSchemaCheck(codecOf(topic), !isNamed);
}
