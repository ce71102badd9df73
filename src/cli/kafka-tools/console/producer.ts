/** Defines `kafka-console-producer`. */
import type { Command } from 'commander';
import { produce } from '../../produce/produce.ts';
import { type ToolFlags, toolWithOptions } from '../tool.ts';
import { createLineParser } from './line-reader.ts';
import { parseProperties, resolveClient } from './properties.ts';

interface ProducerFlags extends ToolFlags {
  readonly topic: string;
  readonly commandProperty?: readonly string[];
  readonly producerProperty?: readonly string[];
  readonly readerProperty?: readonly string[];
  readonly property?: readonly string[];
  readonly compressionCodec?: string | true;
  readonly maxBlockMs?: string;
  readonly requestRequiredAcks?: string;
}

/** Accepted without effect, because the same records are written in the same order. */
const TUNING_OPTIONS = [
  '--sync',
  '--batch-size <bytes>',
  '--max-memory-bytes <bytes>',
  '--max-partition-memory-bytes <bytes>',
  '--socket-buffer-size <bytes>',
  '--message-send-max-retries <count>',
  '--retry-backoff-ms <ms>',
  '--request-timeout-ms <ms>',
  '--metadata-expiry-ms <ms>',
];

export function consoleProducerTool(): Command {
  return toolWithOptions([
    '--bootstrap-server <host:port>',
    '--producer.config, --command-config <file>',
    '--broker-list <host:port>',
    '--command-property <name=value>...',
    '--producer-property <name=value>...',
    '--reader-property <name=value>...',
    '--property <name=value>...',
    '--compression-codec [codec]',
    '--request-required-acks <acks>',
    '--max-block-ms <ms>',
    '--timeout <linger-ms>',
    ...TUNING_OPTIONS,
  ])
    .requiredOption('--topic <topic>')
    .action(runProducer);
}

function runProducer({ timeout: lingerMs, compressionCodec, ...flags }: ProducerFlags): Promise<void> {
  const { connection, properties } = resolveClient(
    flags,
    parseProperties(flags.producerProperty, flags.commandProperty),
    ['acks', 'compression.type', 'linger.ms'],
  );
  const { maxBlockMs } = flags;
  return produce(flags.topic, {
    ...connection,
    ...(maxBlockMs === undefined ? {} : { timeout: `${maxBlockMs}ms` }),
    acks: flags.requestRequiredAcks ?? properties.get('acks') ?? 'all',
    compression:
      compressionCodec === true ? 'gzip' : (compressionCodec ?? properties.get('compression.type') ?? 'none'),
    linger: `${lingerMs ?? properties.get('linger.ms') ?? 5}ms`,
    // Kafka's tool is the usual way to restore a schema registry's topic.
    allowInternal: true,
    // It knows nothing of schemas, and has no option to override a refusal.
    force: true,
    parseLine: createLineParser(parseProperties(flags.property, flags.readerProperty)),
  });
}
