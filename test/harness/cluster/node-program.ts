import { join } from 'node:path';
import type { KafkaTools } from '../brokers/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../brokers/odradek-broker.ts';
import { nodeOf } from '../environment.ts';
import { run } from '../run.ts';
import { NODE_FLAGS } from '../rounds.ts';

/** How the initial voters are specified when a node is formatted. */
export type FormatOptions =
  /** A static quorum, defined by `controller.quorum.voters` (kraft.version 0). */
  | { readonly voters: 'configured' }
  /** The node is the only voter of a new quorum (kraft.version 1). */
  | { readonly voters: 'standalone' }
  /** The node is one of several initial voters. `initial` uses Kafka's syntax: `1@127.0.0.1:9093:ID,…`. */
  | { readonly voters: 'listed'; readonly initial: string }
  /** The node discovers an existing quorum. */
  | { readonly voters: 'unknown' };

/** A broker implementation that can run a node. All implementations share configuration and data formats. */
export interface NodeProgram {
  readonly name: string;
  readonly startTimeoutMs: number;
  /** The release whose feature levels a new cluster with this program gets. Omitted for the latest. */
  readonly releaseVersion?: string;
  /**
   * Formats the directories named in the properties file, skipping any that are already formatted.
   * @param releaseVersion determines the feature levels of a new cluster. Defaults to the program's own.
   * @throws Error with the program's output.
   */
  format(
    propertiesFile: string,
    clusterId: string,
    formatOptions: FormatOptions,
    releaseVersion?: string,
  ): Promise<void>;
  /** Returns the command that runs the node in the foreground. */
  command(propertiesFile: string): { readonly command: string; readonly args: readonly string[] };
}

const HEAP_MEGABYTES = 192;

/** JVM flags for running several short-lived JVMs concurrently: a small heap and no C2 compiler. */
export function smallJvmFlags(heapMegabytes: number): readonly string[] {
  return [`-Xmx${heapMegabytes}m`, '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xshare:auto'];
}

/**
 * Runs a node with Apache Kafka.
 * @param flags JVM flags.
 * @param releaseVersion determines the feature levels of a new cluster. Defaults to the release of `tools`.
 */
export function kafkaProgram(
  tools: KafkaTools,
  flags: readonly string[] = smallJvmFlags(HEAP_MEGABYTES),
  releaseVersion: string = tools.version,
): NodeProgram {
  return {
    name: 'Apache Kafka',
    startTimeoutMs: 60_000,
    releaseVersion,
    async format(propertiesFile, clusterId, formatOptions, release = releaseVersion) {
      const args = [
        'format',
        '--ignore-formatted',
        '-t',
        clusterId,
        '-c',
        propertiesFile,
        '--release-version',
        release,
        ...storageToolOptions(formatOptions),
      ];
      await tools.run('kafka.tools.StorageTool', args, { timeoutMs: 60_000 });
    },
    command: (propertiesFile) => ({
      command: tools.java,
      args: tools.javaArguments('kafka.Kafka', [propertiesFile], flags),
    }),
  };
}

/** Returns the voter options accepted by both Kafka's StorageTool and `odradek format`. */
function storageToolOptions(formatOptions: FormatOptions): readonly string[] {
  switch (formatOptions.voters) {
    case 'configured':
      return [];
    case 'standalone':
      return ['--standalone'];
    case 'listed':
      return ['--initial-controllers', formatOptions.initial];
    case 'unknown':
      return ['--no-initial-controllers'];
  }
}

/**
 * Runs a node with Odradek.
 * @param path the bundled entry point.
 */
export function odradekProgram(path: string, name = 'Odradek'): NodeProgram {
  const node = nodeOf(join(path, '../..'));
  return {
    name,
    startTimeoutMs: 30_000,
    async format(propertiesFile, clusterId, formatOptions, release) {
      const args = [
        'format',
        '--ignore-formatted',
        '-t',
        clusterId,
        '-c',
        propertiesFile,
        ...(release === undefined ? [] : ['--release-version', release]),
        ...storageToolOptions(formatOptions),
      ];
      await run(node, [path, ...args], { timeoutMs: 30_000 });
    },
    command: (propertiesFile) => ({
      command: node,
      args: [...NODE_FLAGS, path, 'start', '--config', propertiesFile],
    }),
  };
}

/** The Odradek build of this checkout. */
export const ODRADEK_NODE: NodeProgram = odradekProgram(ODRADEK_PROGRAM);
