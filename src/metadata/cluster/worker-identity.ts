/**
 * Which machine each broker runs on (ADR 64). A registration has no field for this, so it is encoded in the
 * name of a supported feature that is never finalized. Every controller, including Kafka's, stores those.
 */
import type { RegisterBrokerRecord } from '../../protocol/records/register-broker-record.ts';

type Feature = RegisterBrokerRecord['features'][number];

/** `odradek.worker.<machine ID>.<worker index>.<worker count>` */
const WORKER_FEATURE = /^odradek\.worker\.(\d{1,10})\.(\d{1,4})\.(\d{1,4})$/;
const MAX_NODE_ID = 2 ** 31 - 1;

export interface WorkerIdentity {
  /** The node ID of the machine's worker 0. */
  readonly machineId: number;
  readonly workerIndex: number;
  /** The number of workers that the machine had when this one started. */
  readonly workerCount: number;
}

/** Returns the features with which a broker registers its machine. A node with one worker needs none. */
export function workerFeatures({ machineId, workerIndex, workerCount }: WorkerIdentity): Feature[] {
  if (workerIndex === 0 && workerCount === 1) return [];
  const name = `odradek.worker.${machineId}.${workerIndex}.${workerCount}`;
  return [{ name, minSupportedVersion: 0, maxSupportedVersion: 0 }];
}

/** A broker that reports no valid machine is the only worker of its own. */
export function parseWorkerIdentity(brokerId: number, features: readonly Feature[]): WorkerIdentity {
  for (const { name } of features) {
    const match = WORKER_FEATURE.exec(name);
    if (match !== null && Number(match[1]) <= MAX_NODE_ID)
      return { machineId: Number(match[1]), workerIndex: Number(match[2]), workerCount: Number(match[3]) };
  }
  return { machineId: brokerId, workerIndex: 0, workerCount: 1 };
}
