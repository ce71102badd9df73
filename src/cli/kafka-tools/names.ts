/** The scripts of Kafka's distributions, each with the Odradek command for the same job, or null. */
export const EQUIVALENT_COMMANDS = {
  cub: 'cluster health',
  'kafka-acls': 'acls',
  'kafka-broker-api-versions': 'cluster',
  'kafka-client-metrics': 'configs',
  'kafka-cluster': 'cluster',
  'kafka-configs': 'configs',
  'kafka-console-consumer': 'consume',
  'kafka-console-producer': 'produce',
  'kafka-console-share-consumer': 'consume --share-group',
  'kafka-consumer-groups': 'groups',
  'kafka-consumer-perf-test': null,
  'kafka-delegation-tokens': null,
  'kafka-delete-records': 'topics trim',
  'kafka-dump-log': null,
  'kafka-e2e-latency': null,
  'kafka-features': 'cluster upgrade',
  'kafka-get-offsets': 'topics offsets',
  'kafka-groups': 'groups list',
  'kafka-jmx': 'start --admin-port',
  'kafka-leader-election': 'topics elect-leaders',
  'kafka-log-dirs': 'log-dirs',
  'kafka-metadata-quorum': 'cluster',
  'kafka-metadata-shell': null,
  'kafka-producer-perf-test': null,
  'kafka-reassign-partitions': 'topics reassign',
  'kafka-replica-verification': null,
  'kafka-run-class': null,
  'kafka-server-start': 'start',
  'kafka-server-stop': null,
  'kafka-share-consumer-perf-test': null,
  'kafka-share-groups': 'groups',
  'kafka-storage': 'format',
  'kafka-streams-application-reset': 'groups reset-offsets',
  'kafka-streams-groups': 'groups',
  'kafka-topics': 'topics',
  'kafka-transactions': 'transactions',
  'kafka-verifiable-consumer': null,
  'kafka-verifiable-producer': null,
  'kafka-verifiable-share-consumer': null,
} as const;

export type KafkaToolName = keyof typeof EQUIVALENT_COMMANDS;

/** Each name is a hidden subcommand, with or without `.sh`. Unsupported ones say what to use. */
export const KAFKA_TOOL_NAMES = Object.keys(EQUIVALENT_COMMANDS) as readonly KafkaToolName[];

export function findKafkaTool(commandName: string): KafkaToolName | undefined {
  return KAFKA_TOOL_NAMES.find((name) => commandName === name || commandName === `${name}.sh`);
}
