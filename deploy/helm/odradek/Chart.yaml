apiVersion: v2
name: odradek
description: An event-streaming broker that is compatible with Apache Kafka
type: application
# `npm run release` replaces both versions with the one in package.json.
version: 0.0.0-dev
appVersion: latest
kubeVersion: '>=1.25.0-0'
