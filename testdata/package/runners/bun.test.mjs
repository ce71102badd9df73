import { expect, test } from 'bun:test';
import { Kafka } from 'kafkajs';
import { Broker, BrokerError } from 'odradek';
import cases from './cases.cjs';

cases({ test, expect, Broker, BrokerError, Kafka });
