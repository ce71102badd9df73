import type { ClientPorts } from '../../../client/cluster.ts';
import type { CodecOptions } from '../../codec/formats.ts';
import type { TopicCodec } from '../../codec/topic-codec.ts';
import type { TopicReader } from '../../scan/topic-reader.ts';
import type { Destinations } from '../replay/destinations.ts';

/** The options of a replay that its source applies. Their defaults depend on the source. */
export interface SourceOptions {
  /** Whether a record keeps its partition number or is partitioned by its key. */
  readonly partitioning?: 'keep' | 'key' | undefined;
  readonly timestamps?: 'keep' | 'now' | undefined;
  /** From a preview or a report. It replaces the source's range. */
  readonly cursor?: string | undefined;
}

export interface SourceContext {
  readonly options: SourceOptions;
  readonly ports: ClientPorts;
  readonly destinations: Destinations;
  readonly signal: AbortSignal;
  /** The reader sees only committed records. */
  openReader(topic: string): Promise<TopicReader>;
  codecOf(topic: string, options?: CodecOptions): TopicCodec;
}
