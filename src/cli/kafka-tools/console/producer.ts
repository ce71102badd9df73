/** Defines `kafka-console-producer`. */
import type { Command } from 'commander';
import { produce } from '../../produce/produce.ts';
import { CONNECTION_OPTIONS, type ToolFlags, toolWithOptions } from '../tool.ts';
import { createLineParser } from './line-reader.ts';
import { parseProperties, resolveClient } from './properties.ts';

interface ProducerFlags extends ToolFlags {
  readonly topic: string;
  readonly 'producer.config'?: string;
  readonly commandProperty?: readonly string[];
  readonly producerProperty?: readonly string[];
  readonly readerProperty?: readonly string[];
  readonly property?: readonly string[];
  readonly compressionCodec?: string | true;
  readonly requestRequiredAcks?: string;
}

/** Accepted without effect, because the same records are written in the same order. */
const BATCHING_OPTIONS = ['--sync', '--batch-size <bytes>', '--max-memory-bytes <bytes>'];

export function consoleProducerTool(): Command {
  return toolWithOptions([
    ...CONNECTION_OPTIONS,
    '--broker-list <host:port>',
    '--producer.config <file>',
    '--command-property <name=value>...',
    '--producer-property <name=value>...',
    '--reader-property <name=value>...',
    '--property <name=value>...',
    '--compression-codec [codec]',
    '--request-required-acks <acks>',
    '--timeout <linger-ms>',
    ...BATCHING_OPTIONS,
  ])
    .requiredOption('--topic <topic>')
    .action(runProducer);
}

function runProducer({ timeout: lingerMs, compressionCodec, ...flags }: ProducerFlags): Promise<void> {
  const { connection, properties } = resolveClient(
    { commandConfig: flags['producer.config'], ...flags },
    parseProperties(flags.producerProperty, flags.commandProperty),
    ['acks', 'compression.type', 'linger.ms'],
  );
  return produce(flags.topic, {
    ...connection,
    acks: flags.requestRequiredAcks ?? properties.get('acks') ?? 'all',
    compression:
      compressionCodec === true ? 'gzip' : (compressionCodec ?? properties.get('compression.type') ?? 'none'),
    linger: `${lingerMs ?? properties.get('linger.ms') ?? 5}ms`,
    parseLine: createLineParser(parseProperties(flags.property, flags.readerProperty)),
  });
}
