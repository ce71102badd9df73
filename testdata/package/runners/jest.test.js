const { Kafka } = require('kafkajs');
const { Broker, BrokerError } = require('odradek');

require('./cases.cjs')({ test, expect, timers: jest, Broker, BrokerError, Kafka });
