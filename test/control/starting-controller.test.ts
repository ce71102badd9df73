import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../src/base/errors.ts';
import { encodeAddress, encodePrincipal } from '../../src/protocol/principal-bytes.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import {
  BrokerHeartbeatRequest,
  BrokerHeartbeatResponse,
} from '../../src/protocol/messages/broker-heartbeat.ts';
import { CreateTopics, Envelope } from '../broker/helpers/apis.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { createTopicsRequest } from './requests.ts';

const BrokerHeartbeat = { request: BrokerHeartbeatRequest, response: BrokerHeartbeatResponse };

test('a controller that has not loaded its ACLs returns NOT_CONTROLLER instead of denying requests', async () => {
  const settings = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
  const cluster = new VirtualBrokers({ brokers: [], controllers: [7, 8, 9], settings });
  // Without a majority, the controller never loads any metadata.
  void cluster.node(7).start();
  await cluster.runFor(1000);
  const client = await cluster.connect(7, 9093);
  const frame = Buffer.concat(
    encodeRequest(CreateTopics, 7, 1, 'test', createTopicsRequest('t', [1])) as Buffer[],
  );
  const envelope = {
    // An envelope carries the request without its size prefix.
    requestData: frame.subarray(4),
    requestPrincipal: encodePrincipal('User:app'),
    clientHostAddress: encodeAddress('10.0.0.1'),
  };
  const heartbeat = {
    brokerId: 1,
    brokerEpoch: 1,
    currentMetadataOffset: 0,
    wantFence: false,
    wantShutDown: false,
  };
  const responses = [
    await cluster.wait(client.call(Envelope, 0, envelope)),
    await cluster.wait(client.call(BrokerHeartbeat, 0, heartbeat)),
  ];
  assert.deepEqual(
    responses.map(({ errorCode }) => errorName(errorCode)),
    ['NOT_CONTROLLER', 'NOT_CONTROLLER'],
  );
});
