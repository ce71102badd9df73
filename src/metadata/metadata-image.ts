import type { ProducerIdsRecord } from '../protocol/records/producer-ids-record.ts';
import { AclsImage } from './acls/acls-image.ts';
import { ClusterImage } from './cluster/cluster-image.ts';
import { ConfigurationsImage } from './configs/configurations-image.ts';
import { FeaturesImage } from './features/features-image.ts';
import { type MetadataRecord, metadataRecord } from './metadata-record.ts';
import { RecordTable } from './record-table.ts';
import { TopicsImage } from './topics/topics-image.ts';

/** Identifies the last log record that an image includes. */
export interface MetadataProvenance {
  /** Offset of the last included record, or -1 for the empty image. */
  readonly offset: number;
  /** Leader epoch of that record, or -1. */
  readonly epoch: number;
  /** Timestamp of that record's batch in milliseconds since the Unix epoch, or -1. */
  readonly timestampMs: number;
}

const NO_PROVENANCE: MetadataProvenance = { offset: -1, epoch: -1, timestampMs: -1 };

/** The most recent producer id block allocation, or null if there has been none. */
export type ProducerIdsImage = Readonly<ProducerIdsRecord> | null;

export interface MetadataParts {
  readonly features: FeaturesImage;
  readonly cluster: ClusterImage;
  readonly topics: TopicsImage;
  readonly configs: ConfigurationsImage;
  readonly producerIds: ProducerIdsImage;
  readonly clientQuotas: RecordTable<'ClientQuotaRecord'>;
  readonly acls: AclsImage;
  readonly scram: RecordTable<'UserScramCredentialRecord'>;
  readonly delegationTokens: RecordTable<'DelegationTokenRecord'>;
}

/**
 * The immutable cluster state at one offset of the metadata log. Built by `MetadataDelta.apply`, it shares
 * all unchanged structure with the previous image.
 */
export class MetadataImage implements MetadataParts {
  static readonly EMPTY = new MetadataImage(NO_PROVENANCE, {
    features: FeaturesImage.EMPTY,
    cluster: ClusterImage.EMPTY,
    topics: TopicsImage.EMPTY,
    configs: ConfigurationsImage.EMPTY,
    producerIds: null,
    clientQuotas: RecordTable.empty(),
    acls: AclsImage.EMPTY,
    scram: RecordTable.empty(),
    delegationTokens: RecordTable.empty(),
  });

  readonly provenance: MetadataProvenance;
  readonly features: FeaturesImage;
  readonly cluster: ClusterImage;
  readonly topics: TopicsImage;
  readonly configs: ConfigurationsImage;
  readonly producerIds: ProducerIdsImage;
  readonly clientQuotas: RecordTable<'ClientQuotaRecord'>;
  readonly acls: AclsImage;
  readonly scram: RecordTable<'UserScramCredentialRecord'>;
  readonly delegationTokens: RecordTable<'DelegationTokenRecord'>;

  constructor(provenance: MetadataProvenance, parts: MetadataParts) {
    this.provenance = provenance;
    this.features = parts.features;
    this.cluster = parts.cluster;
    this.topics = parts.topics;
    this.configs = parts.configs;
    this.producerIds = parts.producerIds;
    this.clientQuotas = parts.clientQuotas;
    this.acls = parts.acls;
    this.scram = parts.scram;
    this.delegationTokens = parts.delegationTokens;
  }

  /**
   * Yields the records that rebuild this image, except its provenance, from the empty image. Record versions
   * follow the image's `metadata.version`, and equal images yield the same order.
   * @param withTopics if false, topics and partitions are omitted but topic configs are still included
   */
  *toRecords(withTopics = true): IterableIterator<MetadataRecord> {
    const metadataVersion = this.features.metadataVersion;
    yield* this.features.toRecords();
    yield* this.cluster.toRecords(metadataVersion);
    if (withTopics) yield* this.topics.toRecords(metadataVersion);
    yield* this.configs.toRecords();
    yield* this.clientQuotas.toRecords();
    if (this.producerIds !== null) yield metadataRecord('ProducerIdsRecord', this.producerIds);
    yield* this.acls.toRecords();
    yield* this.scram.toRecords();
    yield* this.delegationTokens.toRecords();
  }
}
