# A three-node cluster: docker compose --file deploy/compose.yaml up --build --wait
# Clients on the host connect to localhost:9092, and other containers to node1:19092.
name: odradek

x-node: &node
  build: ..
  restart: unless-stopped
  # Leaves time to move leadership and flush the logs.
  stop_grace_period: 1m

x-environment: &environment
  # Formats the empty volumes. Generate your own with "odradek random-uuid".
  CLUSTER_ID: b2RyYWRlay1jb21wb3NlAQ
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@node1:9093,2@node2:9093,3@node3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_LISTENERS: HOST://:9092,INTERNAL://:19092,CONTROLLER://:9093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_DEFAULT_REPLICATION_FACTOR: '3'
  KAFKA_MIN_INSYNC_REPLICAS: '2'
  # Lets a Prometheus container scrape node1:9644 and the others.
  KAFKA_ODRADEK_ADMIN_HOST: 0.0.0.0

services:
  node1:
    <<: *node
    hostname: node1
    ports: ['127.0.0.1:9092:9092']
    volumes: ['node1:/var/lib/odradek']
    environment:
      <<: *environment
      KAFKA_NODE_ID: '1'
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INTERNAL://node1:19092
  node2:
    <<: *node
    hostname: node2
    ports: ['127.0.0.1:9093:9092']
    volumes: ['node2:/var/lib/odradek']
    environment:
      <<: *environment
      KAFKA_NODE_ID: '2'
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9093,INTERNAL://node2:19092
  node3:
    <<: *node
    hostname: node3
    ports: ['127.0.0.1:9094:9092']
    volumes: ['node3:/var/lib/odradek']
    environment:
      <<: *environment
      KAFKA_NODE_ID: '3'
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9094,INTERNAL://node3:19092

volumes:
  node1:
  node2:
  node3:
