import { NodeClock } from '../../io/node/clock.ts';
import { lineSink } from '../../io/process/output.ts';
import { TopicCodec } from '../../topic-data/codec/topic-codec.ts';
import type { DecodingFlags } from './codec-options.ts';
import { connectRegistry } from './registry-connection.ts';

/**
 * Returns a function that gives each topic of a command its codec. Sends no request.
 * @throws BrokerError if the registry options are invalid
 */
export function topicCodecs(flags: DecodingFlags, usesRegistry = true): (topic: string) => TopicCodec {
  const dependencies = {
    registry: usesRegistry ? connectRegistry(flags) : null,
    clock: new NodeClock(),
    onWarning: (message: string) => lineSink('stderr')(`Warning: ${message}`),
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
