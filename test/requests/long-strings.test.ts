// A string that a request can carry but a response cannot would fail the requests of other clients too, once
// the broker has stored it.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_STRING_BYTES } from '../../src/protocol/decoding.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { apiByName, BROKER_NODE } from './acl-cluster.ts';
import { ClusterFixture } from './cluster-fixture.ts';
import { exampleValues } from './examples.ts';
import { errorsIn, fill, type Values, valuesIn } from './schema-values.ts';

const JoinGroup = apiByName('JoinGroup');
const LONGEST = '~'.repeat(MAX_STRING_BYTES);

async function joinRequest(fixture: ClusterFixture, version: number, values: Values) {
  const example = await exampleValues(fixture, 'JoinGroup');
  return fill(JoinGroup.request.fields(), version, { ...example, ...values });
}

/** Lists and describes all groups, and returns the IDs of their members. */
async function memberIds(fixture: ClusterFixture): Promise<unknown[]> {
  const groups = valuesIn(await fixture.send('ListGroups', {}), /^groupId$/);
  return valuesIn(await fixture.send('DescribeGroups', { groups }), /^memberId$/);
}

for (const field of ['clientId', 'groupId', 'groupInstanceId', 'protocolType'])
  test(`a JoinGroup whose ${field} expands past the limit is rejected as malformed`, async () => {
    const fixture = await ClusterFixture.open(1, BROKER_NODE);
    const { cluster } = fixture;
    const request = await joinRequest(fixture, 5, { groupInstanceId: 'instance', [field]: LONGEST });
    const clientId = field === 'clientId' ? LONGEST : 'test';
    const frame = Buffer.concat(encodeRequest(JoinGroup, 5, 1, clientId, request) as Buffer[]);
    const start = frame.indexOf(LONGEST);
    const client = await cluster.connectAs(BROKER_NODE, 'admin');
    const response = client.expectResponse(1);
    client.sendRaw(frame.fill(0xff, start, start + LONGEST.length));
    await assert.rejects(cluster.wait(response), /connection closed/);
    assert.deepEqual(await memberIds(fixture), []);
    await cluster.stop();
    assert.deepEqual(cluster.errors, []);
  });

for (const [prefix, version, clientId, groupInstanceId] of [
  ['client ID', 3, LONGEST, null],
  ['instance ID', 5, 'test', LONGEST],
] as const)
  test(`a member with the longest possible ${prefix} can join and be described`, async () => {
    const fixture = await ClusterFixture.open(1, BROKER_NODE);
    const { cluster, admin } = fixture;
    const request = await joinRequest(fixture, version, { groupInstanceId });
    const joined = await cluster.wait(admin.call(JoinGroup, version, request, clientId));
    assert.deepEqual(errorsIn(joined), []);
    const { memberId, generationId } = joined;
    const member = { groupId: request['groupId'], memberId, generationId, groupInstanceId };
    await fixture.send('SyncGroup', member, 3);
    assert.deepEqual(await memberIds(fixture), [memberId]);
    await cluster.stop();
    assert.deepEqual(cluster.errors, []);
  });
