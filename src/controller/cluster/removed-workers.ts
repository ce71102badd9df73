import type { BrokerRegistration } from '../../metadata/cluster/broker-registration.ts';
import type { ClusterImage } from '../../metadata/cluster/cluster-image.ts';
import { isRemovedWorker } from '../../metadata/cluster/machines.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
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
    return worker === undefined ? null : removeBroker(this.#context, worker);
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
