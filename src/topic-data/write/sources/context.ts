import type { ClientPorts } from '../../../client/cluster.ts';
import type { CodecOptions } from '../../codec/formats.ts';
import type { TopicCodec } from '../../codec/topic-codec.ts';
import type { TopicReader } from '../../scan/topic-reader.ts';
import type { Destination, OutgoingRecord, WritePolicy } from '../destination.ts';
import type { Destinations } from '../replay/destinations.ts';
import type { ReplayChoices } from '../replay/options.ts';
import type { Positions } from '../replay/positions.ts';
import type { SourcePosition } from '../replay/source.ts';
import type { RecordSource } from '../schema-check.ts';

export interface SourceContext {
  readonly options: ReplayChoices;
  readonly ports: ClientPorts;
  readonly destinations: Destinations;
  readonly positions: Positions;
  readonly signal: AbortSignal;
  /**
   * Applies the user's choices, or else the source's `defaults`, to a record's partition and timestamp.
   * @throws WriteRefusal
   */
  place(record: OutgoingRecord, destination: Destination, defaults: WritePolicy): OutgoingRecord;
  /** The reader sees only committed records. */
  openReader(topic: string): Promise<TopicReader>;
  codecOf(topic: string, options?: CodecOptions): TopicCodec;
  /**
   * Refuses a key or value without its topic's schema, unless the user has forced it. Returns a promise only
   * if it has to look something up.
   * @throws WriteRefusal
   */
  requireSchema(
    record: OutgoingRecord,
    source?: RecordSource,
    position?: SourcePosition,
  ): Promise<void> | undefined;
}
