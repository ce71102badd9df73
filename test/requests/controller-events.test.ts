import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CLUSTER_EVENTS } from '../../src/controller/cluster-events.ts';
import { BROKER_NODE, CONTROLLER_NODE, AclCluster } from './acl-cluster.ts';

/** Clears the captured log and returns its controller events, formatted as strings. */
function takeEvents(cluster: AclCluster): string[] {
  return cluster
    .node(CONTROLLER_NODE)
    .log.splice(0)
    .filter(({ event = '', component }) => component === 'controller' && event in CLUSTER_EVENTS)
    .map(({ level, event, reason, brokerId, topic, partition, count }) => {
      const subject = brokerId ?? topic ?? partition ?? (count === undefined ? '-' : `x${count}`);
      return `${level} ${event}: ${subject} (${reason})`;
    });
}

function topicOn(name: string, ...partitions: number[][]) {
  const assignments = partitions.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
  return { name, numPartitions: -1, replicationFactor: -1, assignments };
}

test('the controller logs each change to brokers, topics and partitions with its reason', async () => {
  const cluster = await AclCluster.start();
  // The brokers start concurrently, so their events may interleave.
  const startup = takeEvents(cluster).filter((event) => event.includes(`: ${BROKER_NODE} (`));
  assert.deepEqual(startup, [
    'info controller.broker_registered: 2 (BrokerRegistration request from broker 2)',
    'info controller.broker_unfenced: 2 (heartbeat from broker 2)',
  ]);
  const admin = await cluster.connectAs(CONTROLLER_NODE, 'admin');
  await cluster.call(admin, 'CreateTopics', 7, { topics: [topicOn('t', [2])], timeoutMs: 5_000 });
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas: [2, 1] }] }];
  await cluster.call(admin, 'AlterPartitionReassignments', 0, { topics, timeoutMs: 5_000 });
  await cluster.runFor(2_000);
  await cluster.stopNode(BROKER_NODE);
  await cluster.call(admin, 'DeleteTopics', 5, { topicNames: ['t'], timeoutMs: 5_000 });
  await cluster.call(admin, 'UnregisterBroker', 0, { brokerId: BROKER_NODE });
  assert.deepEqual(takeEvents(cluster), [
    'info controller.topic_created: t (CreateTopics request)',
    'info controller.reassignment_started: t-0 (AlterPartitionReassignments request)',
    'info controller.reassignment_completed: t-0 (AlterPartition request from broker 2)',
    'info controller.isr_expanded: t-0 (AlterPartition request from broker 2)',
    'info controller.broker_shutting_down: 2 (controlled shutdown of broker 2)',
    'info controller.leader_elected: t-0 (controlled shutdown of broker 2)',
    'info controller.broker_shut_down: 2 (controlled shutdown of broker 2)',
    'info controller.topic_deleted: t (DeleteTopics request)',
    'info controller.broker_unregistered: 2 (UnregisterBroker request)',
  ]);
  await cluster.stop();
});

test('fencing logs a warning and summarizes many partitions in one line', async () => {
  const cluster = await AclCluster.start();
  const admin = await cluster.connectAs(CONTROLLER_NODE, 'admin');
  const topics = [topicOn('many', ...Array.from({ length: 11 }, () => [2])), topicOn('replicated', [1, 2])];
  await cluster.call(admin, 'CreateTopics', 7, { topics, timeoutMs: 5_000 });
  takeEvents(cluster);
  cluster.internet.freeze(cluster.node(BROKER_NODE).host);
  await cluster.runFor(10_000);
  assert.deepEqual(takeEvents(cluster).sort(), [
    'info controller.isr_shrunk: replicated-0 (broker session expired)',
    'warn controller.broker_fenced: 2 (broker session expired)',
    'warn controller.partition_offline: x11 (broker session expired)',
  ]);
});
