import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DRAIN_CONFIG } from '../../placement/balancer-status.ts';
import { BALANCER_THROTTLE } from '../../protocol/extensions/balancer-messages.ts';
import { BalancerHarness } from '../testing/balancer-harness.ts';

const RATE = 'leader.replication.throttled.rate';
const LIST = 'leader.replication.throttled.replicas';
const MANUAL = [`2:t ${LIST}=1:2`, `4:1 ${RATE}=5`];

function manuallyThrottled(): BalancerHarness {
  const cluster = new BalancerHarness('advise', [1, 2]);
  cluster.createTopic('t', [[1], [2]]);
  cluster.setConfig(RATE, '5', 1);
  cluster.setConfig(LIST, '1:2', 't');
  cluster.isCopying = false;
  return cluster;
}

function leaderThrottles(cluster: BalancerHarness): string[] {
  cluster.runMinutes(1);
  return cluster.leftovers.filter((line) => line.includes(' leader.'));
}

test("a reassignment's throttle is restored by the next controller, except where a client has altered it", () => {
  const cluster = manuallyThrottled();
  cluster.reassign('t', 0, [2], 100);
  cluster.reassign('t', 0, [2], 200);
  assert.deepEqual(leaderThrottles(cluster), [`2:t ${LIST}=1:2,0:1`, `4:1 ${RATE}=200`, `4:2 ${RATE}=200`]);
  cluster.setConfig(RATE, '7', 2);
  cluster.failOver();
  cluster.isCopying = true;
  cluster.runMinutes(1);
  assert.deepEqual(cluster.leftovers, [...MANUAL, `4:2 ${RATE}=7`]);
});

test("the balancer leaves an operator's throttles alone, and applies a new rate to its running moves", () => {
  const cluster = manuallyThrottled();
  cluster.setConfig(DRAIN_CONFIG, '1');
  assert.deepEqual(leaderThrottles(cluster), [...MANUAL, `4:2 ${RATE}=104857600`]);
  cluster.setConfig('odradek.balancer.throttle.bytes.per.second', '9');
  assert.deepEqual(leaderThrottles(cluster), [...MANUAL, `4:2 ${RATE}=9`]);
  cluster.isCopying = true;
  cluster.runMinutes(1);
  assert.deepEqual(cluster.leftovers, MANUAL);
});

test("a reassignment at the balancer's rate leaves an operator's throttles alone", () => {
  const cluster = manuallyThrottled();
  cluster.reassign('t', 0, [2], BALANCER_THROTTLE);
  assert.deepEqual(leaderThrottles(cluster), [...MANUAL, `4:2 ${RATE}=104857600`]);
  cluster.isCopying = true;
  cluster.runMinutes(1);
  assert.deepEqual(cluster.leftovers, MANUAL);
});

test("a move of the balancer stays throttled when an operator's throttled reassignment ends", () => {
  const cluster = manuallyThrottled();
  cluster.start(3);
  cluster.setConfig(DRAIN_CONFIG, '2');
  const before = leaderThrottles(cluster);
  assert.ok(before.includes(`4:3 ${RATE}=104857600`));
  cluster.createTopic('other', [[1]]);
  cluster.reassign('other', 0, [3], 100);
  cluster.reassign('other', 0, null);
  assert.deepEqual(leaderThrottles(cluster), before);
});

test("a default rate that an operator sets during a move replaces the balancer's", () => {
  const cluster = manuallyThrottled();
  cluster.setConfig(DRAIN_CONFIG, '1');
  cluster.runMinutes(1);
  cluster.setConfig(RATE, '7');
  assert.deepEqual(leaderThrottles(cluster), [...MANUAL, `4: ${RATE}=7`].sort());
});

test('a client cannot write the records of moves and throttles', () => {
  for (const id of [-1, -2]) assert.throws(() => manuallyThrottled().setConfig('x', '{', id), /broker|node/i);
});
