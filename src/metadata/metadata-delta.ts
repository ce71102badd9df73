import { assert, unreachable } from '../base/assert.ts';
import { BrokerError } from '../base/broker-error.ts';
import { finishSteps, type Steps } from '../base/steps.ts';
import { AclsDelta } from './acls/acls-image.ts';
import { clearElrEpochBump } from './topics/clear-elr.ts';
import { ClusterDelta } from './cluster/cluster-image.ts';
import { ConfigurationsDelta } from './configs/configurations-image.ts';
import { FeaturesDelta } from './features/features-image.ts';
import { MetadataImage, type MetadataProvenance, type ProducerIdsImage } from './metadata-image.ts';
import type { MetadataRecord } from './metadata-record.ts';
import { RecordTableDelta, type TableRecord, clientQuotaKey, scramKey } from './record-table.ts';
import { TopicsDelta } from './topics/topics-delta.ts';

/** Number of records to process before yielding to the event loop. */
const RECORDS_PER_STEP = 128;

/**
 * Accumulates records in log order and builds the next image, in time proportional to the changes. A
 * sub-delta is null if no record affected it. Metadata transactions are handled by `MetadataLoader`.
 */
export class MetadataDelta {
  /** The image that this delta applies to. */
  readonly image: MetadataImage;
  #features: FeaturesDelta | null = null;
  #cluster: ClusterDelta | null = null;
  #topics: TopicsDelta | null = null;
  #configs: ConfigurationsDelta | null = null;
  #producerIds: ProducerIdsImage = null;
  #clientQuotas: RecordTableDelta<'ClientQuotaRecord'> | null = null;
  #acls: AclsDelta | null = null;
  #scram: RecordTableDelta<'UserScramCredentialRecord'> | null = null;
  #delegationTokens: RecordTableDelta<'DelegationTokenRecord'> | null = null;
  #recordCount = 0;
  #applied = false;

  constructor(image: MetadataImage) {
    this.image = image;
  }

  /**
   * Returns a delta from the empty image to `image`, for a subscriber that joins late. The resulting image
   * shares its topics with `image`, so the cost does not depend on the number of partitions.
   */
  static fromEmpty(image: MetadataImage): MetadataDelta {
    return finishSteps(MetadataDelta.fromEmptyInSteps(image));
  }

  /** Incremental version of `fromEmpty` for images with many topics. */
  static *fromEmptyInSteps(image: MetadataImage): Steps<MetadataDelta> {
    const delta = new MetadataDelta(MetadataImage.EMPTY);
    let count = 0;
    // Topics are shared with `image` below instead of being replayed.
    const withTopics = false;
    for (const record of image.toRecords(withTopics)) {
      delta.replay(record);
      if (++count % RECORDS_PER_STEP === 0) yield;
    }
    if (image.topics.size > 0) delta.#topics = yield* TopicsDelta.fromEmpty(image.topics);
    return delta;
  }

  get recordCount(): number {
    return this.#recordCount;
  }

  get features(): FeaturesDelta | null {
    return this.#features;
  }
  get cluster(): ClusterDelta | null {
    return this.#cluster;
  }
  get topics(): TopicsDelta | null {
    return this.#topics;
  }
  get configs(): ConfigurationsDelta | null {
    return this.#configs;
  }
  /** The new producer id state, or null if it is unchanged. */
  get producerIds(): ProducerIdsImage {
    return this.#producerIds;
  }
  get clientQuotas(): RecordTableDelta<'ClientQuotaRecord'> | null {
    return this.#clientQuotas;
  }
  get acls(): AclsDelta | null {
    return this.#acls;
  }
  get scram(): RecordTableDelta<'UserScramCredentialRecord'> | null {
    return this.#scram;
  }
  get delegationTokens(): RecordTableDelta<'DelegationTokenRecord'> | null {
    return this.#delegationTokens;
  }

  /**
   * Applies a record. The image keeps references into it, so it must not be modified afterwards.
   * @throws BrokerError `METADATA_INCONSISTENT` if the record conflicts with the state, or
   * `METADATA_UNSUPPORTED` if this version cannot apply it
   */
  replay(record: MetadataRecord): void {
    assert(!this.#applied, 'cannot replay records into a delta that has been applied');
    this.#recordCount++;
    switch (record.type) {
      case 'FeatureLevelRecord':
        return this.#featuresDelta().replay(record.value);
      case 'ConfigRecord':
        return this.#configsDelta().replay(record.value);
      case 'ProducerIdsRecord':
        this.#producerIds = record.value;
        return;
      case 'NoOpRecord':
      case 'ZkMigrationStateRecord': // ZooKeeper migration progress, unused since Kafka 4.0.
        return;
      case 'BeginTransactionRecord':
      case 'EndTransactionRecord':
      case 'AbortTransactionRecord':
        return assert(false, `${record.type} must be handled by MetadataLoader`);
      case 'TopicRecord':
      case 'PartitionRecord':
      case 'PartitionChangeRecord':
      case 'RemoveTopicRecord':
      case 'ClearElrRecord':
        return this.#replayTopics(record);
      case 'RegisterBrokerRecord':
      case 'UnregisterBrokerRecord':
      case 'FenceBrokerRecord':
      case 'UnfenceBrokerRecord':
      case 'BrokerRegistrationChangeRecord':
      case 'RegisterControllerRecord':
      case 'UnregisterControllerRecord':
        return this.#replayCluster(record);
      default:
        return this.#replayTables(record);
    }
  }

  /** Builds the new image. May be called only once. */
  apply(provenance: MetadataProvenance): MetadataImage {
    return finishSteps(this.applyInSteps(provenance));
  }

  /** Incremental version of `apply` for deltas with many topics. */
  *applyInSteps(provenance: MetadataProvenance): Steps<MetadataImage> {
    assert(!this.#applied, 'the delta has already been applied');
    this.#applied = true;
    const image = this.image;
    const topics = this.#topics === null ? image.topics : yield* this.#topics.apply();
    return new MetadataImage(provenance, {
      features: this.#features?.apply() ?? image.features,
      cluster: this.#cluster?.apply() ?? image.cluster,
      topics,
      configs: this.#configs?.apply() ?? image.configs,
      producerIds: this.#producerIds ?? image.producerIds,
      clientQuotas: this.#clientQuotas?.apply() ?? image.clientQuotas,
      acls: this.#acls?.apply() ?? image.acls,
      scram: this.#scram?.apply() ?? image.scram,
      delegationTokens: this.#delegationTokens?.apply() ?? image.delegationTokens,
    });
  }

  #replayTopics(
    record: TableRecord<
      'TopicRecord' | 'PartitionRecord' | 'PartitionChangeRecord' | 'RemoveTopicRecord' | 'ClearElrRecord'
    >,
  ): void {
    const topics = this.#topicsDelta();
    switch (record.type) {
      case 'TopicRecord':
        return topics.replayTopic(record.value);
      case 'PartitionRecord':
        return topics.replayPartition(record.value);
      case 'PartitionChangeRecord':
        return topics.replayPartitionChange(record.value);
      case 'RemoveTopicRecord': {
        const topicName = topics.replayRemove(record.value.topicId);
        return this.#configsDelta().removeTopic(topicName);
      }
      case 'ClearElrRecord': {
        // The epoch bump depends on which implementation wrote the record; see `clearElrEpochBump`.
        const controllers = new Map([
          ...this.image.cluster.controllers,
          ...(this.#cluster?.changedControllers ?? []),
        ]);
        const registered = [...controllers.values()].filter((controller) => controller !== null);
        return topics.replayClearElr(record.value.topicName, clearElrEpochBump(registered));
      }
      default:
        return unreachable(record);
    }
  }

  #replayCluster(
    record: TableRecord<
      | 'RegisterBrokerRecord'
      | 'UnregisterBrokerRecord'
      | 'FenceBrokerRecord'
      | 'UnfenceBrokerRecord'
      | 'BrokerRegistrationChangeRecord'
      | 'RegisterControllerRecord'
      | 'UnregisterControllerRecord'
    >,
  ): void {
    this.#cluster ??= new ClusterDelta(this.image.cluster);
    switch (record.type) {
      case 'RegisterBrokerRecord':
        return this.#cluster.replayRegister(record.value);
      case 'UnregisterBrokerRecord':
        return this.#cluster.replayUnregister(record.value);
      case 'FenceBrokerRecord':
        return this.#cluster.replayFence(record.value, true);
      case 'UnfenceBrokerRecord':
        return this.#cluster.replayFence(record.value, false);
      case 'BrokerRegistrationChangeRecord':
        return this.#cluster.replayChange(record.value);
      case 'RegisterControllerRecord':
        return this.#cluster.replayController(record.value);
      case 'UnregisterControllerRecord':
        return this.#cluster.replayUnregisterController(record.value.controllerId);
      default:
        return unreachable(record);
    }
  }

  #replayTables(
    record: TableRecord<
      | 'ClientQuotaRecord'
      | 'AccessControlEntryRecord'
      | 'RemoveAccessControlEntryRecord'
      | 'UserScramCredentialRecord'
      | 'RemoveUserScramCredentialRecord'
      | 'DelegationTokenRecord'
      | 'RemoveDelegationTokenRecord'
    >,
  ): void {
    switch (record.type) {
      case 'ClientQuotaRecord': {
        this.#clientQuotas ??= new RecordTableDelta(this.image.clientQuotas);
        if (record.value.remove) this.#clientQuotas.remove(clientQuotaKey(record.value));
        else this.#clientQuotas.set(clientQuotaKey(record.value), record);
        return;
      }
      case 'AccessControlEntryRecord':
        return this.#aclsDelta().set(record.value.id, record);
      case 'RemoveAccessControlEntryRecord':
        return throwUnlessRemoved(this.#aclsDelta().remove(record.value.id), record.type, record.value.id);
      case 'UserScramCredentialRecord':
        return this.#scramDelta().set(scramKey(record.value), record);
      case 'RemoveUserScramCredentialRecord': {
        const key = scramKey(record.value);
        return throwUnlessRemoved(this.#scramDelta().remove(key), record.type, key);
      }
      case 'DelegationTokenRecord':
        return this.#delegationTokensDelta().set(record.value.tokenId, record);
      case 'RemoveDelegationTokenRecord': {
        const id = record.value.tokenId;
        return throwUnlessRemoved(this.#delegationTokensDelta().remove(id), record.type, id);
      }
      default:
        return unreachable(record);
    }
  }

  #featuresDelta(): FeaturesDelta {
    return (this.#features ??= new FeaturesDelta(this.image.features));
  }
  #topicsDelta(): TopicsDelta {
    return (this.#topics ??= new TopicsDelta(this.image.topics));
  }
  #configsDelta(): ConfigurationsDelta {
    return (this.#configs ??= new ConfigurationsDelta(this.image.configs));
  }
  #aclsDelta(): AclsDelta {
    return (this.#acls ??= new AclsDelta(this.image.acls));
  }
  #scramDelta(): RecordTableDelta<'UserScramCredentialRecord'> {
    return (this.#scram ??= new RecordTableDelta(this.image.scram));
  }
  #delegationTokensDelta(): RecordTableDelta<'DelegationTokenRecord'> {
    return (this.#delegationTokens ??= new RecordTableDelta(this.image.delegationTokens));
  }
}

function throwUnlessRemoved(removed: boolean, type: string, key: string): void {
  if (removed) return;
  throw new BrokerError('METADATA_INCONSISTENT', `${type} refers to unknown entry ${key}`);
}
