# In the style of bitnami/kafka: SASL users from variables, PEM certificates, and initial controllers.
services:
  kafka:
    image: odradek
    volumes: ['data:/bitnami', './certs:/opt/bitnami/kafka/config/certs:ro']
    environment:
      KAFKA_NODE_ID_COMMAND: echo 0
      KAFKA_CFG_PROCESS_ROLES: controller,broker
      KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: kafka:9093
      KAFKA_INITIAL_CONTROLLERS: 0@kafka:9093:b2RyYWRlay1jb21wb3NlAw
      KAFKA_CFG_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_CFG_LISTENERS: CLIENT://:9092,CONTROLLER://:9093,INTERNAL://:9094
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: CLIENT:SASL_SSL,CONTROLLER:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: INTERNAL
      KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: PLAIN
      KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL: PLAIN
      KAFKA_CLIENT_USERS: admin,app
      KAFKA_CLIENT_PASSWORDS: admin-secret,app-secret
      KAFKA_INTER_BROKER_USER: broker
      KAFKA_INTER_BROKER_PASSWORD: broker-secret
      KAFKA_CONTROLLER_PASSWORD: controller-secret
      KAFKA_TLS_TYPE: PEM
    healthcheck:
      test: >-
        kafka-topics.sh --bootstrap-server kafka:9092 --command-config /opt/bitnami/kafka/config/producer.properties
        --create --if-not-exists --topic orders --partitions 3
volumes:
  data:
