# In the style of apache/kafka: a dedicated controller, no CLUSTER_ID, and the tools in /opt/kafka/bin.
x-quorum: &quorum
  KAFKA_CONTROLLER_QUORUM_VOTERS: 7@controller:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
services:
  controller:
    image: odradek
    user: '1000650000'
    volumes: ['metadata:/tmp/kraft-combined-logs']
    environment:
      <<: *quorum
      KAFKA_NODE_ID: 7
      KAFKA_PROCESS_ROLES: controller
      KAFKA_LISTENERS: CONTROLLER://:9093
      KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
    healthcheck:
      test: [CMD, nc, -z, localhost, '9093']
  kafka:
    image: odradek
    volumes: ['./data:/var/lib/kafka']
    environment:
      <<: *quorum
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
    healthcheck:
      test: ./opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092 | grep -q Produce
  init:
    image: odradek
    depends_on: { kafka: { condition: service_healthy } }
    command:
      - bash
      - -c
      - /opt/kafka/bin/kafka-topics.sh --bootstrap-server kafka:9092 --create --if-not-exists --topic orders --partitions 3
volumes:
  metadata:
