import { BrokerError } from '../../base/broker-error.ts';
import { type MutableMap, PersistentMap } from '../../base/timeline/persistent-map.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { BrokerRegistrationChangeRecord } from '../../protocol/records/broker-registration-change-record.ts';
import type { RegisterBrokerRecord } from '../../protocol/records/register-broker-record.ts';
import type { RegisterControllerRecord } from '../../protocol/records/register-controller-record.ts';
import {
  type BrokerRegistration,
  type NodeEndpoint,
  type SupportedFeature,
  brokerFromRecord,
  brokerToRecord,
  mergeBroker,
} from './broker-registration.ts';
import { type MetadataRecord, metadataRecord } from '../metadata-record.ts';
import { type MetadataVersion, hasControllerRegistration } from '../features/metadata-version.ts';

export interface ControllerRegistration {
  readonly id: number;
  readonly incarnationId: Uuid;
  readonly zkMigrationReady: boolean;
  readonly endpoints: readonly NodeEndpoint[];
  readonly features: readonly SupportedFeature[];
}

/** Immutable view of the registered brokers and controllers. */
export class ClusterImage {
  static readonly EMPTY = new ClusterImage(PersistentMap.empty(), PersistentMap.empty());

  readonly brokers: PersistentMap<number, BrokerRegistration>;
  readonly controllers: PersistentMap<number, ControllerRegistration>;

  constructor(
    brokers: PersistentMap<number, BrokerRegistration>,
    controllers: PersistentMap<number, ControllerRegistration>,
  ) {
    this.brokers = brokers;
    this.controllers = controllers;
  }

  broker(id: number): BrokerRegistration | undefined {
    return this.brokers.get(id);
  }

  /** Whether the broker is registered and unfenced. */
  isUnfenced(id: number): boolean {
    return this.brokers.get(id)?.fenced === false;
  }

  *toRecords(metadataVersion: MetadataVersion): IterableIterator<MetadataRecord> {
    if (hasControllerRegistration(metadataVersion)) {
      for (const controller of sortedById(this.controllers)) yield controllerToRecord(controller);
    }
    for (const broker of sortedById(this.brokers)) yield brokerToRecord(broker, metadataVersion);
  }
}

/** Accumulates changes to broker and controller registrations. */
export class ClusterDelta {
  /** New registration of each changed broker, or null if it was unregistered. */
  readonly changedBrokers = new Map<number, BrokerRegistration | null>();
  /** New registration of each changed controller, or null if it was unregistered. */
  readonly changedControllers = new Map<number, ControllerRegistration | null>();
  readonly #brokers: MutableMap<number, BrokerRegistration>;
  readonly #controllers: MutableMap<number, ControllerRegistration>;

  constructor(image: ClusterImage) {
    this.#brokers = image.brokers.toMutable();
    this.#controllers = image.controllers.toMutable();
  }

  /** Returns the registration including the changes replayed so far. */
  broker(id: number): BrokerRegistration | undefined {
    return this.#brokers.get(id);
  }

  replayRegister(record: Readonly<RegisterBrokerRecord>): void {
    this.#set(brokerFromRecord(record));
  }

  /** @throws BrokerError if the broker is unknown or its epoch does not match */
  replayUnregister(record: { readonly brokerId: number; readonly brokerEpoch: number }): void {
    this.#getOrThrow('UnregisterBrokerRecord', record.brokerId, record.brokerEpoch);
    this.#brokers.delete(record.brokerId);
    this.changedBrokers.set(record.brokerId, null);
  }

  /** @throws BrokerError if the broker is unknown or its epoch does not match */
  replayFence(record: { readonly id: number; readonly epoch: number }, fenced: boolean): void {
    const type = fenced ? 'FenceBrokerRecord' : 'UnfenceBrokerRecord';
    this.#set({ ...this.#getOrThrow(type, record.id, record.epoch), fenced });
  }

  /** @throws BrokerError if the broker is unknown or its epoch does not match */
  replayChange(record: Readonly<BrokerRegistrationChangeRecord>): void {
    const broker = this.#getOrThrow('BrokerRegistrationChangeRecord', record.brokerId, record.brokerEpoch);
    this.#set(mergeBroker(broker, record));
  }

  replayController(record: Readonly<RegisterControllerRecord>): void {
    const controller = controllerFromRecord(record);
    this.#controllers.set(controller.id, controller);
    this.changedControllers.set(controller.id, controller);
  }

  /** Like Kafka's brokers, accepts the id of a controller that is not registered. */
  replayUnregisterController(controllerId: number): void {
    this.#controllers.delete(controllerId);
    this.changedControllers.set(controllerId, null);
  }

  apply(): ClusterImage {
    return new ClusterImage(this.#brokers.freeze(), this.#controllers.freeze());
  }

  #set(broker: BrokerRegistration): void {
    this.#brokers.set(broker.id, broker);
    this.changedBrokers.set(broker.id, broker);
  }

  #getOrThrow(type: string, id: number, epoch: number): BrokerRegistration {
    const broker = this.#brokers.get(id);
    if (broker === undefined || broker.epoch !== epoch) {
      throw new BrokerError(
        'METADATA_INCONSISTENT',
        `${type} refers to broker ${id} at epoch ${epoch}, but ${broker === undefined ? 'it is not registered' : `its epoch is ${broker.epoch}`}`,
      );
    }
    return broker;
  }
}

function controllerFromRecord(record: Readonly<RegisterControllerRecord>): ControllerRegistration {
  return {
    id: record.controllerId,
    incarnationId: record.incarnationId,
    zkMigrationReady: record.zkMigrationReady,
    endpoints: record.endPoints,
    features: record.features,
  };
}

function controllerToRecord(controller: ControllerRegistration): MetadataRecord {
  return metadataRecord('RegisterControllerRecord', {
    controllerId: controller.id,
    incarnationId: controller.incarnationId,
    zkMigrationReady: controller.zkMigrationReady,
    endPoints: controller.endpoints.map((endpoint) => ({ ...endpoint })),
    features: controller.features.map((feature) => ({ ...feature })),
  });
}

function sortedById<T extends { readonly id: number }>(map: PersistentMap<number, T>): T[] {
  return [...map.values()].sort((a, b) => a.id - b.id);
}
