import type { Clock } from '../../io/clock.ts';
import { RegistryClient, RegistryError } from '../../schema/registry-client.ts';
import type { SchemaEpoch } from '../../topic-data/codec/schema-epoch.ts';
import { TopicCodec } from '../../topic-data/codec/topic-codec.ts';
import { UsageError } from '../command-options.ts';
import type { DecodingFlags } from './codec-options.ts';
import { connectRegistry } from './registry-connection.ts';
import { printWarning } from './warning.ts';

/** A codec for which a missing registry configuration is an error only once a record has a schema. */
export function onDemandCodec(
  topic: string,
  flags: DecodingFlags,
  clock: Clock,
  schemaEpoch?: SchemaEpoch,
): TopicCodec {
  let registry: RegistryClient;
  try {
    registry = connectRegistry(flags);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    registry = new RegistryClient(() => Promise.reject(new RegistryError(503, 503, error.message)));
  }
  return new TopicCodec(topic, { registry, clock, schemaEpoch, onWarning: printWarning }, flags);
}
