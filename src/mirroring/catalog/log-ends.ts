import { ErrorCode } from '../../base/errors.ts';
import { LIST_OFFSETS } from '../../client/apis.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import { chunksOf } from './chunks.ts';
import type { SourceClient } from './source-client.ts';

/** Asks for the log end offset instead of the high watermark. */
const DEBUGGING_REPLICA_ID = -2;
const PARTITIONS_PER_REQUEST = 1000;

export interface LogEnd extends TopicPartition {
  readonly broker: number;
  readonly offset: number;
}

/**
 * Asks all in-sync replicas, because the metadata may come from a leader that one of them has replaced.
 * A replica that responds with an error is left out, since not every source lets followers respond.
 */
export async function readLogEnds(client: SourceClient, names: readonly string[]): Promise<LogEnd[]> {
  const metadata = await client.metadata(names);
  const replicas = metadata.topics.flatMap(({ name, partitions }) =>
    partitions.flatMap(({ partitionIndex, isrNodes }) =>
      isrNodes.map((broker) => ({ broker, name: name ?? '', partitionIndex })),
    ),
  );
  const byBroker = Map.groupBy(replicas, ({ broker }) => broker);
  const ends: LogEnd[] = [];
  const read = async (broker: number): Promise<void> => {
    for (const chunk of chunksOf(byBroker.get(broker) ?? [], PARTITIONS_PER_REQUEST)) {
      const topics = [...Map.groupBy(chunk, ({ name }) => name)].map(([name, all]) => ({
        name,
        partitions: all.map(({ partitionIndex }) => ({
          partitionIndex,
          currentLeaderEpoch: -1,
          timestamp: OffsetSpec.LATEST,
        })),
      }));
      const timeoutMs = client.cluster.requestTimeoutMs;
      const request = { replicaId: DEBUGGING_REPLICA_ID, isolationLevel: 0, topics, timeoutMs };
      const response = await client.send(broker, LIST_OFFSETS, () => request);
      for (const { name: topic, partitions } of response.topics)
        for (const { partitionIndex: partition, errorCode, offset } of partitions)
          if (errorCode === ErrorCode.NONE) ends.push({ topic, partition, broker, offset });
    }
  };
  await Promise.all(metadata.brokers.map(({ nodeId }) => read(nodeId)));
  return ends;
}
