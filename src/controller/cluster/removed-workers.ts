import type { BrokerRegistration } from '../../metadata/cluster/broker-registration.ts';
import type { ClusterImage } from '../../metadata/cluster/cluster-image.ts';
import { isRemovedWorker } from '../../metadata/cluster/machines.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import type { ControllerContext } from '../controller-context.ts';
import { removeBroker } from './broker-changes.ts';

/**
 * Unregisters the workers that their node no longer runs. One that still has replicas stays registered,
 * because only its registration says which machine they are on.
 */
export class RemovedWorkerSweeper {
  readonly #context: ControllerContext;
  /** The registrations that `#removed` was computed from. */
  #cluster: ClusterImage | null = null;
  #removed: readonly BrokerRegistration[] = [];

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  nextDeadlineMs(): number {
    return this.#findEmpty() === undefined ? Infinity : 0;
  }

  /** Returns the records that unregister one worker, or null if none is due. */
  run(): MetadataRecord[] | null {
    const worker = this.#findEmpty();
    return worker === undefined
      ? null
      : [...this.#uncordon(worker.id), ...removeBroker(this.#context, worker)];
  }

  /** The cordon that drained a worker would otherwise apply again when the node grows and reuses its ID. */
  #uncordon(brokerId: number): MetadataRecord[] {
    const config = {
      resourceType: ConfigResourceType.BROKER,
      resourceName: String(brokerId),
      name: 'cordoned.log.dirs',
    };
    const isSet = this.#context.state.image.configs
      .of(config.resourceType, config.resourceName)
      .has(config.name);
    return isSet ? [metadataRecord('ConfigRecord', { ...config, value: null })] : [];
  }

  #findEmpty(): BrokerRegistration | undefined {
    const { image, index } = this.#context.state;
    if (image.cluster !== this.#cluster) {
      this.#cluster = image.cluster;
      this.#removed = [...image.cluster.brokers.values()].filter((broker) =>
        isRemovedWorker(image.cluster, broker),
      );
    }
    return this.#removed.find(({ id }) => !index.hostsAny(id));
  }
}
