apiVersion: v2
name: odradek
description: An event-streaming broker that is compatible with Apache Kafka
type: application
version: 0.1.0
kubeVersion: '>=1.25.0-0'
