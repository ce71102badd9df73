import { Kafka } from 'kafkajs';
import { Broker, BrokerError } from 'odradek';
import { expect, test, vi } from 'vitest';
import cases from './cases.cjs';

cases({ test, expect, timers: vi, Broker, BrokerError, Kafka });
