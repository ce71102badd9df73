import type { CodecOptions } from '../../../topic-data/codec/formats.ts';
import { type CodecDependencies, TopicCodec } from '../../../topic-data/codec/topic-codec.ts';
import type { RouteContext } from '../../http/route.ts';

export function codecOf(
  { caller, registry }: Pick<RouteContext, 'caller' | 'registry'>,
  topic: string,
  options: CodecOptions = {},
  dependencies: Pick<CodecDependencies, 'onWarning' | 'schemaEpoch'> = {},
): TopicCodec {
  return new TopicCodec(topic, { registry, clock: caller.ports.clock, ...dependencies }, options);
}
