/** The defaults of `num.network.threads` and `num.io.threads`, which depend on the host. */

export type IoThreadConfigName = 'num.network.threads' | 'num.io.threads';

/** Apache Kafka's fixed defaults. */
export const KAFKA_THREAD_COUNTS: Readonly<Record<IoThreadConfigName, number>> = {
  'num.network.threads': 3,
  'num.io.threads': 8,
};

/** An estimate of how many threads one main thread can keep busy. */
const MAX_DEFAULT_THREADS = 8;

export function isIoThreadConfig(name: string): name is IoThreadConfigName {
  return Object.hasOwn(KAFKA_THREAD_COUNTS, name);
}

/** Each of the two pools gets half of the cores, and therefore no threads on a single core. */
export function defaultThreadCount(cores: number): number {
  return Math.min(Math.floor(cores / 2), MAX_DEFAULT_THREADS);
}
