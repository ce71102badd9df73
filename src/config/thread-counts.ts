/** The defaults of `num.network.threads` and `num.io.threads`, which depend on the host. */

export type IoThreadConfigName = 'num.network.threads' | 'num.io.threads';

/** Apache Kafka's fixed defaults. */
export const KAFKA_THREAD_COUNTS: Readonly<Record<IoThreadConfigName, number>> = {
  'num.network.threads': 3,
  'num.io.threads': 8,
};

/** An estimate of how many threads one main thread can keep busy. */
const MAX_DEFAULT_THREADS = 8;
/**
 * A smaller host would get a single network thread. That only moves the sending from one thread to another,
 * which on two cores took up to a third more CPU time for large fetches and lowered their throughput.
 */
const MIN_CORES_FOR_NETWORK_THREADS = 4;

export function isIoThreadConfig(name: string): name is IoThreadConfigName {
  return Object.hasOwn(KAFKA_THREAD_COUNTS, name);
}

/** A worker keeps one I/O thread, so that a large batch does not delay its other clients. */
export function coresPerWorker(cores: number, workerCount: number): number {
  return Math.min(cores, Math.max(2, cores / workerCount));
}

/** Each of the two pools gets half of the cores, and therefore no threads on a single core. */
export function defaultThreadCount(name: IoThreadConfigName, cores: number): number {
  if (name === 'num.network.threads' && cores < MIN_CORES_FOR_NETWORK_THREADS) return 0;
  return Math.min(Math.floor(cores / 2), MAX_DEFAULT_THREADS);
}
