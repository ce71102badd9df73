import type { StepClock, Steps } from '../../../base/steps.ts';
import { ClientError, type Done, toPromise } from '../../../client/client-error.ts';
import type { PeerConnections } from '../../../client/connection/peer-connections.ts';
import { mirrorCall, type MirrorResponse, onlyItem, responseItems } from '../../../client/mirror-calls.ts';
import type { BrokerConfig } from '../../../config/broker-config.ts';
import type { MirroringStatus } from '../../../mirroring/mirroring-status.ts';
import type { ItemOf, MirrorRequest, PartitionEnd } from '../../../protocol/mirrors/mirror-requests.ts';
import type { MirrorProgress } from '../../../protocol/mirrors/mirror-status.ts';
import type { OffsetCopy, OffsetCopyResult } from '../../../protocol/mirrors/offset-copy.ts';
import type { MetadataCache } from '../../cluster/metadata-cache.ts';
import type { GroupCoordinator } from '../../coordinators/group-coordinator.ts';
import type { Partitions } from '../../replicas/partitions.ts';
import { applyOffsetCopy } from '../sync/apply-offset-copy.ts';
import { completeSteps, localEndOffsets, localProgress } from './local-reports.ts';

export interface MirrorPeersOptions {
  readonly config: BrokerConfig;
  readonly clock: StepClock;
  readonly metadataCache: MetadataCache;
  readonly partitions: Partitions;
  readonly groups: GroupCoordinator;
  readonly status: MirroringStatus;
  /** For the inter-broker listener. The caller closes them. */
  readonly connections: PeerConnections;
}

/** Longer than a coordinator waits for its commit by default. */
const PEER_TIMEOUT_MS = 10_000;
const ITEMS_PER_STEP = 128;

/** Sends one request to another broker or, in process, to this one. Failures reject with a `ClientError`. */
export class MirrorPeers {
  readonly #options: MirrorPeersOptions;

  constructor(options: MirrorPeersOptions) {
    this.#options = options;
  }

  progress(brokerId: number, mirror: string): Promise<MirrorProgress[]> {
    const { config, clock, status } = this.#options;
    if (brokerId === config.nodeId) return completeSteps(clock, collect(localProgress(status, mirror)));
    return this.#send(brokerId, { type: 'progress', mirror });
  }

  /** Covers the partitions that the broker currently leads. */
  endOffsets(brokerId: number, topic: string): Promise<PartitionEnd[]> {
    const { config, clock, partitions } = this.#options;
    if (brokerId === config.nodeId) return completeSteps(clock, collect(localEndOffsets(partitions, topic)));
    return this.#send(brokerId, { type: 'end-offsets', topic });
  }

  async copyOffsets(brokerId: number, copy: OffsetCopy): Promise<OffsetCopyResult> {
    const { config, groups, metadataCache } = this.#options;
    if (brokerId === config.nodeId) return await applyOffsetCopy(groups, metadataCache, copy);
    return onlyItem(await this.#send(brokerId, { type: 'copy-offsets', copy }));
  }

  async #send<R extends MirrorRequest>(brokerId: number, request: R): Promise<ItemOf<R>[]> {
    const { config, clock, metadataCache, connections } = this.#options;
    const address = metadataCache.node(brokerId, config.listeners.interBrokerName ?? '');
    if (address === null) throw new ClientError('CONNECT_FAILED', `broker ${brokerId} is unavailable`);
    const response = await toPromise((done: Done<MirrorResponse>) =>
      connections.send(address, mirrorCall(request), null, { timeoutMs: PEER_TIMEOUT_MS }, done),
    );
    return await completeSteps(clock, responseItems(request, response));
  }
}

function* collect<T>(items: Iterable<T>): Steps<T[]> {
  const collected: T[] = [];
  for (const item of items) if (collected.push(item) % ITEMS_PER_STEP === 0) yield;
  return collected;
}
