// Sends schema-valid requests with duplicate, contradictory and extreme entries that name existing resources
// to every API of the broker and controller listeners. An exception outside a handler fails the test
// directly; an exception inside a handler is detected through the error log.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../src/base/random.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { rounds, SEED } from '../harness/rounds.ts';
import { exampleValues } from './examples.ts';
import { Mutator } from './mutator.ts';
import { ClusterFixture, type AdvertisedApi } from './cluster-fixture.ts';
import { toJson } from './schema-values.ts';
import { CONTROLLER_NODE, type ListenerName, NODES, type User } from './acl-cluster.ts';

const REQUESTS_PER_API = 25;
/** A request that takes longer is abandoned, and its connection is closed. */
const RESPONSE_WAIT_MS = 50;
const SETTLE_MS = 200;
// Time allowed for pending timers to fire before a restart.
const TIMER_DRAIN_MS = 15_000;
/**
 * Matches changed state entries (see `ClusterFixture.state`) that can legitimately make the cluster unusable
 * for testing the next API.
 */
const CLUSTER_STATE =
  /^(Register|Feature|ClientQuota|AccessControl|ConfigRecord \{"resourceType":4)|^Partition __|^ConfigRecord.*"__/;

interface Target extends AdvertisedApi {
  readonly listener: ListenerName;
}

for (let round = 0; round < rounds(3); round++) {
  const seed = SEED + round;

  test(`a principal without ACLs changes nothing (seed ${seed})`, async () => {
    const random = new Random(seed);
    const fixture = await ClusterFixture.open(seed, random.pick(NODES));
    // Create resources that exist throughout the test.
    await fixture.stableMember();
    await fixture.transaction();
    for (const target of await targetsOf(fixture)) {
      const changes = await sendMutations(fixture, target, 'nobody', random);
      // Any authenticated user may create tokens for itself.
      const forbidden = changes.filter(
        (entry) => !entry.startsWith('DelegationTokenRecord {"owner":"User:nobody"'),
      );
      assert.deepEqual(forbidden, [], `${target.api.name} on ${target.listener}`);
    }
    await fixture.cluster.stop();
    assert.deepEqual(fixture.cluster.errors, []);
  });

  test(`no request from a super user breaks a node (seed ${seed})`, async () => {
    const random = new Random(seed);
    let fixture = await ClusterFixture.open(seed, random.pick(NODES));
    for (const target of await targetsOf(fixture)) {
      // Skip APIs that the broker listener also serves, because they reach the same handlers through it.
      if (target.listener === 'ADMIN' && target.api.listeners.includes('broker')) continue;
      const changes = await sendMutations(fixture, target, 'admin', random);
      // Keep the cluster unless it may be unusable for the next API. It is always replaced after
      // WriteTxnMarkers, because a marker in an internal topic makes that topic's coordinator reload.
      if (target.api.name !== 'WriteTxnMarkers' && !changes.some((entry) => CLUSTER_STATE.test(entry)))
        continue;
      await restartAndStop(fixture);
      fixture = await ClusterFixture.open(seed, random.pick(NODES));
    }
    await restartAndStop(fixture);
  });
}

async function targetsOf(fixture: ClusterFixture): Promise<Target[]> {
  const targets: Target[] = [];
  for (const listener of ['CLIENT', 'ADMIN'] as const) {
    const advertised = await fixture.advertisedApis(await connect(fixture, 'admin', listener));
    targets.push(...advertised.map((api) => ({ ...api, listener })));
  }
  return targets;
}

function connect(
  { cluster, nodeId }: ClusterFixture,
  user: User,
  listener: ListenerName,
): Promise<TestClient> {
  return cluster.connectAs(listener === 'ADMIN' ? CONTROLLER_NODE : nodeId, user, listener);
}

/** Sends mutations of one API's example and returns the state entries that they added or removed. */
async function sendMutations(
  fixture: ClusterFixture,
  target: Target,
  user: User,
  random: Random,
): Promise<string[]> {
  const { cluster } = fixture;
  const { api, versions, listener } = target;
  const values = await exampleValues(fixture, api.name);
  const topics = [...cluster.image.topics.all()];
  const existing = {
    names: [...topics.map(({ name }) => name), ...Object.values(values).filter((v) => typeof v === 'string')],
    topicIds: topics.map(({ id }) => id),
  };
  await cluster.runFor(SETTLE_MS);
  const before = await fixture.state();
  let client = await connect(fixture, user, listener);
  for (let i = 0; i < REQUESTS_PER_API; i++) {
    // Use the latest version for at least half of the requests.
    const version = random.pick(random.chance(0.5) ? versions.slice(-1) : versions);
    const request = new Mutator(random, version, values, existing).request(api.request.fields());
    let hasResponse = false;
    client.call(api, version, request).then(
      () => (hasResponse = true),
      (error: Error) => assert.match(error.message, /^connection closed/),
    );
    await cluster.clock.driveUntilTrue(() => hasResponse || client.closeReason !== null, RESPONSE_WAIT_MS);
    if (cluster.errors.length > 0)
      assert.fail(`${api.name} v${version} ${abbreviate(toJson(request))} logged ${toJson(cluster.errors)}`);
    if (hasResponse && client.closeReason === null) continue;
    client.close();
    client = await connect(fixture, user, listener);
  }
  client.close();
  await cluster.runFor(SETTLE_MS);
  const changes = await fixture.changesSince(before);
  for (const nodeId of NODES) cluster.broker(nodeId).checkInvariants();
  assert.deepEqual(cluster.errors, [], api.name);
  return changes;
}

/** Lets pending timers fire, then checks that both nodes can restart from the data that was written. */
async function restartAndStop({ cluster }: ClusterFixture): Promise<void> {
  await cluster.runFor(TIMER_DRAIN_MS);
  await cluster.stop();
  for (const nodeId of NODES) await cluster.startNode(nodeId);
  await cluster.runFor(SETTLE_MS);
  await cluster.stop();
  assert.deepEqual(cluster.errors, []);
}

function abbreviate(text: string): string {
  return text.replaceAll(/x{100,}/g, (run) => `x*${run.length}`);
}
