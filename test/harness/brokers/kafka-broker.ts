import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { BrokerProcess } from './broker-process.ts';
import type { KafkaTools } from './kafka-tools.ts';
import { freePort } from '../temporary.ts';

/** A bounded heap and no C2 compiler, because test brokers run for only a few seconds. */
const BROKER_FLAGS = ['-Xmx512m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1'];

/** The JVM flags of Kafka's start scripts, for benchmarks. */
export const PRODUCTION_JVM_FLAGS = [
  '-Xms1g',
  '-Xmx1g',
  '-XX:+UseG1GC',
  '-XX:MaxGCPauseMillis=20',
  '-XX:InitiatingHeapOccupancyPercent=35',
  '-XX:+ExplicitGCInvokesConcurrent',
  '-XX:MaxInlineLevel=15',
];

export const KAFKA_CLUSTER_ID = 'a2Fma2Etb3JhY2xlLTAwMA';

/** A single Apache Kafka node in KRaft combined mode on the loopback interface, used as the test oracle. */
export interface KafkaBroker {
  readonly process: BrokerProcess;
  /** The value of `log.dirs`. */
  readonly dataDirectory: string;
  readonly propertiesFile: string;
  readonly controllerPort: number;
}

/** Options that are not broker settings. */
export interface KafkaOptions {
  /** Whether the voter set comes from the configuration (kraft.version 0) or the log (kraft.version 1). */
  readonly voters?: 'configured' | 'in-log';
  /** Adds a SASL listener on this port. */
  readonly saslPort?: number;
  /** Release that determines the initial feature levels, such as `3.6`. Defaults to the latest. */
  readonly releaseVersion?: string;
  /** Replaces Kafka's StorageTool for formatting the directories. */
  readonly format?: (propertiesFile: string) => Promise<void>;
  /** JVM flags. Defaults to `BROKER_FLAGS`. */
  readonly flags?: readonly string[];
}

/**
 * Formats a data directory and configures a broker on free ports, without starting it.
 * @param directory an existing directory for `data/` and `server.properties`.
 * @param settings overrides for the default settings.
 */
export async function prepareKafka(
  tools: KafkaTools,
  directory: string,
  settings: Readonly<Record<string, string>> = {},
  options: KafkaOptions = {},
): Promise<KafkaBroker> {
  const port = await freePort();
  const controllerPort = await freePort();
  const hasDynamicQuorum = options.voters === 'in-log';
  const release = options.releaseVersion === undefined ? [] : ['--release-version', options.releaseVersion];
  const sasl = options.saslPort === undefined ? '' : `,SASL_PLAINTEXT://127.0.0.1:${options.saslPort}`;
  const advertised = `PLAINTEXT://127.0.0.1:${port}${sasl}`;
  const dataDirectory = join(directory, 'data');
  const file = join(directory, 'server.properties');
  const properties: Record<string, string> = {
    'process.roles': 'broker,controller',
    'node.id': '1',
    ...(hasDynamicQuorum
      ? { 'controller.quorum.bootstrap.servers': `127.0.0.1:${controllerPort}` }
      : { 'controller.quorum.voters': `1@127.0.0.1:${controllerPort}` }),
    'controller.listener.names': 'CONTROLLER',
    listeners: `${advertised},CONTROLLER://127.0.0.1:${controllerPort}`,
    'advertised.listeners': advertised,
    'listener.security.protocol.map':
      'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT',
    'log.dirs': dataDirectory,
    'offsets.topic.replication.factor': '1',
    'transaction.state.log.replication.factor': '1',
    'transaction.state.log.min.isr': '1',
    'share.coordinator.state.topic.replication.factor': '1',
    'share.coordinator.state.topic.min.isr': '1',
    ...settings,
  };
  writeFileSync(
    file,
    Object.entries(properties)
      .map(([name, value]) => `${name}=${value}\n`)
      .join(''),
  );
  const formatArguments = ['--ignore-formatted', ...(hasDynamicQuorum ? ['--standalone'] : []), ...release];
  if (options.format !== undefined) await options.format(file);
  else
    await tools.run(
      'kafka.tools.StorageTool',
      ['format', ...formatArguments, '-t', KAFKA_CLUSTER_ID, '-c', file],
      { timeoutMs: 60_000 },
    );
  const process = new BrokerProcess({
    name: 'Apache Kafka',
    command: tools.java,
    args: tools.javaArguments('kafka.Kafka', [file], options.flags ?? BROKER_FLAGS),
    port,
    startTimeoutMs: 60_000,
  });
  return { process, dataDirectory, propertiesFile: file, controllerPort };
}
