/**
 * What each Kafka module of Testcontainers does. All wait in a shell for a script that they copy in later.
 */

export interface Sequence {
  /** Whether `sh` replaces the entry point or is passed to it. */
  readonly replacesEntrypoint: boolean;
  readonly env: Readonly<Record<string, string>>;
  readonly script: readonly string[];
  /** The awaited log line. Without one, the module waits for the health check or the ports. */
  readonly readyLine?: RegExp;
}

const SCRIPTS = '/etc/confluent/docker';
const RUNNING = /Transitioning from RECOVERY to RUNNING/;
const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qk';
const BROKER = {
  KAFKA_BROKER_ID: '1',
  KAFKA_LISTENERS: 'PLAINTEXT://0.0.0.0:9093,BROKER://0.0.0.0:9092',
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: 'BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
  KAFKA_INTER_BROKER_LISTENER_NAME: 'BROKER',
  KAFKA_LOG_FLUSH_INTERVAL_MESSAGES: '9223372036854775807',
};
const KRAFT = {
  ...BROKER,
  CLUSTER_ID,
  KAFKA_NODE_ID: '1',
  KAFKA_PROCESS_ROLES: 'broker,controller',
  KAFKA_LISTENERS: `${BROKER.KAFKA_LISTENERS},CONTROLLER://0.0.0.0:9094`,
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: `${BROKER.KAFKA_LISTENER_SECURITY_PROTOCOL_MAP},CONTROLLER:PLAINTEXT`,
  KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
  KAFKA_CONTROLLER_QUORUM_VOTERS: '1@localhost:9094',
};
const CONFIGURE_AND_LAUNCH = [`. ${SCRIPTS}/bash-config`, `${SCRIPTS}/configure`, `${SCRIPTS}/launch`];

function addFormatStep(options: string): string[] {
  return [
    `sed -i /KAFKA_ZOOKEEPER_CONNECT/d ${SCRIPTS}/configure`,
    `echo 'kafka-storage format --ignore-formatted -c /etc/kafka/kafka.properties ${options}' >> ${SCRIPTS}/configure`,
  ];
}

export const SEQUENCES: Readonly<Record<string, Sequence>> = {
  "Java's KafkaContainer": {
    replacesEntrypoint: false,
    env: KRAFT,
    script: ['/etc/kafka/docker/run'],
    readyLine: RUNNING,
  },
  "Java's ConfluentKafkaContainer": {
    replacesEntrypoint: false,
    env: KRAFT,
    script: [`${SCRIPTS}/run`],
    readyLine: RUNNING,
  },
  Go: {
    replacesEntrypoint: true,
    env: { ...KRAFT, CLUSTER_ID: 'test-cluster' },
    script: [
      ...addFormatStep('-t "$(kafka-storage random-uuid)"'),
      `echo > ${SCRIPTS}/ensure`,
      ...CONFIGURE_AND_LAUNCH,
    ],
    readyLine: RUNNING,
  },
  'Python with KRaft': {
    replacesEntrypoint: false,
    env: KRAFT,
    script: [...addFormatStep(`-t ${CLUSTER_ID}`), ...CONFIGURE_AND_LAUNCH],
    readyLine: /Kafka Server started/,
  },
  'Python by default': {
    replacesEntrypoint: false,
    env: { ...BROKER, KAFKA_ZOOKEEPER_CONNECT: 'localhost:2181' },
    script: [
      'echo clientPort=2181 > zookeeper.properties',
      'zookeeper-server-start zookeeper.properties &',
      ...CONFIGURE_AND_LAUNCH,
    ],
    readyLine: /\[KafkaServer id=\d+\] started/,
  },
  'Node.js': {
    replacesEntrypoint: true,
    env: KRAFT,
    script: [
      ...addFormatStep(`-t ${CLUSTER_ID} --add-scram "SCRAM-SHA-512=[name=app,password=secret]"`),
      `${SCRIPTS}/run`,
    ],
  },
};
