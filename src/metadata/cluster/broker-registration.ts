import type { Uuid } from '../../base/uuid.ts';
import type { BrokerRegistrationChangeRecord } from '../../protocol/records/broker-registration-change-record.ts';
import type { RegisterBrokerRecord } from '../../protocol/records/register-broker-record.ts';
import { type MetadataRecordOf, metadataRecord } from '../metadata-record.ts';
import { type MetadataVersion, registerBrokerRecordVersion } from '../features/metadata-version.ts';
import { parseWorkerIdentity, type WorkerIdentity } from './worker-identity.ts';

export interface NodeEndpoint {
  /** Listener name. */
  readonly name: string;
  readonly host: string;
  /** 0..65535. */
  readonly port: number;
  /** 0 = PLAINTEXT, 1 = SSL, 2 = SASL_PLAINTEXT, 3 = SASL_SSL. */
  readonly securityProtocol: number;
}

/** Inclusive range of feature levels that a node supports. */
export interface SupportedFeature {
  readonly name: string;
  readonly minSupportedVersion: number;
  readonly maxSupportedVersion: number;
}

export interface BrokerRegistration extends WorkerIdentity {
  readonly id: number;
  /** Random id generated each time the broker process starts. */
  readonly incarnationId: Uuid;
  /** Offset of this incarnation's first RegisterBrokerRecord. */
  readonly epoch: number;
  readonly endpoints: readonly NodeEndpoint[];
  readonly features: readonly SupportedFeature[];
  readonly rack: string | null;
  /** A fenced broker is hidden from clients and cannot be elected leader. */
  readonly fenced: boolean;
  readonly inControlledShutdown: boolean;
  readonly isMigratingZkBroker: boolean;
  /** Ids of the online log directories; empty if unknown (metadata.version below 17). */
  readonly logDirs: readonly Uuid[];
  /** Ids of the log directories that accept no new replicas (KIP-1066); null if none were ever reported. */
  readonly cordonedLogDirs: readonly Uuid[] | null;
}

export function brokerFromRecord(record: Readonly<RegisterBrokerRecord>): BrokerRegistration {
  return {
    id: record.brokerId,
    incarnationId: record.incarnationId,
    epoch: record.brokerEpoch,
    endpoints: record.endPoints,
    features: record.features,
    ...parseWorkerIdentity(record.brokerId, record.features),
    rack: record.rack,
    fenced: record.fenced,
    inControlledShutdown: record.inControlledShutdown,
    isMigratingZkBroker: record.isMigratingZkBroker,
    logDirs: record.logDirs,
    cordonedLogDirs: record.cordonedLogDirs,
  };
}

/** Whether every online log directory of the broker is cordoned, so that it cannot host new replicas. */
export function isCordoned({ logDirs, cordonedLogDirs }: BrokerRegistration): boolean {
  return logDirs.length > 0 && logDirs.every((id) => cordonedLogDirs?.includes(id) === true);
}

/**
 * Applies a BrokerRegistrationChangeRecord. For `fenced`, 1 fences and -1 unfences. For
 * `inControlledShutdown`, 1 starts the shutdown. A value of 0, an empty `logDirs` or a null
 * `cordonedLogDirs` leaves that field unchanged.
 */
export function mergeBroker(
  broker: BrokerRegistration,
  record: Readonly<BrokerRegistrationChangeRecord>,
): BrokerRegistration {
  return {
    ...broker,
    fenced: record.fenced === 0 ? broker.fenced : record.fenced > 0,
    inControlledShutdown: record.inControlledShutdown > 0 || broker.inControlledShutdown,
    logDirs: record.logDirs.length === 0 ? broker.logDirs : record.logDirs,
    cordonedLogDirs: record.cordonedLogDirs ?? broker.cordonedLogDirs,
  };
}

/** Converts a registration to a record, for both new registrations and snapshots. */
export function brokerToRecord(
  broker: BrokerRegistration,
  metadataVersion: MetadataVersion,
): MetadataRecordOf<'RegisterBrokerRecord'> {
  const version = registerBrokerRecordVersion(metadataVersion);
  return metadataRecord(
    'RegisterBrokerRecord',
    {
      brokerId: broker.id,
      isMigratingZkBroker: version >= 2 && broker.isMigratingZkBroker,
      incarnationId: broker.incarnationId,
      brokerEpoch: broker.epoch,
      endPoints: broker.endpoints.map((endpoint) => ({ ...endpoint })),
      features: broker.features.map((feature) => ({ ...feature })),
      rack: broker.rack,
      fenced: broker.fenced,
      inControlledShutdown: broker.inControlledShutdown,
      logDirs: version >= 3 ? [...broker.logDirs] : [],
      cordonedLogDirs: version >= 4 && broker.cordonedLogDirs !== null ? [...broker.cordonedLogDirs] : null,
    },
    version,
  );
}
