import { NodeClock } from '../../io/node/clock.ts';
import type { SchemaEpoch } from '../../topic-data/codec/schema-epoch.ts';
import { TopicCodec } from '../../topic-data/codec/topic-codec.ts';
import type { DecodingFlags } from './codec-options.ts';
import { connectRegistry } from './registry-connection.ts';
import { printWarning } from './warning.ts';

/**
 * Returns a function that gives each topic of a command its codec. Sends no request.
 * @throws BrokerError if the registry options are invalid
 */
export function topicCodecs(
  flags: DecodingFlags,
  usesRegistry = true,
  schemaEpoch?: SchemaEpoch,
): (topic: string) => TopicCodec {
  const dependencies = {
    registry: usesRegistry ? connectRegistry(flags) : null,
    clock: new NodeClock(),
    schemaEpoch,
    onWarning: printWarning,
  };
  const codecs = new Map<string, TopicCodec>();
  return (topic) => {
    let codec = codecs.get(topic);
    if (codec === undefined) {
      codec = new TopicCodec(topic, dependencies, flags);
      codecs.set(topic, codec);
    }
    return codec;
  };
}
