import assert from 'node:assert/strict';
import { registration } from '../../../src/controller/testing/controller-harness.ts';
import {
  BrokerRegistrationRequest,
  BrokerRegistrationResponse,
} from '../../../src/protocol/messages/broker-registration.ts';
import {
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '../../../src/protocol/messages/unregister-broker.ts';
import { type KafkaBroker, KAFKA_CLUSTER_ID } from './kafka-broker.ts';
import { callLatest, withClient } from './metadata-fixtures.ts';

const BROKER_ID = 7;

/** Registers a second broker with Kafka's controller, without ever starting it, and then unregisters it. */
export async function registerAndUnregisterBroker({ process, controllerPort }: KafkaBroker): Promise<void> {
  await withClient(controllerPort, async (client) => {
    const response = await callLatest(client, BrokerRegistrationRequest, BrokerRegistrationResponse, {
      ...registration(BROKER_ID),
      clusterId: KAFKA_CLUSTER_ID,
    });
    assert.equal(response.errorCode, 0);
  });
  await withClient(process.port, async (client) => {
    const response = await callLatest(client, UnregisterBrokerRequest, UnregisterBrokerResponse, {
      brokerId: BROKER_ID,
    });
    assert.equal(response.errorCode, 0, response.errorMessage ?? '');
  });
}
