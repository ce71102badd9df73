/** The loads of the `capacity` and `workers` benchmarks. */

export interface Shape {
  /** Selects the load on the command line, and names its topic. */
  readonly name: string;
  readonly label: string;
  readonly partitions: number;
  readonly producers: number;
  /** Partitions that a producer writes to at a time, with one request for each of their leaders. */
  readonly batchesPerSend: number;
  readonly recordsPerBatch: number;
  /** Number of times that each record is consumed. */
  readonly readers: number;
  /** Consumers that divide the partitions of each reader, like the members of a group. */
  readonly consumersPerReader: number;
}

export const VALUE_BYTES = 200;
/** The default of `max.in.flight.requests.per.connection`. */
export const MAX_IN_FLIGHT = 5;

const BASE = { partitions: 48, producers: 50, batchesPerSend: 1, recordsPerBatch: 1, consumersPerReader: 4 };

export const SHAPES: readonly Shape[] = [
  { ...BASE, name: 'produce', label: 'one record per request, no consumers', readers: 0 },
  { ...BASE, name: 'tail', label: 'one record per request, 4 consumers', readers: 1 },
  {
    ...BASE,
    name: 'keyed',
    label: '12 batches of 2 records per send, 4 consumers',
    batchesPerSend: 12,
    recordsPerBatch: 2,
    readers: 1,
  },
];
