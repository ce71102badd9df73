/** The Apache Kafka release that every benchmark compares with. */
import { KafkaTools, type KafkaVersion } from '../test/harness/brokers/kafka-tools.ts';

const VERSION: KafkaVersion = '4.4.0';

export const KAFKA_NAME: string = `Apache Kafka ${VERSION}`;

export function provideKafka(): Promise<KafkaTools> {
  return KafkaTools.provide(VERSION);
}
