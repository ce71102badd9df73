/** Apache Kafka with Aiven's tiered storage plugin, the oracle for tiered storage. */
import { mkdirSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { KafkaTools } from '../brokers/kafka-tools.ts';

/** The plugin does not load on Kafka 4.4. */
const KAFKA_VERSION = '4.3.2';
export const PLUGIN_PACKAGE = 'io.aiven.kafka.tieredstorage';

/** See `KafkaTools.orSkip`. */
export function tieredKafkaOrSkip(t: TestContext): Promise<KafkaTools | null> {
  return KafkaTools.orSkip(t, 'broker.xml', KAFKA_VERSION);
}

/** See `KafkaTools.provide`. */
export function provideTieredKafka(): Promise<KafkaTools> {
  return KafkaTools.provide(KAFKA_VERSION, 'broker.xml');
}

/** Creates `root` and returns the settings with which both implementations keep their objects in it. */
export async function pluginSettings(tools: KafkaTools, root: string): Promise<Record<string, string>> {
  mkdirSync(root, { recursive: true });
  return {
    'remote.log.storage.system.enable': 'true',
    'remote.log.storage.manager.class.name': `${PLUGIN_PACKAGE}.RemoteStorageManager`,
    'remote.log.storage.manager.class.path': await tools.pluginClassPath('tiered-storage.xml'),
    'remote.log.metadata.manager.listener.name': 'PLAINTEXT',
    // Kafka cancels a remote read that takes longer, so on a busy machine none would finish.
    'remote.fetch.max.wait.ms': '10000',
    'rsm.config.storage.backend.class': `${PLUGIN_PACKAGE}.storage.filesystem.FileSystemStorage`,
    'rsm.config.storage.root': root,
    'rsm.config.chunk.size': '262144',
  };
}
