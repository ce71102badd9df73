/** The schema registry: Confluent's REST API over a compacted topic. See docs/guides/schema-registry.md. */
import { AccessControl } from './access.ts';
import { Analyzer } from './analysis/analyzer.ts';
import { SubjectQueue } from './analysis/subject-queue.ts';
import { createApp } from './rest/app.ts';
import type { RegistryOptions, RegistryService } from './service.ts';
import { Lifetime } from './store/lifetime.ts';
import { SchemasPartition } from './store/schemas-partition.ts';
import { SchemasTopic } from './store/schemas-topic.ts';
import { StoreReader } from './store/store-reader.ts';
import { StoreWriter } from './store/store-writer.ts';

/** Returns immediately. The topic is created and loaded in the background. */
export function startRegistry(options: RegistryOptions): RegistryService {
  const { ports, clientOptions } = options;
  const lifetime = new Lifetime(ports.clock);
  const topic = new SchemasTopic(options);
  const partition = new SchemasPartition(ports, clientOptions, options.topic);
  const reader = new StoreReader(options, topic, partition, lifetime);
  const writer = new StoreWriter(ports, topic, partition, reader, lifetime);
  const analyzer = new Analyzer(options.workers, ports.secrets);
  const app = createApp(
    {
      reader,
      writer,
      lifetime,
      analyzer,
      registrations: new SubjectQueue(),
      access: new AccessControl(lifetime),
      logger: options.logger,
    },
    options,
  );
  const polling = reader.poll(() => (options.readOnly ? Promise.resolve() : writer.repair()));
  return {
    handle: async (request, caller) => await app.fetch(request, { caller }),
    close: async () => {
      lifetime.close();
      partition.close();
      topic.close();
      await polling;
    },
  };
}
