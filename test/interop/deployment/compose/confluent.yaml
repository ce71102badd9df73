# In the style of confluentinc/cp-kafka, with variables for the JVM and for Confluent's own components.
services:
  kafka:
    image: odradek
    command: [/etc/confluent/docker/run]
    volumes: ['data:/var/lib/kafka/data', 'secrets:/etc/kafka/secrets']
    environment:
      CLUSTER_ID: b2RyYWRlay1jb21wb3NlAg
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:29093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_LISTENERS: PLAINTEXT://kafka:9092,CONTROLLER://kafka:29093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_METRIC_REPORTERS: io.confluent.metrics.reporter.ConfluentMetricsReporter
      KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR: 1
      CONFLUENT_SUPPORT_METRICS_ENABLE: 'false'
      KAFKA_HEAP_OPTS: -Xmx512m
      KAFKA_JMX_PORT: 9101
      KAFKA_LOG4J_ROOT_LOGLEVEL: WARN
    healthcheck:
      test: [CMD-SHELL, ': < /dev/tcp/kafka/9092']
  init:
    image: odradek
    depends_on: { kafka: { condition: service_healthy } }
    entrypoint: [/bin/sh, -ec]
    command:
      - |
        cub kafka-ready -b kafka:9092 1 30
        kafka-topics --bootstrap-server kafka:9092 --create --if-not-exists --topic orders --partitions 3
    environment:
      KAFKA_BROKER_ID: ignored
volumes:
  data:
  secrets:
