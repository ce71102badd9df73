/**
 * Package entry point for embedding a broker in a Node.js process.
 *
 *     import { Broker } from 'odradek';
 *     await using broker = await Broker.start({ topics: ['orders'] });
 *     // … connect any Kafka client to broker.bootstrapServers …
 */
export { BrokerError } from './base/broker-error.ts';
export type { LogFields, Logger } from './base/logger.ts';
export type { LoggerLike } from './embedded/logger-adapter.ts';
export { Broker } from './embedded/broker.ts';
export type { Cluster, ClusterOptions } from './embedded/cluster.ts';
export type { ClusterNode } from './embedded/cluster-node.ts';
export type { ErrorName, FaultOptions, PendingFault } from './embedded/faults.ts';
export type {
  Bytes,
  ProducedRecord,
  ProduceOptions,
  Producible,
  RecordsOptions,
  RecordToProduce,
  TopicRecord,
} from './embedded/records.ts';
export type { SettingValue, SettingValues, StartOptions, TopicOptions } from './embedded/start-options.ts';
export type { RecordHeader } from './records/reader.ts';
