/** Limits on the memory and CPU time of a streams group. Kafka has none of them. */
export const STREAMS_LIMITS = {
  subtopologies: 1_000,
  subtopologyIdLength: 255,
  /** Topic references in a topology, including those of its copartition groups. */
  topics: 10_000,
  /** Active tasks per group, so that an assignment fits in one batch. Also the task offsets per member. */
  tasks: 50_000,
  /** Input partitions of all tasks, which a heartbeat response lists by endpoint. */
  inputPartitions: 1_000_000,
  /** Total size of the ids, the endpoint and the client tags in a heartbeat. */
  memberMetadataBytes: 8_192,
  clientTags: 100,
} as const;
