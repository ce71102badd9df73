/** Metrics that the supervisor adds on a node with several workers. */
import type { Family } from './exposition.ts';

export interface WorkerSample {
  readonly isUp: boolean;
  readonly restarts: number;
}

export const WORKER_FAMILIES: readonly Family<readonly WorkerSample[]>[] = [
  {
    kind: 'gauge',
    name: 'odradek_worker_up',
    help: '1 if the worker has started and responded to this scrape, otherwise 0.',
    labels: ['worker'],
    series: (workers) => workers.map(({ isUp }, index) => ({ labels: [index], value: Number(isUp) })),
  },
  {
    kind: 'counter',
    name: 'odradek_worker_restarts_total',
    help: 'Restarts of the worker by the supervisor.',
    labels: ['worker'],
    series: (workers) => workers.map(({ restarts }, index) => ({ labels: [index], value: restarts })),
  },
];
